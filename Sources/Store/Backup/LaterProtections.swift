internal import Ledger
internal import Raft
internal import RaftLog

/// What the backup says about legal holds, erasures and retention after the entry that is restored: the newest full
/// backup that lists them, and the log after it.
///
/// A restore repeats the holds, because without them it would open customers to erasure and retention. It only names
/// releases and policies: either may be the mistake that the restore is to undo.
struct LaterProtections {
    /// The holds that were still in force at the end of the log.
    private(set) var holds: [(time: Int64, author: String, userKeys: [UInt64], sealedUser: [UInt8], reason: String)] =
        []
    private var releases: Set<[UInt64]> = []
    private var policy: RetentionPolicy??
    /// What the newest full backup lists.
    private(set) var listed: PrivacyState?
    /// The erasures in the log, in case that their files are lost.
    private(set) var loggedErasures: [RepeatedErasure] = []
    /// Why a part of the log is unknown.
    private var gap: String?

    /// - Parameter position: in the restored chain, not after the restored entry.
    init(after restored: PrivacyState, at position: ChainPosition, _ plan: RestorePlan) {
        var position = position
        var last = plan.last.rawValue
        for full in plan.laterFulls.reversed() {
            guard let privacy = try? plan.archive.privacy(of: full) else { continue }
            adopt(privacy, after: restored)
            position = full.log
            last = full.index
            break
        }
        gap = plan.readLog(after: last, at: position) { try follow($0) }
    }

    var warnings: [String] {
        gap.map { ["later legal holds may be missing, because the log can't be read: \($0)"] } ?? []
    }

    private mutating func adopt(_ privacy: PrivacyState, after restored: PrivacyState) {
        listed = privacy
        let before = Dictionary(restored.holds.map { ($0.userKeys, $0.reason) }) { first, _ in first }
        holds = privacy.holds.filter { before[$0.userKeys] != $0.reason }.map {
            ($0.timeMicroseconds, $0.author, $0.userKeys, $0.sealedUser, $0.reason)
        }
        releases = Set(before.keys).subtracting(privacy.holds.map(\.userKeys))
        policy = .some(privacy.retention)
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
            case .erase(let request, let keys, let payments, _):
                loggedErasures.append(
                    RepeatedErasure(request: request, userKeys: keys, payments: payments, author: author, time: time))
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
        return notes
    }
}
