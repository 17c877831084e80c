import Basics
import Events

/// The content of a `UserProfile`. It has a fixed size.
///
/// Small readers are inlined, because a call from a method that changes the state copies all of it.
struct UserState: BitwiseCopyable, Sendable {
    var firstAt: Int64 = 0
    var lastAt: Int64 = 0
    /// The mean of log2(1 + seconds) between consecutive payments.
    var meanGapLog = 0.0
    var gapCount: Int64 = 0
    /// Whether the profile follows `UserState+Courses`. A stored profile may not, until it next changes.
    var tracksCourses = false
    /// The habits without the attempts in `recent` that have a course. It is nil for most customers, who have no other
    /// attempts.
    var settled: Habits?
    var habits = Habits()
    /// The latest payments by their own time, oldest first.
    var recent = BoundedList<32, Attempt>(filler: Attempt())
    /// The times of known frauds, oldest first.
    var frauds = BoundedList<8, Int64>(filler: 0)
    /// The cards are sorted by the hour of their latest attempts, oldest first.
    var cards = BoundedList<8, Card>(filler: Card())
    /// All refunds that went through, in hundredths of approximate euros.
    var refundedCents: Int64 = 0
    var days = UserDays()
    var sequence = TokenSequence()

    /// Shortens a merchant's key to the 28 bits that an `Attempt` has for it.
    static func merchantMark(_ key: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: key ^ key >> 29) & 0xFFF_FFFF }

    /// The position for a new payment in `recent`.
    @inline(__always)
    func insertionPosition(at: Int64) -> Int {
        // Most payments arrive in order, so search from the end. Equal times stay in log order.
        recent.withElements { payments -> Int in
            var position = payments.count
            while position > 0, payments[position - 1].at > at { position -= 1 }
            return position
        }
    }
}

/// Counts, sums and high payments by day, for the 32 days up to the latest payment.
struct UserDays: DayRing, BitwiseCopyable, Sendable {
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

    /// The sliding windows that end at one moment.
    struct Windows {
        /// The elements correspond to `UserDays.windowDays`.
        fileprivate var byLength = InlineArray<5, Window>(repeating: Window())

        var day: Window { byLength[0] }
        var threeDays: Window { byLength[1] }
        var week: Window { byLength[2] }
        var twoWeeks: Window { byLength[3] }
        var month: Window { byLength[4] }
    }

    @inline(__always)
    private static var windowDays: InlineArray<5, Int32> { [1, 3, 7, 14, longestWindowDays] }
    private static let windowCount = 5
    private static let longestWindowDays: Int32 = 30
    /// `Feature.daysSinceFirstHigh` looks back this many days.
    private static let firstHighDays: Int32 = 14

    mutating func add(day: Int32, euros: Float, isHigh: Bool) {
        guard advance(to: day) else { return }
        let slot = Self.slot(of: day)
        if counts[slot] < .max { counts[slot] += 1 }
        if isHigh, highs[slot] < .max { highs[slot] += 1 }
        sums[slot] += euros
    }

    mutating func remove(_ attempt: Attempt) {
        let day = Moment(attempt.at).day
        guard holds(day) else { return }
        let slot = Self.slot(of: day)
        counts[slot] -= min(counts[slot], 1)
        sums[slot] = counts[slot] == 0 ? 0 : max(sums[slot] - attempt.euros, 0)
        if attempt.has(Attempt.isHigh) { changeHighs(on: day, by: -1) }
    }

    mutating func changeHighs(on day: Int32, by change: Int) {
        guard holds(day) else { return }
        let slot = Self.slot(of: day)
        highs[slot] = UInt8(clamping: Int(highs[slot]) + change)
    }

    mutating func clear(slot: Int) {
        counts[slot] = 0
        highs[slot] = 0
        sums[slot] = 0
    }

    /// The windows of 1, 3, 7, 14 and 30 days up to `moment`, and the first of the last 14 days with a high payment.
    func windows(at moment: Moment) -> (windows: Windows, firstHigh: Int32?) {
        var windows = Windows()
        var firstHigh: Int32?
        // These two and `back` count days before `moment`.
        let newest = max(moment.day - latest, 0)
        let oldest = min(moment.day - latest + (Self.length - 1), Self.longestWindowDays)
        guard newest <= oldest else { return (windows, nil) }
        var total = Window()
        var window = 0
        for back in newest...Self.longestWindowDays {
            while window < Self.windowCount, back > Self.windowDays[window] {
                windows.byLength[window] = total
                window += 1
            }
            guard back <= oldest else { break }
            let slot = Self.slot(of: moment.day - back)
            let day = Window(count: Float(counts[slot]), sum: sums[slot], high: Float(highs[slot]))
            if window < Self.windowCount, back == Self.windowDays[window] {
                let part = 1 - moment.dayFraction
                windows.byLength[window] = Window(
                    count: total.count + part * day.count, sum: total.sum + part * day.sum,
                    high: total.high + part * day.high)
                window += 1
            }
            total.count += day.count
            total.sum += day.sum
            total.high += day.high
            if back <= Self.firstHighDays, day.high > 0 { firstHigh = moment.day - back }
        }
        while window < Self.windowCount {
            windows.byLength[window] = total
            window += 1
        }
        return (windows, firstHigh)
    }
}

extension UserState {
    /// Forgets times after `last`. Stored payments may be dated far in the future, and would hide all later ones.
    mutating func forget(after last: Int64) {
        guard lastAt > last else { return }
        lastAt = last
        firstAt = min(firstAt, last)
        days.end(with: Moment(last).day)
        recent.removeLast { $0.at > last }
        habits.countries.removeLast { $0.at > last }
        settled?.countries.removeLast { $0.at > last }
        frauds.removeLast { $0 > last }
    }

    /// Counts a payment for the pace. It may be older than earlier ones. The habits stay as they are.
    mutating func insert(_ attempt: Attempt, at position: Int, _ token: Token) {
        if position > 0 || !recent.isFull { recent.insertDroppingFirst(attempt, at: position) }
        days.add(day: Moment(attempt.at).day, euros: attempt.euros, isHigh: attempt.has(Attempt.isHigh))
        firstAt = sequence.count == 0 ? attempt.at : min(firstAt, attempt.at)
        lastAt = max(lastAt, attempt.at)
        sequence.append(token)
    }

    /// Whether `recent` has all payments after this time.
    func remembersAll(after time: Int64) -> Bool { !recent.isFull || recent[0].at <= time }

    /// - Parameter log: log2(1 + seconds).
    mutating func addGap(log: Double) {
        gapCount = min(gapCount + 1, Habits.memory)
        meanGapLog += (log - meanGapLog) / Double(gapCount)
    }

    /// Updates the times of known frauds for a new or changed label.
    mutating func applyLabel(at: Int64, from previous: Verdict?, to verdict: Verdict?) {
        if previous == .fraud, let known = frauds.firstIndex(where: { $0 == at }) { frauds.remove(at: known) }
        guard verdict == .fraud else { return }
        var position = frauds.count
        while position > 0, frauds[position - 1] > at { position -= 1 }
        guard position > 0 || !frauds.isFull else { return }
        frauds.insertDroppingFirst(at, at: position)
    }
}
