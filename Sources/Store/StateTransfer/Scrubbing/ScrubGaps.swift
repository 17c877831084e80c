package import LedgerStore

/// The rows of this node that the scheduled comparison has passed without a result. For each table it keeps one range
/// that includes them all, and that shrinks from its front as the node compares it after all.
package struct ScrubGaps: Sendable {
    package struct Gap: Sendable {
        package var piece: Piece
        package let since: ContinuousClock.Instant
        package var reason: String
    }

    package private(set) var byTable: [LedgerTable: Gap] = [:]

    package init() {}

    package var oldest: Gap? { byTable.values.min { $0.since < $1.since } }

    package mutating func open(_ piece: Piece, because reason: String, now: ContinuousClock.Instant) {
        let old = byTable[piece.table] ?? Gap(piece: piece, since: now, reason: reason)
        let first = min(old.piece.keys.lowerBound, piece.keys.lowerBound)
        let last = max(old.piece.keys.upperBound, piece.keys.upperBound)
        byTable[piece.table] = Gap(
            piece: Piece(table: piece.table, keys: first...last), since: old.since, reason: reason)
    }

    package mutating func close(_ piece: Piece) {
        guard let gap = byTable[piece.table]?.piece, piece.keys.contains(gap.keys.lowerBound) else { return }
        if let rest = gap.rest(after: piece) {
            byTable[piece.table]?.piece = rest
        } else {
            byTable[piece.table] = nil
        }
    }
}

extension Piece {
    /// The keys that come after those of another piece; nil if there are none.
    func rest(after front: Piece) -> Piece? {
        guard front.keys.upperBound < keys.upperBound else { return nil }
        return Piece(table: table, keys: front.keys.upperBound + 1...keys.upperBound)
    }
}
