import Basics

/// The content of a `UserProfile`. It has a fixed size. `UserPatch` must restore all that a payment changes.
///
/// Small readers are inlined, because a call from a method that changes the state copies all of it.
struct UserState: Sendable {
    struct Recent: BitwiseCopyable, Sendable {
        var at: Int64
        var euros: Float
        /// 28 bits of the merchant's key, then the flags.
        var merchantAndFlags: UInt32

        static let isHigh: UInt32 = 1
        static let isNewMerchant: UInt32 = 2
        /// These two from version 0.3 on. The first: it has no part in the user's habits.
        static let isMereAttempt: UInt32 = 4
        static let isNewCountry: UInt32 = 8

        func has(_ flag: UInt32) -> Bool { merchantAndFlags & flag != 0 }

        var merchant: UInt32 { merchantAndFlags >> 4 }
    }

    struct Country: BitwiseCopyable, Sendable {
        var tag: UInt16
        /// The latest payment there.
        var at: Int64
    }

    struct Device: BitwiseCopyable, Sendable {
        var key: UInt64
        var firstAt: Int64
    }

    struct Currency: BitwiseCopyable, Sendable {
        var tag: UInt32
        var exponent: UInt8
    }

    /// The payments that have a part in the habits.
    var count: Int64 = 0
    var firstAt: Int64 = 0
    var lastAt: Int64 = 0
    /// `learn` explains the robust estimates.
    var meanEuros = 0.0
    var meanLog = 0.0
    var deviationLog = 0.0
    var largestEuros = 0.0
    /// Mean of log2(1 + seconds) between consecutive payments.
    var meanGapLog = 0.0
    var gapCount: Int64 = 0
    var channels: UInt8 = 0
    /// Payments in each three hours of the day. All counts are halved when one is full.
    var hours = InlineArray<8, UInt16>(repeating: 0)
    /// The latest payments by their own time, oldest first.
    var recent = BoundedList<32, Recent>(filler: Recent(at: 0, euros: 0, merchantAndFlags: 0))
    /// The last used merchant is the last element; likewise below.
    var merchants = BoundedList<32, UInt32>(filler: 0)
    var countries = BoundedList<6, Country>(filler: Country(tag: 0, at: 0))
    var devices = BoundedList<8, Device>(filler: Device(key: 0, firstAt: 0))
    var currencies = BoundedList<4, Currency>(filler: Currency(tag: 0, exponent: 0))
    /// Times of known frauds, oldest first.
    var frauds = BoundedList<8, Int64>(filler: 0)
    var days = UserDays()
    var sequence = TokenSequence()

    static func merchantMark(_ key: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: key ^ key >> 29) & 0xFFF_FFFF }

    @inline(__always)
    func hasPaid(_ mark: UInt32) -> Bool { merchants.withElements { $0.contains(mark) } }

    /// The amount as a multiple of the robust mean; nil before the first payment.
    @inline(__always)
    func ratio(euros: Double) -> Double? {
        guard count > 0 else { return nil }
        return min(euros / max(meanEuros, 0.01), 1e9)
    }

    @inline(__always)
    func isHigh(euros: Double) -> Bool {
        guard count >= UserProfile.highMinimumHistory, let ratio = ratio(euros: euros) else { return false }
        return ratio >= UserProfile.highRatio
    }

    /// The position for a new payment in `recent`.
    @inline(__always)
    func place(of at: Int64) -> Int {
        // Most payments arrive in order, so search from the end. Equal times stay in log order.
        recent.withElements { payments -> Int in
            var position = payments.count
            while position > 0, payments[position - 1].at > at { position -= 1 }
            return position
        }
    }
}

/// Counts, sums and high payments by day, for the 32 days up to the latest payment.
struct UserDays: DayRing, Sendable {
    static let length: Int32 = 32
    var latest: Int32 = 0
    var counts = InlineArray<32, UInt16>(repeating: 0)
    var highs = InlineArray<32, UInt8>(repeating: 0)
    var sums = InlineArray<32, Float>(repeating: 0)

    /// Sums over a sliding window: whole days, and a part of the day in which it starts.
    struct Window {
        var count: Float = 0
        var sum: Float = 0
        var high: Float = 0
    }

