import Basics
import Glibc
package import Logging
import ServiceLifecycle
import Synchronization

/// What a node does before it stops: it hands the leadership to another node, so that clients don't wait for an election,
/// and goes on serving until load balancers have noticed that it is not ready.
package final class Departure: Service {
    private let leads: @Sendable () -> Bool
    private let stepAside: @Sendable () async -> Void
    private let drain: Duration
    private let limit: Duration
    private let logger: Logger
    private let begun = Atomic<Bool>(false)
    /// The process ends so long after the drain time, whatever it waits for.
    private static let stopTime = Duration.seconds(17)

    /// - Parameters:
    ///   - drain: how long the node serves at least after it was asked to stop.
    ///   - stepAside: asks the replica to give up the leadership and not to take it again. Returns at once.
    ///   - limit: the node stops after this time, even if no other node leads.
    package init(
        drain: Duration, limit: Duration, logger: Logger, leads: @escaping @Sendable () -> Bool,
        stepAside: @escaping @Sendable () async -> Void
    ) {
        self.leads = leads
        self.stepAside = stepAside
        self.drain = drain
        self.limit = limit
        self.logger = logger
    }

    /// True once the node is stopping.
    package var isUnderWay: Bool { begun.load(ordering: .relaxed) }

    package func run() async throws {
        guard (try? await gracefulShutdown()) != nil else { return }
        endProcess(at: .now + drain + Self.stopTime)
        await perform()
    }

    /// Nothing that was acknowledged depends on an orderly end.
    private func endProcess(at deadline: ContinuousClock.Instant) {
        _ = DedicatedThread(name: "stop-time") { [logger] in
            while ContinuousClock.now < deadline { usleep(100_000) }
            logger.warning("this node did not stop in time, and ends without waiting any longer")
            _exit(EXIT_SUCCESS)
        }
    }

    /// Returns when another node leads, or after the limit, but not before the node has drained.
    package func perform() async {
        begun.store(true, ordering: .relaxed)
        let drained = ContinuousClock.now + drain
        await handOver()
        try? await Task.sleep(until: drained, clock: .continuous)
    }

    private func handOver() async {
        let didLead = leads()
        await stepAside()
        guard didLead else { return }
        let deadline = ContinuousClock.now + limit
        while leads() {
            guard ContinuousClock.now < deadline else {
                return logger.warning("nobody took over the leadership in time; this node stops all the same")
            }
            try? await Task.sleep(for: .milliseconds(2))
        }
        logger.info("another node leads")
    }
}
