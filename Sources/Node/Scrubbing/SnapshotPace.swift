internal import Basics
internal import Coordinator
internal import LedgerStore
internal import Raft
internal import Replica

extension ScrubExchange {
    /// Lets snapshots exceed `limits.background_bytes_per_second` for as long as no node's payments become slower. The
    /// leader finds the rate and tells the receiver. A node that goes on after a restart finds its own.
    func paceSnapshots() async {
        var before: [NodeID: LatencyWatch.Counts] = [:]
        while await sleepUntilNext(.milliseconds(before.isEmpty ? 1_000 : 250)) {
            let overview = replica.overview.current
            guard overview.incomingSnapshot == nil else { continue }
            let sends = overview.members.contains { $0.state == .snapshot && overview.reachable.contains($0.id) }
            guard coordinator.clusterVersion >= .v0_3, sends || store.isInstalling else {
                store.pace.speedup = 1
                before = [:]
                continue
            }
            let speedup = store.pace.speedup
            var (payments, slow) = (0, 0)
            for member in others + [node] {
                guard case .latency(let counts) = await ask(member, .latency(speedup: speedup), within: .seconds(1)),
                    let old = before.updateValue(counts, forKey: member), counts.payments >= old.payments
                else { continue }
                payments += counts.payments - old.payments
                slow += counts.slow - old.slow
            }
            store.pace.speedup = LatencyWatch.speedup(after: speedup, payments: payments, slow: slow)
        }
    }
}
