package import Basics

/// The frauds that a model predicted beside those that were reported, by the week in which the payments occurred.
///
/// Only payments that went through count, because the others get no chargeback. Chargebacks take 20 to 120 days, and
/// some never come. So more reports than predicted are evidence at once, but fewer only for weeks that are older than
/// that, and only if they are far fewer.
package struct FraudForecast: Sendable, Equatable {
    package enum Finding: Sendable {
        case tooFew, asPredicted, moreReported, fewerReported
    }

    package struct Week: Sendable, Equatable {
        /// The week's Monday, in days since 1970.
        package let firstDay: Int32
        package fileprivate(set) var payments: Int64 = 0
        package fileprivate(set) var reported: Int64 = 0
        /// The sum of the probabilities in fixed point, so that subtracting a payment undoes adding it exactly.
        fileprivate var units: Int64 = 0

        /// The sum of the probabilities.
        package var predicted: Double { Double(units) / FraudForecast.unitsPerFraud }

        /// The share of its chargebacks that should have come, if their delays are spread evenly.
        package func shareDue(at time: Int64) -> Double {
            let middle = Double(firstDay) + FraudForecast.daysToMidweek
            let age = Double(time / ModelWatch.dayMicroseconds) - middle
            return min(max((age - FraudForecast.shortestDelayDays) / FraudForecast.delaySpreadDays, 0), 1)
        }
    }

    private static let weeksKept = 30
    private static let unitsPerFraud = 0x1p24
    /// Fewer frauds than this confirm no prediction, and show no excess.
    private static let leastFrauds = 10.0
    /// Chargebacks come from 20 days after the payment, over the following 100 days.
    private static let shortestDelayDays = 20.0
    private static let delaySpreadDays = 100.0
    /// The age of a week is that of its Thursday.
    private static let daysToMidweek = 3.0
    private static let daysPerWeek: Int64 = 7
    /// Day 0, 1970-01-01, was a Thursday.
    private static let epochDaysAfterMonday: Int64 = 3
    /// The reports may exceed the prediction by the first factor, and fall short of it by the second.
    private static let toleratedExcess = 2.0
    private static let toleratedShortfall = 3.0
    /// A finding needs so many standard deviations beyond that. The deviation of a count is its square root.
    private static let requiredDeviations = 3.0

    /// The newest weeks that have payments, oldest first.
    package private(set) var weeks: [Week] = []
    /// Payments that occurred earlier don't count.
    let startMicroseconds: Int64

    package init(startMicroseconds: Int64 = 0) { self.startMicroseconds = startMicroseconds }

    /// - Parameter count: 1, or -1 for a payment that turns out not to have gone through.
    package mutating func addPayment(_ probability: Float, occurredAt time: Int64, count: Int64 = 1) {
        guard let index = indexOfWeek(at: time) else { return }
        weeks[index].payments &+= count
        weeks[index].units &+= count * Int64((Double(probability) * Self.unitsPerFraud).rounded())
    }

    /// - Parameter count: 1, or -1 for a fraud that counts no more.
    package mutating func addFraud(occurredAt time: Int64, count: Int64 = 1) {
        if let index = indexOfWeek(at: time) { weeks[index].reported &+= count }
    }

    /// Adds the week if it is new. Nil if it is too old.
    private mutating func indexOfWeek(at time: Int64) -> Int? {
        guard time >= startMicroseconds else { return nil }
        let daysSinceFirstMonday = time / ModelWatch.dayMicroseconds + Self.epochDaysAfterMonday
        let monday = Int32(daysSinceFirstMonday / Self.daysPerWeek * Self.daysPerWeek - Self.epochDaysAfterMonday)
        let before = weeks.lastIndex { $0.firstDay <= monday }
        if let before, weeks[before].firstDay == monday { return before }
        let index = before.map { $0 + 1 } ?? 0
        weeks.insert(Week(firstDay: monday), at: index)
        guard weeks.count > Self.weeksKept else { return index }
        weeks.removeFirst()
        // Removing the oldest week has moved the new one down by one, unless it was the oldest itself.
        return before
    }

    /// The predicted frauds whose chargebacks should have come.
    package func due(at time: Int64) -> Double { weeks.reduce(0) { $0 + $1.predicted * $1.shareDue(at: time) } }

    package func finding(at time: Int64) -> Finding {
        // Test each run of weeks up to the newest, so that good months don't hide a new kind of fraud.
        for start in weeks.indices {
            let (predicted, reported) = Self.sums(weeks[start...])
            let tolerated = Self.toleratedExcess * predicted
            if reported >= Self.leastFrauds, reported > tolerated + Self.requiredDeviations * tolerated.squareRoot() {
                return .moreReported
            }
        }
        let settled = Self.sums(weeks.filter { $0.shareDue(at: time) == 1 })
        let least = settled.predicted / Self.toleratedShortfall
        if settled.reported < least - Self.requiredDeviations * least.squareRoot() { return .fewerReported }
        let due = due(at: time)
        let isConfirmed = due >= Self.leastFrauds && Self.sums(weeks).reported >= due / Self.toleratedShortfall
        return isConfirmed ? .asPredicted : .tooFew
    }

    private static func sums(_ weeks: some Collection<Week>) -> (predicted: Double, reported: Double) {
        (weeks.reduce(0) { $0 + $1.predicted }, weeks.reduce(0) { $0 + Double($1.reported) })
    }
}

extension FraudForecast: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(startMicroseconds, weeks) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        startMicroseconds = try reader.read()
        weeks = try reader.readArray(atMost: Self.weeksKept)
    }
}

extension FraudForecast.Week: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(firstDay, payments, reported, units) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        firstDay = try reader.read()
        payments = try reader.read()
        reported = try reader.read()
        units = try reader.read()
    }
}
