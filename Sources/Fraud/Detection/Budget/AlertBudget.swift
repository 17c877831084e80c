public import Basics
import Events

/// How many alerts a team can work.
public enum AlertLimit: Sendable, Equatable {
    /// So many alerts for each thousand payments.
    case perThousand(Float)
    case perDay(Float)

    public static let standard = AlertLimit.perThousand(5)
    public static let perThousandRange: ClosedRange<Float> = 0...1_000
    public static let perDayRange: ClosedRange<Float> = 0...1_000_000

    public var isValid: Bool {
        switch self {
        case .perThousand(let alerts): Self.perThousandRange ~= alerts
        case .perDay(let alerts): Self.perDayRange ~= alerts
        }
    }
}

/// Chooses doubtful payments for review: those with the highest ranks, and not more than a team can work.
///
/// A payment must be decided at once, before the day's other payments are known. So the budget keeps the distribution
/// of recent ranks, and chooses a payment if the share of those that were at least as high is within the allowed rate.
/// A balance corrects the errors of that estimate: each competing payment adds the rate to it, and each chosen one
/// subtracts 1. A positive balance widens the share that is chosen, and a negative one narrows it.
///
/// The standard limit is one that nobody chose, and gives a shop with thirty orders a day one review a week. So it has a
/// floor, below which every doubtful payment is reviewed.
///
/// The budget is replicated state. The leader decides with `choose`, and recording its choices in the same order leads
/// to an equal budget on every node.
public struct AlertBudget: Sendable, Equatable {
    /// The terms on which one payment competes.
    public struct Turn: Sendable {
        fileprivate let limit: AlertLimit
        fileprivate let time: Int64
        /// The payment occurred more than a day before it was accepted.
        fileprivate let isLate: Bool
        let ranking: AlertRanking
        /// Whether the floor applies, and a likely large loss is reviewed whatever the budget.
        var hasFloor = false

        /// - Parameter time: when the payment counts as accepted, in microseconds since 1970.
        public init(
            _ limit: AlertLimit, at time: Int64, occurredAt: Int64? = nil,
            ranking: AlertRanking = .standard
        ) {
            self.limit = limit
            self.time = time
            self.ranking = ranking
            isLate = time - (occurredAt ?? time) > Limits.dayMicroseconds
        }
    }

    private var scores = ScoreDistribution()
    /// The ranking that all ranks in `scores` come from.
    package var ranking = AlertRanking.probability
    public private(set) var volume = DailyVolume()
    /// The alerts that the payments so far allowed, less those that were made. It stays within ±`largestBalance`.
    private var balance: Float = 0
    /// The same for old payments (see `isOld`), so that they don't use up today's alerts.
    private var oldBalance: Float = 0

    /// With a floor, at least so many doubtful payments are chosen within 24 hours.
    private static let dailyFloor = 5
    /// How fast the budget catches up: one alert too few makes the next about 1.3 times as likely.
    private static let correction: Float = 0.36
    /// The most alerts that are saved up, or overdrawn.
    private static let largestBalance: Float = 8
    /// One in so many alerts is a random sample. Only samples show the cluster what its engine misses.
    private static let alertsPerSample: Float = 50
    /// A payment is an outlier if at most this share of the payments ranks as high, and at most half the allowed rate.
    private static let largestOutlierShare: Float = 0.01

    public init() {}

    /// Replaces the distribution of ranks, because another model scores from now on.
    /// - Parameter trial: the budget that has seen the new model's scores, or nil if there is none.
    public mutating func changeModel(to trial: AlertBudget?) {
        scores = trial?.scores ?? ScoreDistribution()
        ranking = trial?.ranking ?? ranking
    }

    /// Forgets the distribution when the ranking changes, because ranks of two rankings can't be compared.
    private mutating func adopt(_ new: AlertRanking) {
        guard new != ranking else { return }
        ranking = new
        scores = ScoreDistribution()
    }

    /// Decides whether a competing payment is reviewed, and records that choice.
    ///
    /// - Parameter draw: the payment's random number, 0..<1. It decides whether the payment is a sample.
    package mutating func choose(_ rank: AlertRank, _ suspicion: Suspicion = .doubtful, draw: Float = 1, _ turn: Turn)
        -> (choice: AlertChoice, isSample: Bool)
    {
        adopt(turn.ranking)
        let rate = rate(turn)
        // The balance if this payment is not chosen.
        let room = (isOld(turn) ? oldBalance : balance) + rate
        var isAmongHighest: Bool {
            scores.isAtTop(rank, share: rate * Mathematics.exp2(Self.correction * room), ownWeight: 0)
        }
        var isOutlier: Bool { scores.isAtTop(rank, share: min(rate / 2, Self.largestOutlierShare), ownWeight: 1) }
        var outcome = AlertChoice.Outcome.approved
        let hasRoom = rate > 0 && room - 1 >= -Self.largestBalance
        // Samples follow the alerts that are really chosen, so a budget that is not used draws few.
        let isSample =
            draw < rate / Self.alertsPerSample && hasRoom && suspicion != .clear
            && draw * Self.alertsPerSample * Float(volume.payments) < Float(volume.total(.chosen))
        switch suspicion {
        case .ordinary: break
        case .faint where turn.ranking == .expectedLoss:
            if hasRoom, isAmongHighest, isOutlier || isContested { outcome = .chosen }
        case .faint:
            if room >= 1, isOutlier { outcome = .chosen }
        case .doubtful:
            // A balance that is nearly full can't be saved up further, so any doubtful payment is chosen.
            let fits = hasRoom && (room + 1 >= Self.largestBalance || isAmongHighest)
            outcome = fits || isBelowFloor(turn) ? .chosen : .heldBack
        case .clear: outcome = .clear
        }

        let choice = AlertChoice(rank: rank, isSample ? .chosen : outcome)
        record(choice, turn, rate: rate)
        return (choice, isSample)
    }

