import Basics
package import Coordinator
package import Ledger
package import Security
import Synchronization

/// Brings the uses of tokens from this node's requests into the replicated `TokenUses`.
///
/// An entry of the log for each request would double the cost of a payment. So a request only updates a table in
/// memory, and a job reports that table: at once if it has a holder that the cluster does not know, and otherwise at
/// most once in `reportInterval`. A crash therefore loses only the latest times of known holders.
package final class TokenUseRecorder: Sendable {
    package static let reportInterval = Duration.seconds(300)
    private static let checkInterval = Duration.seconds(1)
    /// How long a node that stops waits for its last report.
    private static let lastReportMilliseconds = 500

    private let coordinator: Coordinator
    private let unreported = Mutex(TokenUses())
    private let lastReport = Mutex<ContinuousClock.Instant?>(nil)

    package init(_ coordinator: Coordinator) { self.coordinator = coordinator }

    /// Every request with a valid token calls this.
    package func record(_ principal: Principal) {
        let holder = TokenUse.Holder(subject: principal.subject, roles: principal.roles)
        let use = TokenUse(holder, timeMicroseconds: coordinator.clock.now, issuedAtSeconds: principal.issuedAtSeconds)
        unreported.withLock { _ = $0.record(use) }
    }

    /// Returns the cluster's uses together with those that this node has not reported yet.
    package func addingUnreported(to reported: TokenUses) -> TokenUses {
        var uses = reported
        for use in unreported.withLock({ $0 }).all { uses.record(use) }
        return uses
    }

    /// Runs until the task is cancelled.
    package func keepReporting() async {
        while (try? await Task.sleep(for: Self.checkInterval)) != nil { await reportIfDue(at: .now) }
    }

    package func reportIfDue(at now: ContinuousClock.Instant) async {
        let isIntervalOver = lastReport.withLock { $0.map { now - $0 >= Self.reportInterval } ?? true }
        guard isIntervalOver || hasNewHolder else { return }
        if await report(deadlineMilliseconds: nil) { lastReport.withLock { $0 = now } }
    }

    package func reportBeforeStop() async { _ = await report(deadlineMilliseconds: Self.lastReportMilliseconds) }

    private var hasNewHolder: Bool {
        unreported.withLock { $0 }.hasHolder(beyond: coordinator.known(\.tokenUses))
    }

    /// Returns whether there were uses, and all are committed. After a failure the rest waits for the next attempt.
    /// Nothing is logged, because the status already shows why a node can't write.
    private func report(deadlineMilliseconds: Int?) async -> Bool {
        guard coordinator.clusterVersion >= TokenUseReport.kind.since else { return false }
        let uses = unreported.withLock { $0 }.all
        for start in stride(from: 0, to: uses.count, by: TokenUseReport.maximumUses) {
            let report = TokenUseReport(Array(uses[start...].prefix(TokenUseReport.maximumUses)))
            do {
                _ = try await coordinator.change(report, deadlineMilliseconds: deadlineMilliseconds)
            } catch {
                return false
            }
            unreported.withLock { unreported in
                for use in report.uses { unreported.remove(use) }
            }
        }
        return !uses.isEmpty
    }
}
