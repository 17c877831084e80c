import Ledger
import Raft
import RaftLog

extension RestorePlan {
    /// Reads the backup's log after an entry to its end, and skips damaged files.
    ///
    /// - Parameter position: in the chain of that entry, and not after it.
    /// - Returns: why a part of that log is unknown; nil if `follow` has seen all of it.
    func readLog(
        after index: UInt64, at position: ChainPosition, _ follow: (ArraySlice<LogEntry>) throws -> Void
    ) -> String? {
        var last = index
        var gap: String?
        do {
            for name in try logNames(after: position, onDamage: { gap = "\($0)" }) {
                do {
                    let file = try archive.logFile(named: name)
                    if file.end.first > last + 1 { gap = gap ?? "it has a gap after entry \(last)" }
                    try follow(file.entries.drop { $0.index.rawValue <= last })
                    last = max(last, file.end.last)
                } catch let error as BackupError where error.isDamage {
                    gap = gap ?? "\(error)"
                }
            }
            if laterFulls.contains(where: { $0.index > last }) { gap = gap ?? "it ends with entry \(last)" }
        } catch {
            gap = "\(error)"
        }
        return gap
    }
}
