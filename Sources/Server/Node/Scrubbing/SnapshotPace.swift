internal import Basics
internal import Coordinator
internal import LedgerStore
internal import Raft
internal import Replica
internal import Synchronization

extension ScrubExchange {
    var sendsSnapshot: Bool {
        let overview = replica.overview.current
        return overview.members.contains { $0.state == .snapshot && overview.reachable.contains($0.id) }
    }

    /// How far the receiver of this leader's snapshot is with its pieces.
    func installation(at member: NodeID) -> String? { installations.withLock { $0[member] } }

    /// Lets snapshots exceed `limits.background_bytes_per_second` for as long as no node's payments become slower. The
    /// leader finds the rate and tells the receiver. A node that goes on after a restart finds its own.
    func paceSnapshots() async {
        var before: [NodeID: LatencyWatch.Counts] = [:]
        while await sleepUntilNext(.milliseconds(before.isEmpty ? 1_000 : 250)) {
            guard replica.overview.current.incomingSnapshot == nil else { continue }
            guard coordinator.clusterVersion >= .v0_3, sendsSnapshot || store.isInstalling else {
                store.pace.speedup = 1
                before = [:]
                installations.withLock { $0 = [:] }
                continue
            }
            let speedup = store.pace.speedup
            var (payments, slow) = (0, 0)
            for member in others + [node] {
                let answer = await ask(member, .latency(speedup: speedup), within: .seconds(1))
                guard case .latency(let counts, let installation) = answer else { continue }
                installations.withLock { $0[member] = installation }
                guard let old = before.updateValue(counts, forKey: member), counts.payments >= old.payments else {
                    continue
                }
                payments += counts.payments - old.payments
                slow += counts.slow - old.slow
            }
            store.pace.speedup = LatencyWatch.speedup(after: speedup, payments: payments, slow: slow)
        }
    }
}
