import Basics
import Coordinator
import LedgerStore
package import Raft
import Replica
import Synchronization

/// Lets snapshots exceed `limits.background_bytes_per_second` for as long as no node's payments become slower.
///
/// The leader asks all members how their payments fare, finds the rate, and passes it to the receiver with the next
/// question. A node that continues an installation after a restart finds its own rate.
package final class SnapshotPace: TransferPart {
    private let exchange: ScrubExchange
    private let installations = Mutex<[NodeID: String]>([:])

    var context: TransferContext { exchange.context }

    init(exchange: ScrubExchange) { self.exchange = exchange }

    package var sendsSnapshot: Bool {
        let overview = replica.overview.current
        return overview.members.contains { $0.state == .snapshot && overview.reachable.contains($0.id) }
    }

    /// How far the receiver of this leader's snapshot is with its pieces.
    package func progress(at member: NodeID) -> String? { installations.withLock { $0[member] } }

    /// Runs until the task is cancelled.
    package func run() async {
        var before: [NodeID: LatencyWatch.Counts] = [:]
        while await sleepUntilNext(.milliseconds(before.isEmpty ? 1_000 : 250)) {
            guard replica.overview.current.incomingSnapshot == nil else { continue }
            if sendsSnapshot || store.isInstalling {
                await adjustRate(since: &before)
            } else {
                store.pace.speedup = 1
                before = [:]
                installations.withLock { $0 = [:] }
            }
        }
    }

    private func adjustRate(since before: inout [NodeID: LatencyWatch.Counts]) async {
        let speedup = store.pace.speedup
        var payments = 0
        var slow = 0
        for member in exchange.others + [node] {
            let answer = await exchange.ask(member, .latency(speedup: speedup), within: .seconds(1))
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
