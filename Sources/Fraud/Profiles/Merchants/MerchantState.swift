import Events

/// The content of a `MerchantProfile`. It has a fixed size.
struct MerchantState: BitwiseCopyable, Sendable {
    /// What a profile needs beside the days to follow the courses of its payments.
    struct Additions: BitwiseCopyable, Sendable {
        /// The attempts that the usual amount comes from.
        var attempts: Int64
        /// In a stored profile without additions every label counts, whatever became of its payment. This is the time
        /// of the latest payment with such a label.
        let allLabelsThrough: Int64
    }

    /// The payments that went through.
    var count: Int64 = 0
    /// This is nil in a new profile, and may be nil in a stored one. The next attempt, outcome or label sets it.
    var additions: Additions?
    var firstAt: Int64 = 0
    var lastAt: Int64 = 0
    /// Mean and mean absolute deviation of log2(amount in euros).
    var meanLog = 0.0
    var deviationLog = 0.0
    /// The latest hour with a payment, and the payments in this hour and the one before.
    var hour: Int32 = 0
    var hourCount: UInt32 = 0
    var previousHourCount: UInt32 = 0
    var days = MerchantDays()
    /// This is nil until the profile counts a payment that its customer has initiated. Stored profiles may lack it.
    var newcomers: Newcomers?
    /// The labelled payments, sorted by payment time, oldest first.
    var labelled = BoundedList<64, MerchantLabel>(filler: MerchantLabel(rawValue: 0))
}

/// A labelled payment's time, its verdict, and whether the user's own behaviour explains the fraud. The raw values sort
/// by time.
struct MerchantLabel: BitwiseCopyable, Sendable {
    private static let fraudBit: UInt64 = 1
    private static let explainedBit: UInt64 = 2
    private static let timeShift: UInt64 = 2

    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    init(at: Int64, isFraud: Bool, isExplained: Bool) {
        rawValue = UInt64(at) << Self.timeShift | (isExplained ? Self.explainedBit : 0) | (isFraud ? Self.fraudBit : 0)
    }

    var at: Int64 { Int64(rawValue >> Self.timeShift) }
    var isFraud: Bool { rawValue & Self.fraudBit != 0 }
    var isExplained: Bool { rawValue & Self.explainedBit != 0 }
}

/// Payments and labels by day of payment, for the 64 days up to the latest payment.
struct MerchantDays: DayRing, BitwiseCopyable, Sendable {
    static let length: Int32 = 64
    var latest: Int32 = 0
    var counts = InlineArray<64, UInt32>(repeating: 0)
    var highs = InlineArray<64, UInt16>(repeating: 0)
    var frauds = InlineArray<64, UInt16>(repeating: 0)
    /// The attempts that did not go through. Waiting ones count as stopped.
    var declined = InlineArray<64, UInt32>(repeating: 0)
    var stopped = InlineArray<64, UInt32>(repeating: 0)

    mutating func add(day: Int32, isHigh: Bool) {
        guard advance(to: day) else { return }
        let slot = Self.slot(of: day)
        if counts[slot] < .max { counts[slot] += 1 }
        if isHigh, highs[slot] < .max { highs[slot] += 1 }
    }

    mutating func addFraud(day: Int32) {
        guard advance(to: day) else { return }
        let slot = Self.slot(of: day)
        if frauds[slot] < .max { frauds[slot] += 1 }
    }

    mutating func removeFraud(day: Int32) {
        guard holds(day) else { return }
        let slot = Self.slot(of: day)
        if frauds[slot] > 0 { frauds[slot] -= 1 }
    }

    mutating func clear(slot: Int) {
        counts[slot] = 0
        highs[slot] = 0
        frauds[slot] = 0
        declined[slot] = 0
        stopped[slot] = 0
    }

    struct Total {
        var count: Float = 0
        var high: Float = 0
        var fraud: Float = 0

        static func + (one: Self, other: Self) -> Self {
            Total(count: one.count + other.count, high: one.high + other.high, fraud: one.fraud + other.fraud)
        }
    }

    /// Payments in the 1, 7 and 30 days up to `moment`, as in `UserDays.windows`.
    func windows(at moment: Moment) -> (day: Total, week: Total, month: Total) {
        let day = moment.day
        let part = 1 - moment.dayFraction
        let today = total(day, day)
        let second = total(day - 1, day - 1)
        let week = today + second + total(day - 6, day - 2)
        let eighth = total(day - 7, day - 7)
        let month = week + eighth + total(day - 29, day - 8)
        return (
            day: today + second.scaled(part), week: week + eighth.scaled(part),
            month: month + total(day - 30, day - 30).scaled(part)
        )
    }

