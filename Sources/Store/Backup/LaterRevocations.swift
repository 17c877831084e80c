import Basics
import Ledger
import LedgerStore
import Raft
import RaftLog

/// The revocations that a restore must repeat, so that a leaked token does not work again.
///
/// They are those in force at the end of the backup: in the state of the newest full backup that can be read, and in
/// the log after it. A revocation that the restored state has, and that was lifted later, stays in force. The lifting
/// may be the damage that the restore is to undo.
struct LaterRevocations {
    /// Each of them changes the restored state. Oldest first.
    private(set) var all: [Revocation] = []
    private(set) var warnings: [String] = []
    /// The number of restored revocations that the end of the backup does not have.
    private let liftedCount: Int

    /// - Parameter position: in the restored chain, not after the restored entry.
    init(after restored: Revocations, at position: ChainPosition, _ plan: RestorePlan) {
        var latest = restored
        var position = position
        var index = plan.last.rawValue
        var time = Int64.min
        for full in plan.laterFulls.reversed() {
            guard let stored = try? Self.revocations(in: full, plan) else { continue }
            latest = stored
            position = full.log
            index = full.index
            time = full.timeMicroseconds
            break
        }
        let gap = plan.readLog(after: index, at: position) { entries in
            for entry in entries where entry.kind == .command {
                time = entry.timeMicroseconds ?? time
                switch Command.change(in: entry.payload, as: AccessChange.self) {
                case .revoke(let revocation): _ = latest.add(revocation)
                case .lift(let target): _ = latest.lift(target)
                case .expire: latest.removeEnded(at: time)
                default: break
                }
            }
        }
        if let gap { warnings.append("later revocations may be missing, because the log can't be read: \(gap)") }

        liftedCount = restored.all.count { latest[$0.target] == nil && $0.untilMicroseconds > time }
        var merged = restored
        for revocation in latest.all {
            switch merged.add(revocation) {
            case .changed: all.append(revocation)
            case .refused(_, let reason):
                warnings.append("the revocation of \(revocation.target) is not repeated, because \(reason)")
            case .unchanged, .held: break
            }
        }
    }

    /// For the operator.
    var notes: [String] {
        var notes: [String] = []
        if !all.isEmpty { notes.append("Revocations that were made later, and are repeated: \(all.count).") }
        if liftedCount > 0 {
            notes.append("Revocations that were lifted later, and are in force again: \(liftedCount).")
        }
        return notes
    }

    /// Reads the head of the state, without the tables' pieces and the records. Throws for a backup before version 0.4.
    private static func revocations(in full: FullBackup, _ plan: RestorePlan) throws -> Revocations {
        guard full.timeline != nil else { throw BackupError("the state of this full backup has no head") }
        let path = plan.snapshotPath + ".later"
        defer { try? FileSystem.remove(path) }
        try plan.archive.download(full, to: path)
        let bytes = try LedgerSnapshot.load(path: path, clusterID: plan.archive.clusterID).checkpoint.state
        return try LedgerState.Head(decoding: bytes, configuration: full.capacities).state.control.revocations
    }
}
