import Basics
import Events
import RecordStore

/// A merchant's first-time customers.
///
/// A card test through proxies has nothing in common but its merchant. There it shows as a surge of newcomers of whom
/// most are declined. A sale has the surge without the declines. In an outage returning customers are declined too, and
/// people try the same card again. Small and other amounts are counted apart, so that honest newcomers don't suffer
/// from a test with small ones.
///
/// Few declines prove nothing, because a business may not report them. So a crowd with small amounts, which is what a
/// test looks like, shows that it is honest by its authorised payments.
///
/// All counts are whole numbers in fixed periods, so a decline has the same effect whenever it is reported.
struct Newcomers: BitwiseCopyable, Sendable {
    /// An amount of at most this many euros is small.
    private static let smallEuros = 10.0
    /// A crowd that pays less than these euros is a test even if the cards work.
    private static let cheapOffers = 2...smallEuros
    private static let hoursOfWeek: Int32 = 168
    /// The share of declines begins as if this many attempts had gone through.
    private static let presumedSuccesses: Float = 4
    /// A blocked attempt gets no outcome. If it did not count, a wrong block would never end.
    private static let weightOfStopped: Float = 0.05
    /// The same for returning customers, so that a single decline is no outage.
    private static let presumedRegularSuccesses: Float = 2
    /// A merchant is attacked if this share of its newcomers is declined, and they surge by this factor.
    private static let attackDeclineShare: Float = 0.3
    private static let attackSurge: Float = 3
    /// It is an outage, and no attack, if this share of the returning customers is declined.
    private static let outageDeclineShare: Float = 0.45
    /// It is also an outage if the retries with the same card reach this share of the newcomers, and this number.
    private static let outageRetryShare: Float = 0.2
    private static let outageMinimumRetries: Float = 2
    /// A young merchant counts as a day old, so that an attack does not become usual at once.
    private static let minimumKnownHours: Int32 = 24
    /// The indexes of `hours` and `weeks`.
    private static let smallBand = 0
    private static let otherBand = 1

    /// Whether an attempt repeats the order before it.
    enum Repetition {
        case none, withSameCard, withOtherCard
    }

    /// Counts of the latest period, and of the one before.
    private struct Tally: BitwiseCopyable, Sendable {
        enum Count: Int {
            case customers, attempts, declines, stopped, authorised
            /// Further attempts with the same order and card.
            case retries
        }

        var period: Int32 = 0
        var latest = InlineArray<6, UInt32>(repeating: 0)
        var before = InlineArray<6, UInt32>(repeating: 0)

        mutating func add(_ count: Count, in own: Int32) {
            // Period 0 means that nothing was counted.
            guard own > 0 else { return }
            if own > period { self = moved(to: own) }
            if own == period, latest[count.rawValue] < .max { latest[count.rawValue] += 1 }
            if own == period - 1, before[count.rawValue] < .max { before[count.rawValue] += 1 }
        }

        func moved(to own: Int32) -> Tally {
            switch own - period {
            case 0: self
            case 1: Tally(period: own, before: latest)
            case -1: Tally(period: own, latest: before)
            default: Tally(period: own)
            }
        }

        /// The present period, and this part of the one before.
        func sum(_ count: Count, part: Float = 1) -> Float {
            Float(latest[count.rawValue]) + part * Float(before[count.rawValue])
        }
    }

    /// These two have a tally for each band of amounts.
    private var hours = InlineArray<2, Tally>(repeating: Tally())
    private var weeks = InlineArray<2, Tally>(repeating: Tally())
    private var regulars = Tally()
    /// The first hour that was counted.
    private var firstHour = Int32.max

    private static func band(of event: borrowing PaymentEvent) -> Int {
        event.amountEuros <= smallEuros ? smallBand : otherBand
    }

    mutating func addAttempt(_ event: borrowing PaymentEvent, _ visit: Visit, _ repetition: Repetition) {
        let hour = Moment(event.timeUpToArrival).hour
        firstHour = min(firstHour, hour)
        add(.attempts, event, visit)
        if event.outcome == .declined { add(.declines, event, visit) }
        if Self.countsAsAuthorised(event, visit) { addAuthorised(event) }
        if repetition == .withSameCard { hours[Self.band(of: event)].add(.retries, in: hour) }
        guard visit.acquaintance == .first, repetition == .none else { return }
        add(.customers, event, visit)
        weeks[Self.band(of: event)].add(.customers, in: hour / Self.hoursOfWeek)
    }

    mutating func addDecline(_ event: borrowing PaymentEvent, _ visit: Visit) { add(.declines, event, visit) }

    /// Only first payments for cheap offers count, so that most outcomes leave their merchant's profile alone.
    static func countsAsAuthorised(_ event: borrowing PaymentEvent, _ visit: Visit) -> Bool {
        event.outcome == .authorised && cheapOffers.contains(event.amountEuros) && visit.acquaintance == .first
    }

