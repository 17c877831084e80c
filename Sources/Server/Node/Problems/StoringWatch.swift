import API
import Basics
import Coordinator
import Raft
import Replica
import Synchronization

/// Finds out whether a payment can be decided and stored now, which is what the verdict `Protected` promises.
///
/// A list of causes would always lack one. So the leader asks the thread that orders the payments what a new one would
/// wait for, and reports an obstacle that has outlasted a few seconds without a commit. That needs no traffic. Whatever else
/// makes payments fail shows in `PaymentFailures`.
final class StoringWatch: NodePart {
    private static let period = Duration.seconds(1)
    /// Under load there is always an obstacle, but entries commit.
    private static let tolerated = Duration.seconds(3)
    /// For how long a follower believes the leader's last report.
    private static let reportLifetime = Duration.seconds(2)

    private struct Obstacle {
        var reason: String
        let index: LogIndex
        let since: ContinuousClock.Instant
    }

    let core: NodeCore
    private let own = Mutex<Obstacle?>(nil)
    private let reported = Mutex<(detail: String, at: ContinuousClock.Instant)?>(nil)

    init(_ core: NodeCore) { self.core = core }

    var problem: ClusterStatus.Problem? {
        let overview = replica.overview.current
        // A node that is cut off does not know what the cluster stores.
        guard overview.status.leader != nil, overview.isInTouch else { return nil }
        let report = reported.withLock { $0 }.flatMap { .now - $0.at < Self.reportLifetime ? $0.detail : nil }
        let failure = coordinator.paymentFailures.reason(at: coordinator.paymentProgress)
        let detail = lastingObstacle ?? report ?? failure.map { "payments fail at node \(node.number): \($0)" }
        return detail.map { ClusterStatus.Problem(.notStoring, $0) }
    }

    /// Called for the leader's report.
    func heard(_ detail: String) { reported.withLock { $0 = (detail, .now) } }

    func run() async {
        while await sleepUntilNext(Self.period) {
            guard leads else {
                record(nil)
                continue
            }
            // The previous release does not know the message.
            if let detail = lastingObstacle, coordinator.clusterVersion >= .v0_6 {
                await replica.broadcast(ClusterMessage.notStoring(detail).frame())
            }
            // This stays if the thread is stuck.
            if own.withLock({ $0 == nil }) { record("it waits for its disk") }
            do {
                record(try await coordinator.sequencer.obstacle())
            } catch {
                record("its state is lost")
            }
        }
    }

    private var leads: Bool { replica.overview.status.role == .leader }

    private var lastingObstacle: String? {
        guard leads else { return nil }
        // There is nothing to tolerate yet: no payment has been stored in this term.
        if coordinator.sequencer.notices.term == nil {
            return "node \(node.number) leads, but has yet to commit and apply the earlier entries"
        }
        guard let obstacle = own.withLock({ $0 }), obstacle.index == coordinator.stateIndex,
            .now - obstacle.since >= Self.tolerated
        else { return nil }
        return "node \(node.number) leads, but can store no payment: \(obstacle.reason)"
    }

    private func record(_ reason: String?) {
        let index = coordinator.stateIndex
        own.withLock { own in
            let since = own.flatMap { $0.index == index ? $0.since : nil } ?? .now
            own = reason.map { Obstacle(reason: $0, index: index, since: since) }
        }
    }
}
