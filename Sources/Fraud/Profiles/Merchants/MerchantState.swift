import Events

/// The content of a `MerchantProfile`. It has a fixed size.
struct MerchantState: BitwiseCopyable, Sendable {
    /// What version 0.4 keeps beside the days.
    struct Additions: BitwiseCopyable, Sendable {
        /// The attempts that the usual amount comes from.
        var attempts: Int64
        /// Earlier versions counted every label, whatever became of its payment. This is the latest such payment.
        let allLabelsThrough: Int64
    }

    /// The payments that went through.
    var count: Int64 = 0
    /// Nil until version 0.4 changes the profile.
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
    /// Nil until version 0.5 counts a payment.
    var newcomers: Newcomers?
    /// By payment time, oldest first.
    var labelled = BoundedList<64, MerchantLabel>(filler: MerchantLabel(rawValue: 0))
}

/// A labelled payment's time, its verdict, and whether the user's own behaviour explains the fraud. The raw values sort
/// by time.
struct MerchantLabel: BitwiseCopyable, Sendable {
    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    init(at: Int64, isFraud: Bool, isExplained: Bool) {
        rawValue = UInt64(at) << 2 | (isExplained ? 2 : 0) | (isFraud ? 1 : 0)
    }

    var at: Int64 { Int64(rawValue >> 2) }
    var isFraud: Bool { rawValue & 1 != 0 }
    var isExplained: Bool { rawValue & 2 != 0 }
}

/// Payments and labels by day of payment, for the 64 days up to the latest payment.
struct MerchantDays: DayRing, BitwiseCopyable, Sendable {
    static let length: Int32 = 64
    var latest: Int32 = 0
    var counts = InlineArray<64, UInt32>(repeating: 0)
    var highs = InlineArray<64, UInt16>(repeating: 0)
    var frauds = InlineArray<64, UInt16>(repeating: 0)
    /// The attempts that did not go through, from version 0.4 on. Waiting ones count as stopped.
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
    func windows(at moment: Moment) -> InlineArray<3, Total> {
        let day = moment.day
        let part = 1 - moment.dayFraction
        let today = total(day, day)
        let second = total(day - 1, day - 1)
        let week = today + second + total(day - 6, day - 2)
        let eighth = total(day - 7, day - 7)
        let month = week + eighth + total(day - 29, day - 8)
        return [
            today + second.scaled(part), week + eighth.scaled(part),
            month + total(day - 30, day - 30).scaled(part),
        ]
    }

    /// The payments that went through in the 1, 7, 28 and 30 days up to `last`, inclusive.
    func labelled(until last: Int32, today: Int32) -> InlineArray<4, Total> {
        func paid(_ first: Int32, _ last: Int32) -> Total {
            var paid = total(first, last)
            paid.count -= Float(sum(of: declined, first, last) + sum(of: stopped, first, min(last, today - 1)))
            return paid
        }
        let one = paid(last, last)
        let week = one + paid(last - 6, last - 1)
        let four = week + paid(last - 27, last - 7)
        return [one, week, four, four + paid(last - 29, last - 28)]
    }

    @inline(__always)
    func sum(of ring: borrowing InlineArray<64, UInt32>, _ first: Int32, _ last: Int32) -> Int64 {
        withUnsafeBytes(of: ring) { bytes in
            let counts = bytes.assumingMemoryBound(to: UInt32.self)
            let days = stride(from: max(first, latest - 63), through: min(last, latest), by: 1)
            return days.reduce(0) { $0 + Int64(counts[Self.slot(of: $1)]) }
        }
    }