    mutating func add(day: Int32, euros: Float, isHigh: Bool) {
        guard advance(to: day) else { return }
        let slot = Self.slot(of: day)
        if counts[slot] < .max { counts[slot] += 1 }
        if isHigh, highs[slot] < .max { highs[slot] += 1 }
        sums[slot] += euros
    }

    mutating func clear(slot: Int) {
        counts[slot] = 0
        highs[slot] = 0
        sums[slot] = 0
    }

    /// The windows of 1, 3, 7, 14 and 30 days up to `moment`, and the first of the last 14 days with a high payment.
    func windows(at moment: Moment) -> (InlineArray<5, Window>, firstHigh: Int32?) {
        var windows = InlineArray<5, Window>(repeating: Window())
        var firstHigh: Int32?
        let newest = max(moment.day - latest, 0)
        let oldest = min(moment.day - latest + 31, 30)
        guard newest <= oldest else { return (windows, nil) }
        var total = Window()
        var window = 0
        for back in newest...30 {
            while window < 5, back > Self.lengths[window] {
                windows[window] = total
                window += 1
            }
            guard back <= oldest else { break }
            let slot = Self.slot(of: moment.day - back)
            let day = Window(count: Float(counts[slot]), sum: sums[slot], high: Float(highs[slot]))
            if window < 5, back == Self.lengths[window] {
                let part = 1 - moment.dayFraction
                windows[window] = Window(
                    count: total.count + part * day.count, sum: total.sum + part * day.sum,
                    high: total.high + part * day.high)
                window += 1
            }
            total.count += day.count
            total.sum += day.sum
            total.high += day.high
            if back <= 14, day.high > 0 { firstHigh = moment.day - back }
        }
        while window < 5 {
            windows[window] = total
            window += 1
        }
        return (windows, firstHigh)
    }

    @inline(__always)
    private static var lengths: InlineArray<5, Int32> { [1, 3, 7, 14, 30] }
}

extension UserState {
    /// Forgets times after `last`, which version 0.1 let in.
    private mutating func forget(after last: Int64) {
        guard lastAt > last else { return }
        lastAt = last
        firstAt = min(firstAt, last)
        days.end(with: Moment(last).day)
        recent.removeLast { $0.at > last }
        countries.removeLast { $0.at > last }
        frauds.removeLast { $0 > last }
    }

    /// Counts a payment for the pace. It may be older than earlier ones, and makes nothing usual until `learn`.
    mutating func foldAttempt(
        _ event: PaymentEvent, euros: Double, isHigh: Bool, token: Token, _ version: ClusterVersion
    ) {
        forget(after: event.endOfTime)
        let (at, mark) = (event.occurredAtMicroseconds, Self.merchantMark(event.merchantKey))
        var flags: UInt32 = isHigh ? Recent.isHigh : 0
        if count > 0, !hasPaid(mark) { flags |= Recent.isNewMerchant }
        if version >= .v0_3 { flags |= Recent.isMereAttempt | (token[.country] == 3 ? Recent.isNewCountry : 0) }
        let position = place(of: at)
        if position > 0 { foldGap(at - recent[position - 1].at) }
        if position > 0 || !recent.isFull {
            recent.insertDroppingFirst(
                Recent(at: at, euros: Float(euros), merchantAndFlags: mark << 4 | flags), at: position)
        }
        days.add(day: Moment(at).day, euros: Float(euros), isHigh: isHigh)
        (firstAt, lastAt) = (sequence.count == 0 ? at : min(firstAt, at), max(lastAt, at))
        sequence.append(token)
    }

    /// Whether `recent` has all payments after this time.
    func remembersAll(after time: Int64) -> Bool { !recent.isFull || recent[0].at <= time }

    private mutating func foldGap(_ microseconds: Int64) {
        let log = Mathematics.log2(1 + Double(microseconds) / 1e6)
        gapCount = min(gapCount + 1, Self.memory)
        meanGapLog += (log - meanGapLog) / Double(gapCount)
    }

    mutating func fold(_ label: LabelEvent) {
        let at = label.payment.occurredAtMicroseconds
        if label.previous == .fraud, let known = frauds.firstIndex(where: { $0 == at }) { frauds.remove(at: known) }
        guard label.verdict == .fraud else { return }
        var position = frauds.count
        while position > 0, frauds[position - 1] > at { position -= 1 }
        guard position > 0 || !frauds.isFull else { return }
        frauds.insertDroppingFirst(at, at: position)
    }
}
