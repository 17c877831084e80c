/// The exchange rates of each time, for counters that convert.
///
/// A counter takes a payment back by computing its contribution again, and a fill computes it long afterwards. So a payment
/// must convert alike as long as a counter holds it. Each payment therefore counts at the rates of the time when it occurred,
/// and a change of the rates only begins a new period. No counter is emptied.
///
/// A payment that is dated after a change but came before it is the exception. If an outcome or a label takes it back, the
/// difference between the two rates stays in its cell until that leaves the window.
public final class RateHistory: Sendable, Equatable {
    public struct Period: Sendable, Equatable {
        public let startMicroseconds: Int64
        public let rates: ExchangeRates

        public init(startMicroseconds: Int64, rates: ExchangeRates) {
            self.startMicroseconds = startMicroseconds
            self.rates = rates
        }
    }

    public static let builtIn = RateHistory(always: .builtIn)

    /// Oldest first, and never empty. The first one also holds for all earlier times.
    public let periods: [Period]
    /// A part of the identity of each counter that converts. It stays when a period is added.
    public let identity: UInt64

    public init(periods: [Period], identity: UInt64) {
        precondition(!periods.isEmpty, "there are always rates")
        self.periods = periods
        self.identity = identity
    }

    /// The same rates for all times. Counters that convert begin again with it.
    public convenience init(always rates: ExchangeRates) {
        self.init(periods: [Period(startMicroseconds: 0, rates: rates)], identity: rates.digest)
    }

    public var current: ExchangeRates { periods[periods.count - 1].rates }

    /// Most payments are in the last period, so the search begins there.
    public func rates(at time: Int64) -> ExchangeRates {
        (periods.last { $0.startMicroseconds <= time } ?? periods[0]).rates
    }

    /// Begins a period, and forgets those that had ended by the time `oldest`.
    public func adding(_ period: Period, forgettingBefore oldest: Int64) -> RateHistory {
        let first = periods.lastIndex { $0.startMicroseconds <= oldest } ?? 0
        return RateHistory(periods: periods[first...] + [period], identity: identity)
    }

    public static func == (one: RateHistory, other: RateHistory) -> Bool {
        one === other || one.identity == other.identity && one.periods == other.periods
    }
}
