public import API
import Basics
public import Coordinator
import Ledger
import LedgerStore
import Raft
public import Security

/// The sealing keys.
public struct KeyService: LedgerService {
    let coordinator: Coordinator

    public func status() async throws(BackendError) -> KeyStatus {
        let state = try await coordinator.control()
        let (rotation, backups, members) = (state.rotation, state.backups, coordinator.members)
        let active = rotation?.key ?? sealer.keyID
        let end =
            rotation == nil
            ? (index: UInt64(0), purge: UInt64(0)) : rotation?.end.map { (index: $0.index, purge: $0.purge) }
        return KeyStatus(
            activeKey: "\(active)", indexKey: "\(sealer.ring.indexKeyID)",
            neededKeys: (state.neededKeys(of: members) ?? [active]).map(\.description),
            resealing: rotation.map { rotation in
                KeyStatus.Resealing(
                    startedAt: RFC3339.text(rotation.startMicroseconds),
                    finishedAt: rotation.end.map { RFC3339.text($0.timeMicroseconds) }, rows: rotation.rows)
            },
            nodes: members.map { number in
                let report = state.purges.report(of: number)
                // A node that has only the cluster's first key reports nothing.
                let keys = report.keys.isEmpty && rotation == nil ? [active] : report.keys
                return KeyStatus.Node(
                    node: number, keys: keys.map(\.description), purged: report.purge >= end?.purge ?? .max)
            }, backupDue: backups.log != nil && backups.successes[.full]?.index ?? 0 < end?.index ?? .max)
    }

    /// Throws `conflict` unless every member has reported the key.
    public func activate(_ key: KeyID, author: Author) async throws(BackendError) -> SettingReceipt {
        let change = KeyChange.activate(key, indexKey: sealer.ring.indexKeyID, earlierKeys: [sealer.keyID])
        let made = try await coordinator.change(change, by: author)
        guard made.outcome != .keyMissing else {
            let purges = coordinator.known(\.purges)
            let lacking = coordinator.members.filter { !purges.report(of: $0).keys.contains(key) }
            let nodes = lacking.map { "node \($0)" }.joined(separator: ", ")
            throw .conflict(code: .keyMissing, detail: "it is missing at \(nodes.isEmpty ? "the leader" : nodes)")
        }
        return SettingReceipt(changed: made.outcome == .changed, logIndex: made.index)
    }

    /// The keys of all sealed values in this node's tables and state.
    package func storedKeys() async throws -> Set<KeyID> {
        try await store.sealingKeys().union(try await coordinator.read { state, _ in state.control.sealingKeys })
    }
}
