import Synchronization

/// Bounds what clients without a role can make a node do: so many times in each period.
final class Quota: Sendable {
    private let count: Int
    private let period: Duration
    private let state = Mutex((end: ContinuousClock.now, used: 0))

    init(_ count: Int, per period: Duration) {
        self.count = count
        self.period = period
    }

    /// False if it is used up.
    func take() -> Bool {
        state.withLock { state in
            if state.end <= .now { state = (.now + period, 0) }
            state.used += 1
            return state.used <= count
        }
    }
}
