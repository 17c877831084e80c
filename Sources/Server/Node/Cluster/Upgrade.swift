import API
package import Basics
import Conversion
import Coordinator
import Ledger
import Logging
package import Raft
import Replica
import Synchronization

/// Raises the cluster's version once every member knows the new one: see `ClusterVersion`.
final class Upgrade: NodePart {
    let core: NodeCore
    private let members = Mutex(MemberVersions())
    private let hasLookedAtLog = Atomic(false)
    /// By the number of the active rules, because finding them compiles the text several times.
    private let knownChanges = Mutex<(rules: UInt64, sentences: [String])?>(nil)

    init(_ core: NodeCore) { self.core = core }

    func heard(from member: NodeID, version: UInt8) {
        members.withLock { $0.heard(from: member, version: version, now: .now) }
    }

    /// A sentence for each rule that will decide differently after the finish; nil if there is none.
    var changes: [String]? {
        let registry = coordinator.known(\.registry)
        guard coordinator.isFounded, registry.version < .latest else { return nil }
        let sentences = knownChanges.withLock { known in
            if let known, known.rules == registry.activeRules { return known.sentences }
            let found = registry.changesByRuleConversion
            known = (registry.activeRules, found)
            return found
        }
        return sentences.isEmpty ? nil : sentences
    }

    /// At the leader. Throws a conflict that names the members which are not ready.
    func finish(author: String) async throws(BackendError) -> UpgradeReceipt {
        let before = try await coordinator.currentVersion()
        let version = ClusterVersion.latest
        guard before < version else {
            return UpgradeReceipt(from: "\(before)", to: "\(before)", index: nil)
        }
        // A member that has just been restarted may be ready before it has said its new version.
        let deadline = ContinuousClock.now + .seconds(2)
        while !reasonsNotReady.isEmpty, .now < deadline, await sleepUntilNext(.milliseconds(50)) {}
        let reasons = reasonsNotReady
        guard reasons.isEmpty else {
            throw .conflict(code: .upgradeUnderWay, detail: reasons.joined(separator: "; "))
        }
        let changes = changes
        let change = VersionChange(to: version, timeline: .random())
        let index = LogIndex(try await coordinator.change(change, by: Author(author)).index)
        let summary = (["from \(before) to \(version) by \(author)"] + (changes ?? [])).joined(separator: "; ")
        history.record(.upgrade, term: replica.overview.status.term, index: index, summary)
        logger.notice("the upgrade is finished", metadata: ["version": "\(version)", "index": "\(index)"])
        var receipt = UpgradeReceipt(from: "\(before)", to: "\(version)", index: index.rawValue)
        receipt.changes = changes
        return receipt
    }

    private var reasonsNotReady: [String] {
        let others = replica.overview.current.membership.members.filter { $0 != node }
        return members.withLock { $0.reasonsNotReady(for: .latest, among: others, now: .now) }
    }

    /// Does what older data leaves to a running node. To be called at least once a second.
    func tick() {
        guard coordinator.known(\.isCurrent) else { return }
        dropUnconvertedEntries()
    }

    /// A new member would get the log from its first entry, and could not apply that. Without it, it gets a snapshot.
    private func dropUnconvertedEntries() {
        guard !hasLookedAtLog.exchange(true, ordering: .relaxed) else { return }
        Task { [self] in
            do {
                guard try await onOwnThread("log", { [core] in try Conversion.beginsUnconverted(core.log) }) else {
                    return
                }
                _ = coordinator.beginPurge()
                try await coordinator.purgeCheckpoints()
            } catch {
                // The cluster may have no leader yet.
                logger.debug("the first entries of the log stay for now", metadata: ["reason": "\(error)"])
                try? await Task.sleep(for: .seconds(5))
                hasLookedAtLog.store(false, ordering: .relaxed)
            }
        }
    }
}

/// What members say of the version that they know.
package struct MemberVersions {
    /// Members say it at least once a second.
    static let validity: Duration = .seconds(3)

    private var heard: [NodeID: (version: UInt8, at: ContinuousClock.Instant)] = [:]

    package init() {}

    package mutating func heard(from member: NodeID, version: UInt8, now: ContinuousClock.Instant) {
        heard = heard.filter { now - $0.value.at <= Self.validity }
        heard[member] = (version, now)
    }

    /// Why the cluster's version may not rise yet, member by member.
    package func reasonsNotReady(
        for version: ClusterVersion, among members: [NodeID], now: ContinuousClock.Instant
    ) -> [String] {
        members.compactMap { member in
            guard let last = heard[member], now - last.at <= Self.validity else {
                return "node \(member.number) has not been heard from lately"
            }
            guard last.version < version.rawValue else { return nil }
            let old = ClusterVersion(rawValue: last.version).map { "\($0)" } ?? "an older version"
            return "node \(member.number) runs \(old)"
        }
    }
}
