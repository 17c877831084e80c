package import Basics
package import Detection

/// Notices when a model's scores shift, or an input goes missing.
///
/// Nights differ from days, Sundays from Mondays, and a new cluster's scores move while its profiles fill. So payments
/// are counted in periods of whole days, by their own time, and the latest complete period is unusual only if it is
/// unlike each of the earlier ones that it is compared with. These lie further back as the history grows, which shows
/// a slow drift too. An unusual period is never compared with, so an alarm lasts as long as its cause, until after four
/// weeks the history begins again.
package struct ScoreHistory: Sendable, Equatable {
    package enum Finding: Sendable {
        case tooFew, usual, unusual
    }

    private static let periodsKept = 35
    private static let periodsCompared = 14
    /// The periods for comparison lie back by a quarter of the history's age, but at most by three weeks.
    private static let lagDivisor: UInt32 = 4
    private static let longestLagDays: UInt32 = 21
    /// After so many days without a usual period, the history begins again.
    private static let alarmDays: UInt32 = 28
    /// A younger history does not know the business's weekly pattern yet, so only gross changes count.
    private static let youngDays: UInt32 = 14
    /// The stability index of a shift, and of a gross one.
    private static let shiftIndex = 0.25
    private static let grossIndex = 2.0
    /// In a shift the scores also change by this factor, and by more while a new cluster's profiles fill.
    private static let shiftFactor = 1.8
    private static let youngFactor = 8.0
    /// A shift is certain only if its index exceeds so many standard deviations.
    private static let shiftDeviations = 5.0

    /// A payment that is more days behind the newest one is not counted.
    private static let longestDelayDays: Int64 = 7
    /// A period ends with a day if it has so many payments.
    private static let paymentsOfPeriod: UInt64 = 300
    /// A period that has lasted `longPeriodDays` needs only so many.
    private static let paymentsOfLongPeriod: UInt64 = 50
    private static let longPeriodDays: UInt32 = 7
    /// In the first days, a period also ends within a day once it has 1,000 payments and a fifth of all so far.
    private static let shortPeriodsUntilDay: UInt32 = 4
    private static let paymentsOfShortPeriod: UInt64 = 1_000
    private static let shortPeriodDivisor: UInt64 = 5

    /// An input goes missing if its share falls below this part of its lowest earlier share.
    private static let presenceFactor = 0.75
    private static let youngPresenceFactor = 0.5
    /// The fall is certain only if it exceeds so many standard deviations.
    private static let presenceDeviations = 4.0
    /// So many payments without an input show that the business does not send it.
    private static let paymentsForAbsence: UInt64 = 1_000
    /// An input that the business has only lately begun to send is compared with so many of the last periods.
    private static let recentPeriods = 7

    /// The decoder refuses larger numbers, so that no later sum overflows.
    private static let paymentLimit: UInt64 = 1 << 62
    private static let dayLimit: UInt32 = 1 << 30

    /// The complete periods that were not unusual, oldest first and without `latest`.
    private var usual: [ScorePeriod] = []
    /// The latest complete period.
    package private(set) var latest: ScorePeriod?
    /// Whether the scores of the period before `latest` had shifted.
    private var followsShift = false
    /// The period that payments are added to.
    private var open = ScorePeriod(day: 0)
    /// The newest payment's day since 1970, and the number of days with payments before it.
    private var date: Int64 = 0
    private var day: UInt32 = 0
    private var payments: UInt64 = 0

    package init() {}

    // MARK: Counting

    /// - Parameter time: the time of the payment's log entry.
    package mutating func add(
        _ probability: Float, of event: borrowing PaymentEvent, lacking own: MissingInputs, at time: Int64
    ) {
        let ownDate = max(min(event.occurredAtMicroseconds, time), 0) / ModelWatch.dayMicroseconds
        // An import of old payments says nothing about the present.
        guard ownDate >= date - Self.longestDelayDays else { return }
        let isNewDay = ownDate > date && payments > 0
        if isNewDay { day += 1 }
        if isComplete(atNewDay: isNewDay) { closePeriod() }
        date = max(date, ownDate)
        payments += 1
        open.add(probability, of: event, lacking: own)
    }

    /// A small business needs several days for a period. In the first days of a large one, periods are shorter than a day.
    private func isComplete(atNewDay: Bool) -> Bool {
        if atNewDay {
            let isLong = day >= open.day + Self.longPeriodDays
            return open.payments >= (isLong ? Self.paymentsOfLongPeriod : Self.paymentsOfPeriod)
        }
        return day < Self.shortPeriodsUntilDay
            && open.payments >= max(Self.paymentsOfShortPeriod, payments / Self.shortPeriodDivisor)
    }

    private mutating func closePeriod() {
        if let latest {
            let lacksInput = (0..<latest.inputCount).contains { presence(of: $0) == .unusual }
            followsShift = drift(isGrossOnly: isYoung).finding == .unusual
            if !followsShift, !lacksInput {
                usual = usual.suffix(Self.periodsKept - 1) + [latest]
            } else if let last = usual.last, latest.day >= last.day + Self.alarmDays {
                self = ScoreHistory()
                return
            }
        }
        latest = open
        open = ScorePeriod(day: day)
    }

    // MARK: Findings

    private var isYoung: Bool { (usual.last?.day ?? 0) < Self.youngDays }

    /// The periods that `latest` is compared with.
    package var earlier: [ScorePeriod] {
        guard let latest else { return [] }
        let end = latest.day - min(latest.day / Self.lagDivisor, Self.longestLagDays)
        return usual.filter { $0.day <= end }.suffix(Self.periodsCompared)
    }

    /// `index` is the stability index against the most similar earlier period; nil if it would mislead.
    /// A sale shifts the scores for a day, so a shift must be gross, or last for two periods.
    package var drift: (finding: Finding, index: Double?) { drift(isGrossOnly: isYoung || !followsShift) }

    private func drift(isGrossOnly: Bool) -> (finding: Finding, index: Double?) {
        guard let latest, let nearest = earlier.map(latest.stability(against:)).min(by: { $0.index < $1.index }) else {
            return (.tooFew, nil)
        }
        if nearest.index <= Self.shiftIndex { return (.usual, nearest.index) }
        // Where most scores are alike, a step of no consequence gives a high index.
        let factor = isYoung ? Self.youngFactor : Self.shiftFactor
        if earlier.contains(where: { latest.isWithin(factor, of: $0) }) { return (isYoung ? .tooFew : .usual, nil) }
        let isCertain = nearest.index > max(Self.shiftDeviations * nearest.error, isGrossOnly ? Self.grossIndex : 0)
        return isCertain ? (.unusual, nearest.index) : (.tooFew, nil)
    }

    /// Whether clearly fewer payments have this input than before.
    package func presence(of input: Int) -> Finding {
        guard let latest, !usual.isEmpty else { return .tooFew }
        let periods = reference(for: input)
        let now = latest.share(having: input)
        let factor = isYoung ? Self.youngPresenceFactor : Self.presenceFactor
        guard now < factor * Self.lowestShare(having: input, in: periods) else { return .usual }
        let count = Double(periods.reduce(0) { $0 + $1.payments })
        let before = shareBefore(having: input) ?? 0
        let variance = before * (1 - before) * (1 / count + 1 / Double(latest.payments))
        return before - now > Self.presenceDeviations * variance.squareRoot() ? .unusual : .tooFew
    }

    /// Whether no payment had this input, among at least `paymentsForAbsence`.
    package func neverHad(_ input: Int) -> Bool {
        guard let latest else { return false }
        let all = usual + [latest]
        return all.reduce(0) { $0 + $1.payments } >= Self.paymentsForAbsence
            && all.allSatisfy { $0.share(having: input) == 0 }
    }

    /// The share of the payments that had this input in the periods for comparison; nil if there are none.
    package func shareBefore(having input: Int) -> Double? {
        let periods = reference(for: input)
        let count = Double(periods.reduce(0) { $0 + $1.payments })
        return count > 0 ? periods.reduce(0) { $0 + $1.share(having: input) * Double($1.payments) } / count : nil
    }

    /// The periods for comparison: the earlier ones, or the last ones for an input that the business has only lately
    /// begun to send.
    private func reference(for input: Int) -> [ScorePeriod] {
        let earlier = earlier
        let last = Array(usual.suffix(Self.recentPeriods))
        return Self.lowestShare(having: input, in: last) > Self.lowestShare(having: input, in: earlier) ? last : earlier
    }

    private static func lowestShare(having input: Int, in periods: [ScorePeriod]) -> Double {
        periods.lazy.map { $0.share(having: input) }.min() ?? 0
    }
}

extension ScoreHistory: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(usual, latest, followsShift, open, date, day, payments)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        usual = try reader.readArray(atMost: Self.periodsKept)
        latest = try reader.readOptional()
        followsShift = try reader.next()
        open = try reader.next()
        date = try reader.read()
        day = try reader.read()
        payments = try reader.read()
        let days = usual.map(\.day) + [latest?.day ?? 0, open.day, day]
        guard date >= 0, payments < Self.paymentLimit, days.allSatisfy({ $0 < Self.dayLimit }) else {
            throw MalformedBytes(offset: reader.offset, reason: "an impossible history of scores")
        }
    }
}
