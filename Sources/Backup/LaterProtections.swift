internal import Ledger
internal import Raft
internal import RaftLog

/// What the backup's log says about legal holds and retention after the entry that is restored.
///
/// A restore repeats the holds, because without them it would open customers to erasure and retention. It only names
/// releases and policies: either may be the mistake that the restore is to undo.
struct LaterProtections {
    /// Those that were still in force at the end of the log.
    private(set) var holds: [(time: Int64, author: String, userKeys: [UInt64], sealedUser: [UInt8], reason: String)] =
        []
    private var releases: Set<[UInt64]> = []
    private var policy: RetentionPolicy??
    private var unreadable: String?

    /// - Parameter entries: the rest of the file that ends at `position`.
    init(after entries: ArraySlice<LogEntry>, and position: ChainPosition, in archive: Archive) {
        do {
            try follow(entries)
            let names = try archive.logNames(after: position.lastName) { unreadable = "\($0)" }
            for name in names where name >= position.nextName {
                try follow(try archive.logFile(named: name).entries[...])
            }
        } catch {
            unreadable = "\(error)"
        }
    }

    private mutating func follow(_ entries: ArraySlice<LogEntry>) throws {
        for entry in entries where entry.kind == .command {
            guard case .change(let time, let author, let change as PrivacyChange) = try Command.decode(entry.payload)
            else {
                continue
            }
            switch change {
            case .hold(let keys, let sealedUser, let reason):
                holds.removeAll { $0.userKeys.contains(where: keys.contains) }
                holds.append((time, author, keys, sealedUser, reason))
                releases.remove(keys)
            case .release(let keys):
                holds.removeAll { $0.userKeys.contains(where: keys.contains) }
                releases.insert(keys)
            case .setRetention(let new): policy = new
            default: break
            }
        }
    }

    /// For the operator. `restored` has the repeated holds.
    func notes(beside restored: PrivacyState) -> [String] {
        func words(_ policy: RetentionPolicy?) -> String {
            policy.map { "--days \($0.days) --fraud-days \($0.fraudDays) --legitimate-days \($0.legitimateDays)" }
                ?? "off"
        }
        var notes: [String] = []
        if !holds.isEmpty { notes.append("Legal holds that were placed later, and are repeated: \(holds.count).") }
        let again = releases.count { restored.hold(of: $0) != nil }
        if again > 0 { notes.append("Legal holds that were released later, and are in force again: \(again).") }
        if let policy, policy != restored.retention {
            notes.append(
                "Retention was later set to \(words(policy)), and is \(words(restored.retention)) here. It deletes "
                    + "nothing before `redoubt cluster resume`.")
        }
        if let unreadable {
            notes.append("Later legal holds may be missing, because the log can't be read: \(unreadable)")
        }
        return notes
    }
}