    /// The payments that went through in the 1, 7, 28 and 30 days up to `last`, inclusive.
    func labelled(until last: Int32, today: Int32) -> (day: Total, week: Total, fourWeeks: Total, month: Total) {
        func paid(_ first: Int32, _ last: Int32) -> Total {
            var paid = total(first, last)
            paid.count -= Float(sum(of: declined, first, last) + sum(of: stopped, first, min(last, today - 1)))
            return paid
        }
        let day = paid(last, last)
        let week = day + paid(last - 6, last - 1)
        let fourWeeks = week + paid(last - 27, last - 7)
        return (day: day, week: week, fourWeeks: fourWeeks, month: fourWeeks + paid(last - 29, last - 28))
    }

    @inline(__always)
    func sum(of ring: borrowing InlineArray<64, UInt32>, _ first: Int32, _ last: Int32) -> Int64 {
        withUnsafeBytes(of: ring) { bytes in
            let counts = bytes.assumingMemoryBound(to: UInt32.self)
            let days = stride(from: max(first, latest - (Self.length - 1)), through: min(last, latest), by: 1)
            return days.reduce(0) { $0 + Int64(counts[Self.slot(of: $1)]) }
        }
    }

    /// The sum of the stored days from `first` to `last`.
    private func total(_ first: Int32, _ last: Int32) -> Total {
        var day = max(first, latest - (Self.length - 1))
        let end = min(last, latest)
        var count: UInt64 = 0
        var high: UInt32 = 0
        var fraud: UInt32 = 0
        // A subscript would copy the whole array for each day.
        withUnsafeBytes(of: counts) { counts in
            let counts = counts.assumingMemoryBound(to: UInt32.self)
            while day <= end {
                let slot = Self.slot(of: day)
                count &+= UInt64(counts[slot])
                high &+= UInt32(highs[slot])
                fraud &+= UInt32(frauds[slot])
                day += 1
            }
        }
        return Total(count: Float(count), high: Float(high), fraud: Float(fraud))
    }
}

extension MerchantDays.Total {
    fileprivate func scaled(_ part: Float) -> Self {
        Self(count: part * count, high: part * high, fraud: part * fraud)
    }
}

extension MerchantState {
    /// In the estimates of the usual amount, each new payment has at least the weight 1 / `memory`.
    private static let memory: Int64 = 200
    /// The deviation of log2(euros) after a merchant's first payment.
    private static let initialDeviation = 1.0
    /// A merchant with one price has no deviation. These lower bounds let its estimates still move, and keep a
    /// payment's distance from the usual amount moderate.
    private static let minimumDeviationToLearn = 0.5
    private static let minimumDeviationToCompare = 0.25

    /// `lastAt` leaves out the checks of cards, which have no amount, and labels.
    var lastUseMicroseconds: Int64 { max(lastAt, Int64(days.latest) * Limits.dayMicroseconds, labelled.last?.at ?? 0) }

    /// Forgets times after `last`. Stored payments may be dated far in the future, and would hide all later ones.
    mutating func forget(after last: Int64) {
        guard lastAt > last || labelled.last?.at ?? 0 > last else { return }
        hour = 0
        hourCount = 0
        previousHourCount = 0
        lastAt = min(lastAt, last)
        firstAt = min(firstAt, last)
        days.end(with: Moment(last).day)
        labelled.removeLast { $0.at > last }
    }

    /// Counts a payment by hour and by day.
    ///
    /// - Parameter isHigh: the amount is high for its user.
    mutating func countPace(_ event: PaymentEvent, isHigh: Bool) {
        forget(after: event.endOfTime)
        let moment = Moment(event.occurredAtMicroseconds)
        countHour(moment.hour, arrival: event.hourOfArrival ?? moment.hour)
        days.add(day: moment.day, isHigh: isHigh)
    }

    /// - Parameter earlier: how many payments it has learned from before.
    mutating func learn(_ event: PaymentEvent, includingAmount: Bool, after earlier: Int64) {
        if includingAmount { addAmount(event.amountEuros, after: earlier) }
        firstAt = earlier == 0 ? event.occurredAtMicroseconds : min(firstAt, event.occurredAtMicroseconds)
        lastAt = max(lastAt, event.occurredAtMicroseconds)
    }

    private mutating func addAmount(_ euros: Double, after count: Int64) {
        let log = Mathematics.log2(max(euros, Habits.minimumEuros))
        guard count > 0 else {
            meanLog = log
            deviationLog = Self.initialDeviation
            return
        }
        let weight = 1 / Double(min(count + 1, Self.memory))
        let reach = Habits.maximumDeviations * max(deviationLog, Self.minimumDeviationToLearn)
        let distance = min(max(log - meanLog, -reach), reach)
        meanLog += distance * weight
        deviationLog += (distance.magnitude - deviationLog) * weight
    }

    private mutating func countHour(_ hour: Int32, arrival: Int32) {
        // One hour is remembered: a payment whose clock is ahead must not hide those of others until then.
        let hour = min(hour, arrival)
        if hour > self.hour {
            previousHourCount = hour == self.hour + 1 ? hourCount : 0
            hourCount = 1
            self.hour = hour
        } else if hour == self.hour {
            if hourCount < .max { hourCount += 1 }
        } else if hour == self.hour - 1 {
            if previousHourCount < .max { previousHourCount += 1 }
        }
    }

