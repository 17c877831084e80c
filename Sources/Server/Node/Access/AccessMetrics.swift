import Coordinator
import Gateway
import Ledger
import Synchronization

/// The metrics of revocations and four eyes. They come from the replicated state, so all nodes show the same.
final class AccessMetrics: Sendable {
    /// The emergencies that the counter has.
    private let counted = Atomic<UInt64>(0)

    func register(in registry: PrometheusRegistry, coordinator: Coordinator) {
        func gauge(_ name: String, _ help: String) -> PrometheusGauge {
            registry.describe(name, help)
            return registry.gauge(name)
        }
        let revocations = gauge("redoubt_revocations", "Revoked tokens and subjects.")
        let required = gauge("redoubt_approvals_required", "1 while four eyes are on, else 0.")
        let pending = gauge("redoubt_approvals_pending", "Changes that wait for a second person.")
        let last = gauge("redoubt_emergency_change_timestamp_seconds", "When the last emergency change was made; or 0.")
        registry.describe("redoubt_emergency_changes_total", "Changes that an operator made without a second person.")
        let emergencies = registry.counter("redoubt_emergency_changes_total")
        registry.onCollect { [self] in
            let access = coordinator.known(\.self)
            let approvals = access.approvals
            revocations.set(Int64(access.revocations.count))
            required.set(Int64(approvals.isRequired ? 1 : 0))
            pending.set(Int64(approvals.pending.count))
            let time: Int64 = approvals.closed.last { $0.state == .emergency }?.closedAtMicroseconds ?? 0
            last.set(time / 1_000_000)
            let (before, now) = counted.max(approvals.emergencyCount, ordering: .relaxed)
            emergencies.increment(by: Int64(now - before))
        }
    }
}