    /// The sum of the stored days from `first` to `last`.
    private func total(_ first: Int32, _ last: Int32) -> Total {
        var day = max(first, latest - 63)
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
    private static let memory: Int64 = 200

    /// `lastAt` leaves out the checks of cards, which have no amount, and labels.
    var lastUseMicroseconds: Int64 { max(lastAt, Int64(days.latest) * Limits.dayMicroseconds, labelled.last?.at ?? 0) }

    /// Forgets times after `last`, which version 0.1 let in.
    mutating func forget(after last: Int64) {
        guard lastAt > last || labelled.last?.at ?? 0 > last else { return }
        (hour, hourCount, previousHourCount) = (0, 0, 0)
        lastAt = min(lastAt, last)
        firstAt = min(firstAt, last)
        days.end(with: Moment(last).day)
        labelled.removeLast { $0.at > last }
    }

    /// Counts a payment for the pace. `isHigh`: the amount is high for its user.
    mutating func foldAttempt(_ event: PaymentEvent, isHigh: Bool) {
        forget(after: event.endOfTime)
        let moment = Moment(event.occurredAtMicroseconds)
        foldHour(moment.hour, arrival: event.hourOfArrival ?? moment.hour)
        days.add(day: moment.day, isHigh: isHigh)
    }

    /// - Parameter earlier: how many payments it has learned from before.
    mutating func learn(_ event: PaymentEvent, itsAmount: Bool, after earlier: Int64) {
        if itsAmount { foldAmount(event.amountEuros, after: earlier) }
        firstAt = earlier == 0 ? event.occurredAtMicroseconds : min(firstAt, event.occurredAtMicroseconds)
        lastAt = max(lastAt, event.occurredAtMicroseconds)
    }

    private mutating func foldAmount(_ euros: Double, after count: Int64) {
        let log = Mathematics.log2(max(euros, 0.01))
        guard count > 0 else {
            meanLog = log
            deviationLog = 1
            return
        }
        let weight = 1 / Double(min(count + 1, Self.memory))
        let reach = 3 * max(deviationLog, 0.5)
        let distance = min(max(log - meanLog, -reach), reach)
        meanLog += distance * weight
        deviationLog += (distance.magnitude - deviationLog) * weight
    }

    private mutating func foldHour(_ hour: Int32, arrival: Int32) {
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
    mutating func foldLabel(of payment: PaymentEvent, from previous: Verdict?, to verdict: Verdict?, isExplained: Bool)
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
    /// The merchant's features for a payment that is not folded yet.
    func observe(_ moment: Moment, euros: Float, into features: inout FeatureVector) {
        let undecided = isEstablished ? days.sum(of: days.stopped, moment.day, days.latest) : 0
        features[.merchantPayments] = Float(count + undecided)
        features[.merchantAgeDays] = count > 0 ? max(moment.days(since: firstAt), 0) : FeatureVector.unknown
        features[.merchantCount1h] = paymentsWithinHour(moment) + 1
        let windows = days.windows(at: moment)
        features[.merchantCount1d] = windows[0].count + 1
        features[.merchantCount7d] = windows[1].count + 1
        features[.merchantCount30d] = windows[2].count + 1
        features[.merchantHighShare1d] = UserState.share(windows[0].high, windows[0].count)
        features[.merchantHighShare7d] = UserState.share(windows[1].high, windows[1].count)
        if count > 0 {
            let log = Mathematics.log2(max(euros, 0.01))
            features[.merchantAmountZ] = UserState.z(log, mean: meanLog, deviation: max(deviationLog, 0.25))
        }
        observeLabels(moment, into: &features)
    }

    /// The current hour, and a part of the previous one.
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
        features[.merchantFraudShare1d] = UserState.share(windows[0].fraud, windows[0].count)
        features[.merchantFraudShare7d] = UserState.share(windows[1].fraud, windows[1].count)
        features[.merchantFraudShare30d] = UserState.share(windows[3].fraud, windows[3].count)
        features[.merchantFrauds28d] = windows[2].fraud
        features[.merchantLabelAgeDays] = max(moment.days(since: latest.at), 0)
        let run = run
        features[.runLength] = Float(run.length)
        features[.runUnexplained] = Float(run.unexplained)
        features[.daysSinceRunStart] =
            run.length > 0 ? max(moment.days(since: run.startMicroseconds), 0) : FeatureVector.unknown
        features[.daysSinceGenuine] =
            run.genuineMicroseconds.map { max(moment.days(since: $0), 0) } ?? FeatureVector.unknown
    }

    /// Fast for most merchants, because it stops at the latest known genuine payment.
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
