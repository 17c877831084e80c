/// Where the store finds the rows of a snapshot that it installs.
package enum SnapshotRows: Sendable {
    /// The store checks the snapshot's file, which has the rows or lists the pieces of the folder beside it.
    case onDisk
    /// The caller has checked the file, and has put all pieces into that folder.
    case gathered(LedgerSnapshot)
    /// The caller has checked the file, and the pieces come from elsewhere. If their source fails, the store goes on, and
    /// the database keeps the pieces that have come for the next snapshot.
    case streamed(LedgerSnapshot, from: any PieceSource)

    var checked: LedgerSnapshot? {
        switch self {
        case .onDisk: nil
        case .gathered(let snapshot), .streamed(let snapshot, _): snapshot
        }
    }

    var source: (any PieceSource)? { if case .streamed(_, let source) = self { source } else { nil } }
}