    func isBelowFloor(_ turn: Turn) -> Bool {
        turn.hasFloor && !isOld(turn) && volume.ending(at: turn.time).total(.chosen) < Self.dailyFloor
    }

    /// Whether doubtful payments alone fill the budget. A faint one then adds no review: it replaces one of less value.
    private var isContested: Bool { volume.total(.heldBack) > volume.total(.chosen) }

    /// Records a choice that `choose` has made on the leader.
    public mutating func record(_ choice: AlertChoice, _ turn: Turn) {
        adopt(turn.ranking)
        record(choice, turn, rate: rate(turn))
    }

    private mutating func record(_ choice: AlertChoice, _ turn: Turn, rate: Float) {
        // An attack must not raise the bar for the doubtful payments after it.
        guard choice.outcome != .clear else {
            count(.clear, turn)
            return
        }
        var newBalance = (isOld(turn) ? oldBalance : balance) + (rate - (choice.isChosen ? 1 : 0))
        newBalance = min(max(newBalance, -Self.largestBalance), Self.largestBalance)
        if isOld(turn) {
            oldBalance = newBalance
        } else {
            balance = newBalance
        }
        scores.add(choice.rank)
        switch choice.outcome {
        case .chosen, .clear: count(.chosen, turn)
        case .heldBack: count(.heldBack, turn)
        case .approved: count(.approved, turn)
        }
    }

    /// Records a payment that did not compete, for example because a rule decided it or it was blocked.
    public mutating func record(_ decision: Decision, _ turn: Turn) {
        switch decision {
        case .block: count(.blocked, turn)
        case .review: count(.ruled, turn)
        case .approve, .challenge: count(.approved, turn)
        }
    }

    private mutating func count(_ outcome: DailyVolume.Outcome, _ turn: Turn) {
        if !isOld(turn) { volume.add(at: turn.time, outcome) }
    }

    /// Whether the payment occurred more than a day before it came, or is imported after much newer ones.
    private func isOld(_ turn: Turn) -> Bool { turn.isLate || !volume.covers(turn.time) }

    /// The number of alerts that each payment allows.
    private func rate(_ turn: Turn) -> Float {
        switch turn.limit {
        case .perThousand(let alerts): alerts / 1_000
        // The volume of an old day is not known.
        case .perDay where isOld(turn): rate(Turn(.standard, at: turn.time))
        case .perDay(let alerts): volume.rate(perDay: alerts, at: turn.time)
        }
    }
}

/// The terms of a budget for the payments of one log entry.
public struct AlertTerms: Sendable {
    private let limit: AlertLimit
    private let time: Int64
    private let ownTimes: [Int64]
    private let ranking: AlertRanking
    private let hasFloor: Bool

    /// - Parameters:
    ///   - ownTimes: a time for each event of an import, which replaces `time`.
    ///   - version: the cluster's at that time, so that a backtest chooses as the cluster did.
    public init(
        _ limit: AlertLimit, at time: Int64, ownTimes: [Int64] = [],
        ranking: AlertRanking = .standard, version: ClusterVersion = .latest
    ) {
        hasFloor = limit == .standard && version >= .v0_6
        self.limit = limit
        self.time = time
        self.ownTimes = ownTimes
        self.ranking = ranking
    }

    /// Nil for an event that no model scores: it has no part in the budget.
    public func turn(of event: borrowing PaymentEvent, at position: Int) -> AlertBudget.Turn? {
        guard event.kind.isScored else { return nil }
        var turn = AlertBudget.Turn(
            limit, at: ownTimes.isEmpty ? time : ownTimes[position], occurredAt: event.occurredAtMicroseconds,
            ranking: ranking)
        turn.hasFloor = hasFloor
        return turn
    }
}

// MARK: - Bytes

extension AlertLimit: ByteCodable {
    public static var minimumByteCount: Int { 5 }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .perThousand(let alerts):
            writer.write(UInt8(0))
            writer.write(alerts)
        case .perDay(let alerts):
            writer.write(UInt8(1))
            writer.write(alerts)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let start = reader.offset
        let kind = try reader.read(UInt8.self)
        let alerts = try reader.readFloat()
        self = kind == 0 ? .perThousand(alerts) : .perDay(alerts)
        guard kind < 2, isValid else { throw MalformedBytes(offset: start, reason: "no limit of alerts") }
    }
}

extension AlertBudget: ByteCodable {
    public static var minimumByteCount: Int { 4 + ScoreDistribution.minimumByteCount + DailyVolume.minimumByteCount }

    public func encode(into writer: inout ByteWriter) {
        writer.write(balance)
        scores.encode(into: &writer)
        volume.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        balance = try Self.readBalance(&reader)
        scores = try reader.next()
        volume = try reader.next()
    }

    /// Writes the fields that `encode` leaves out. The state stores them in a part of their own.
    public func encodeAdditions(into writer: inout ByteWriter) {
        writer.write(oldBalance)
        volume.encodeCounts(ofAdditions: true, into: &writer)
    }

    public mutating func decodeAdditions(from reader: inout ByteReader) throws(MalformedBytes) {
        oldBalance = try Self.readBalance(&reader)
        try volume.decodeCounts(ofAdditions: true, from: &reader)
    }

    private static func readBalance(_ reader: inout ByteReader) throws(MalformedBytes) -> Float {
        let balance = try reader.readFloat()
        guard abs(balance) <= largestBalance else {
            throw MalformedBytes(offset: reader.offset, reason: "a balance of \(balance) alerts")
        }
        return balance
    }
}