    mutating func addAuthorised(_ event: borrowing PaymentEvent) {
        hours[Self.smallBand].add(.authorised, in: Moment(event.timeUpToArrival).hour)
    }

    /// Call this only while `isAttacked`. Otherwise each payment of a shop would wait for the decision about the one
    /// before.
    mutating func addStopped(_ event: borrowing PaymentEvent, _ visit: Visit) { add(.stopped, event, visit) }

    private mutating func add(_ count: Tally.Count, _ event: borrowing PaymentEvent, _ visit: Visit) {
        let hour = Moment(event.timeUpToArrival).hour
        switch visit.acquaintance {
        case .first: hours[Self.band(of: event)].add(count, in: hour)
        case .returning: regulars.add(count, in: hour)
        case .firstDay, .returningAgain: break
        }
    }

    func isAttacked(at event: borrowing PaymentEvent) -> Bool {
        let state = state(at: event, own: 0)
        return state.declineShare >= Self.attackDeclineShare && state.surge >= Self.attackSurge
    }

    /// The features of a newcomer's payment that is not applied yet.
    func observe(_ event: borrowing PaymentEvent, into features: inout FeatureVector) {
        let state = state(at: event, own: 1)
        features[.merchantNewcomers] = state.customers
        features[.merchantNewcomerSurge] = state.surge
        features[.merchantNewcomerDeclineShare] = state.declineShare
        let moment = Moment(event.timeUpToArrival)
        features[.merchantRegularDeclineShare] = regularDeclineShare(at: moment)
        if Self.cheapOffers.contains(event.amountEuros) {
            features[.merchantNewcomerAuthorisedShare] = authorisedShare(at: moment)
        }
    }

    private func authorisedShare(at moment: Moment) -> Float {
        let hour = hours[Self.smallBand].moved(to: moment.hour)
        let part = 1 - moment.hourFraction
        let authorised = hour.sum(.authorised, part: part)
        return authorised / (authorised + hour.sum(.declines, part: part) + 1)
    }

    private func regularDeclineShare(at moment: Moment) -> Float {
        let hour = regulars.moved(to: moment.hour)
        let part = 1 - moment.hourFraction
        return min(
            hour.sum(.declines, part: part) / (hour.sum(.attempts, part: part) + Self.presumedRegularSuccesses), 1)
    }

    /// - Parameter own: 1 if the event is not counted yet, and otherwise 0.
    private func state(at event: borrowing PaymentEvent, own: Float) -> (
        customers: Float, surge: Float, declineShare: Float
    ) {
        let moment = Moment(event.timeUpToArrival)
        let part = 1 - moment.hourFraction
        let hour = hours[Self.band(of: event)].moved(to: moment.hour)
        let week = weeks[Self.band(of: event)].moved(to: moment.hour / Self.hoursOfWeek)
        let knownHours = max(moment.hour - max(firstHour, (week.period - 1) * Self.hoursOfWeek), Self.minimumKnownHours)
        let usual = max(week.sum(.customers) - hour.sum(.customers), 0) / Float(knownHours)
        let customers = hour.sum(.customers, part: part) + own
        let answered = hour.sum(.attempts, part: part) - (1 - Self.weightOfStopped) * hour.sum(.stopped, part: part)
        let declineShare = min(hour.sum(.declines, part: part) / (max(answered, 0) + Self.presumedSuccesses), 1)
        let isOutage =
            regularDeclineShare(at: moment) >= Self.outageDeclineShare
            || hour.sum(.retries, part: part) >= max(Self.outageRetryShare * customers, Self.outageMinimumRetries)
        return (customers, customers / (1 + usual), isOutage ? 0 : declineShare)
    }
}

/// A merchant of an issuer has few payments, so the counts are varints.
extension Newcomers {
    func encode(into writer: inout ProfileWriter) {
        writer.write(firstHour)
        for tally in [
            hours[Self.smallBand], hours[Self.otherBand], weeks[Self.smallBand], weeks[Self.otherBand], regulars,
        ] {
            writer.writeVarint(UInt64(tally.period))
            guard tally.period > 0 else { continue }
            for index in tally.latest.indices {
                writer.writeVarint(UInt64(tally.latest[index]))
                writer.writeVarint(UInt64(tally.before[index]))
            }
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        func tally() throws(MalformedBytes) -> Tally {
            var tally = Tally(period: Int32(clamping: try reader.readVarint()))
            guard tally.period > 0 else { return tally }
            for index in tally.latest.indices {
                tally.latest[index] = UInt32(clamping: try reader.readVarint())
                tally.before[index] = UInt32(clamping: try reader.readVarint())
            }
            return tally
        }
        firstHour = try reader.read()
        for band in Self.smallBand...Self.otherBand { hours[band] = try tally() }
        for band in Self.smallBand...Self.otherBand { weeks[band] = try tally() }
        regulars = try tally()
    }
}
