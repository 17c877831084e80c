import Synchronization

/// The limits of clients that are in force. They can change while the gateway runs.
final class CurrentLimits: Sendable {
    private let registry: PrometheusRegistry
    private let state = Mutex<(limits: ClientLimits, limiter: ClientLimiter)?>(nil)
    /// Spares requests the lock where there are no limits.
    private let isOn = Atomic(false)

    init(_ limits: ClientLimits?, registry: PrometheusRegistry) {
        self.registry = registry
        replace(by: limits)
    }

    var limiter: ClientLimiter? { isOn.load(ordering: .relaxed) ? state.withLock { $0?.limiter } : nil }

    /// If the limits differ, every subject begins with its whole allowance.
    func replace(by limits: ClientLimits?) {
        guard state.withLock({ $0?.limits }) != limits else { return }
        let next = limits.map { (limits: $0, limiter: ClientLimiter($0, registry: registry)) }
        state.withLock { $0 = next }
        isOn.store(limits != nil, ordering: .relaxed)
    }
}
