import Events
import Rules

/// A counter for the payments of busy customers that do not fit among the last 32 of their profiles, so that `count_1h`
/// and `sum_1h` have no ceiling. Other customers cost it nothing.
enum HourOverflow {
    static let shape = CounterShape(
        measure: .sum, windowMicroseconds: Limits.hourMicroseconds, capacity: 1_000_000, isByUser: true)
    /// The overflow's `CellStore.number`.
    static let number: UInt32 = 0
    fileprivate static let reach = shape.windowMicroseconds + CounterShape.graceMicroseconds
}

extension UserState {
    /// The payment that leaves `recent` when this one is applied; nil if there is none, or no late payment will need
    /// it.
    @inline(__always)
    func overflow(by event: borrowing PaymentEvent, euros: Double) -> Contribution? {
        let now = event.occurredAtMicroseconds
        guard recent.isFull, now - recent[0].at < HourOverflow.reach else { return nil }
        let isOlderThanAll = now < recent[0].at
        let time = isOlderThanAll ? now : recent[0].at
        let amount = isOlderThanAll ? euros : Double(recent[0].euros)
        return Contribution(key: event.userKey, timeMicroseconds: time, value: amount.bitPattern)
    }

    /// Adds the overflow to the features of the hour. Returns false if payments may still be missing.
    func observe(
        _ overflow: borrowing Counter, in records: borrowing Records, _ event: borrowing PaymentEvent,
        into features: inout FeatureVector
    )
        -> Bool
    {
        let start = event.occurredAtMicroseconds - Limits.hourMicroseconds
        let key = CellKey(owner: event.userKey, key: event.userKey)
        let total = overflow.total(of: key, at: event.occurredAtMicroseconds, records)
        features[.count1h] += Float(total.count)
        features[.sum1h] += Float(total.sum)
        return start > max(overflow.missingThroughMicroseconds, lastAt - HourOverflow.reach)
    }
}
