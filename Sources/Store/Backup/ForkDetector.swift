import Ledger
import Raft
import RaftLog

/// Finds where a chain of version 0.2 or 0.3 has forked.
///
/// After `recover`, these versions went on behind the lost leader's last file. The chain then has that leader's entries
/// in place of the survivor's first ones, and its hashes are unbroken. But the entries that begin the survivor's term
/// are among the missing ones, and in a real log no term falls or begins with a command.
struct ForkDetector {
    /// The term of the entry before the next one, if it is known.
    var term: Term?

    /// Takes the next entry, and says what is wrong with it.
    mutating func fork(at entry: LogEntry) -> String? {
        defer { term = entry.term }
        guard let term, entry.term < term || entry.term > term && entry.kind == .command else { return nil }
        return Self.words("entry \(entry.index) does not follow the entry before it")
    }

    /// The survivor may also have made full backups while it was still behind the lost leader's last one.
    static func fork(before full: FullBackup, among all: [FullBackup]) -> String? {
        let later = all.last {
            $0.log.chain == full.log.chain && $0.index < full.index && $0.timeMicroseconds > full.timeMicroseconds
        }
        return later.map { words("the full backup of entry \($0.index) is newer than that of entry \(full.index)") }
    }

    private static func words(_ sign: String) -> String {
        "the backup has forked at a `redoubt recover`: \(sign). It has entries of the lost members in place of some "
            + "that the recovered cluster acknowledged"
    }
}