    /// Applies a label after removing the effect of the payment's previous one.
    mutating func applyLabel(of payment: PaymentEvent, from previous: Verdict?, to verdict: Verdict?, isExplained: Bool)
    {
        forget(after: payment.endOfTime)
        let at = payment.occurredAtMicroseconds
        let day = Moment(at).day
        if let previous {
            if previous == .fraud { days.removeFraud(day: day) }
            let known = labelled.firstIndex { $0.at == at && $0.isFraud == (previous == .fraud) }
            if let known { labelled.remove(at: known) }
        }
        guard verdict != nil else { return }
        let isFraud = verdict == .fraud
        if isFraud { days.addFraud(day: day) }
        let entry = MerchantLabel(at: at, isFraud: isFraud, isExplained: isFraud && isExplained)
        var position = labelled.count
        // Sorting by the raw value makes the order independent of which label came first.
        while position > 0, labelled[position - 1].rawValue > entry.rawValue { position -= 1 }
        guard position > 0 || !labelled.isFull else { return }
        labelled.insertDroppingFirst(entry, at: position)
    }
}

extension MerchantState {
    /// The merchant's features for a payment that is not applied yet.
    func observe(_ moment: Moment, euros: Float, into features: inout FeatureVector) {
        let undecided = isEstablished ? days.sum(of: days.stopped, moment.day, days.latest) : 0
        features[.merchantPayments] = Float(count + undecided)
        features[.merchantAgeDays] = count > 0 ? max(moment.days(since: firstAt), 0) : FeatureVector.unknown
        features[.merchantCount1h] = paymentsWithinHour(moment) + 1
        let windows = days.windows(at: moment)
        features[.merchantCount1d] = windows.day.count + 1
        features[.merchantCount7d] = windows.week.count + 1
        features[.merchantCount30d] = windows.month.count + 1
        features[.merchantHighShare1d] = UserState.share(windows.day.high, windows.day.count)
        features[.merchantHighShare7d] = UserState.share(windows.week.high, windows.week.count)
        if count > 0 {
            let log = Mathematics.log2(max(euros, UserState.minimumEuros))
            let deviation = max(deviationLog, Self.minimumDeviationToCompare)
            features[.merchantAmountZ] = UserState.z(log, mean: meanLog, deviation: deviation)
        }
        observeLabels(moment, into: &features)
    }

    /// The payments of the current hour, and a part of those of the previous one.
    private func paymentsWithinHour(_ moment: Moment) -> Float {
        if moment.hour == hour { return Float(hourCount) + (1 - moment.hourFraction) * Float(previousHourCount) }
        if moment.hour == hour + 1 { return (1 - moment.hourFraction) * Float(hourCount) }
        return 0
    }

    private func observeLabels(_ moment: Moment, into features: inout FeatureVector) {
        guard let latest = labelled.last else {
            for feature in [
                Feature.merchantFraudShare1d, .merchantFraudShare7d, .merchantFraudShare30d, .merchantLabelAgeDays,
                .daysSinceGenuine, .daysSinceRunStart,
            ] { features[feature] = FeatureVector.unknown }
            return
        }
        let windows = days.labelled(until: Moment(latest.at).day, today: isEstablished ? moment.day : .max)
        features[.merchantFraudShare1d] = UserState.share(windows.day.fraud, windows.day.count)
        features[.merchantFraudShare7d] = UserState.share(windows.week.fraud, windows.week.count)
        features[.merchantFraudShare30d] = UserState.share(windows.month.fraud, windows.month.count)
        features[.merchantFrauds28d] = windows.fourWeeks.fraud
        features[.merchantLabelAgeDays] = max(moment.days(since: latest.at), 0)
        let run = run
        features[.runLength] = Float(run.length)
        features[.runUnexplained] = Float(run.unexplained)
        features[.daysSinceRunStart] =
            run.length > 0 ? max(moment.days(since: run.startMicroseconds), 0) : FeatureVector.unknown
        features[.daysSinceGenuine] =
            run.genuineMicroseconds.map { max(moment.days(since: $0), 0) } ?? FeatureVector.unknown
    }

    /// The search is short for most merchants, because it stops at the latest known genuine payment.
    var run: MerchantProfile.Run {
        var run = MerchantProfile.Run()
        var isOver = false
        var position = labelled.count - 1
        while position >= 0 {
            let payment = labelled[position]
            guard payment.isFraud else {
                run.genuineMicroseconds = payment.at
                break
            }
            if run.length > 0, Moment(run.startMicroseconds).days(since: payment.at) > MerchantProfile.runPauseDays {
                isOver = true
            }
            if !isOver {
                run.length += 1
                if !payment.isExplained { run.unexplained += 1 }
                run.startMicroseconds = payment.at
            }
            position -= 1
        }
        return run
    }
}
