public import Basics
import Events

/// How many alerts a team can work.
public enum AlertLimit: Sendable, Equatable {
    /// Of a thousand payments.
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
/// A payment is chosen if the share of recent payments that ranked at least as high is within the budget. What was chosen
/// too much is made up for within the next payments. Equal payments lead to equal choices on every node.
public struct AlertBudget: Sendable, Equatable {
    /// The circumstances of one payment.
    public struct Turn: Sendable {
        fileprivate let limit: AlertLimit
        fileprivate let time: Int64
        fileprivate let isLate: Bool
        let ranking: AlertRanking

        /// - Parameter time: when it counts as accepted.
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
    /// The one by which `scores` are ranked.
    package var ranking = AlertRanking.probability
    public private(set) var volume = DailyVolume()
    /// Alerts that the payments so far allowed, less those that were made. Old payments have a balance of their own.
    private var balance: Float = 0
    private var oldBalance: Float = 0

    /// How fast the budget catches up: one alert too few makes the next about 1.3 times as likely.
    private static let correction: Float = 0.36
    /// The most alerts that are saved up, or overdrawn.
    private static let largestBalance: Float = 8

    public init() {}

    /// Another model scores from now on.
    /// - Parameter trial: what is known of its scores; nil: nothing.
    public mutating func changeModel(to trial: AlertBudget?) {
        scores = trial?.scores ?? ScoreDistribution()
        ranking = trial?.ranking ?? ranking
    }

    /// Ranks of the other ranking say nothing about the next payments.
    private mutating func adopt(_ new: AlertRanking) {
        guard new != ranking else { return }
        ranking = new
        scores = ScoreDistribution()
    }

    /// - Parameter draw: a random number of the payment's own, 0..<1. One alert in 50 depends on it alone: only so the
    ///   cluster learns what its engine misses.
    package mutating func choose(_ rank: AlertRank, _ suspicion: Suspicion = .doubtful, draw: Float = 1, _ turn: Turn)
        -> (choice: AlertChoice, isSample: Bool)
    {
        adopt(turn.ranking)
        let rate = rate(turn)
        let room = (isOld(turn) ? oldBalance : balance) + rate
        var isAmongHighest: Bool {
            scores.holds(rank, within: rate * Mathematics.exp2(Self.correction * room), own: 0)
        }
        var standsOut: Bool { scores.holds(rank, within: min(rate / 2, 0.01), own: 1) }
        var outcome = AlertChoice.Outcome.approved
        let hasRoom = rate > 0 && room - 1 >= -Self.largestBalance
        let isSample =
            draw < rate / 50 && hasRoom && suspicion != .clear
            && draw * 50 * Float(volume.payments) < Float(volume.total(.chosen))
        switch suspicion {
        case .ordinary: break
        case .faint where turn.ranking == .expectedLoss:
            if hasRoom, isAmongHighest, standsOut || isContested { outcome = .chosen }
        case .faint: if room >= 1, standsOut { outcome = .chosen }
        case .doubtful:
            outcome = hasRoom && (room + 1 >= Self.largestBalance || isAmongHighest) ? .chosen : .heldBack
        case .clear: outcome = .clear
        }

        let choice = AlertChoice(rank: rank, isSample ? .chosen : outcome)
        note(choice, turn, rate: rate)
        return (choice, isSample)
    }

    /// Doubtful payments alone would fill the budget. A faint one then adds no review: it replaces one of less value.
    private var isContested: Bool { volume.total(.heldBack) > volume.total(.chosen) }

    /// Takes in what `choose` has done on the leader.
    public mutating func note(_ choice: AlertChoice, _ turn: Turn) {
        adopt(turn.ranking)
        note(choice, turn, rate: rate(turn))
    }

    private mutating func note(_ choice: AlertChoice, _ turn: Turn, rate: Float) {
        // An attack must not raise the bar for the doubtful payments after it.
        guard choice.outcome != .clear else { return count(.clear, turn) }
        var rest = (isOld(turn) ? oldBalance : balance) + (rate - (choice.isChosen ? 1 : 0))
        rest = min(max(rest, -Self.largestBalance), Self.largestBalance)
        if isOld(turn) { oldBalance = rest } else { balance = rest }
        scores.add(choice.rank)
        count(choice.isChosen ? .chosen : choice.outcome == .heldBack ? .heldBack : .approved, turn)
    }

    /// Takes a payment in that did not compete: a rule decided it, or it was blocked.
    public mutating func note(_ decision: Decision, _ turn: Turn) {
        count(decision == .block ? .blocked : decision == .review ? .ruled : .approved, turn)
    }

    private mutating func count(_ outcome: DailyVolume.Outcome, _ turn: Turn) {
        if !isOld(turn) { volume.add(at: turn.time, outcome) }
    }

    /// It occurred more than a day before it came, or is imported after much newer ones.
    private func isOld(_ turn: Turn) -> Bool { turn.isLate || !volume.has(turn.time) }

    /// Alerts for each payment.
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

    /// - Parameter ownTimes: one for each event of an import. They replace `time`.
    public init(
        _ limit: AlertLimit, at time: Int64, ownTimes: [Int64] = [],
        ranking: AlertRanking = .standard
    ) {
        self.limit = limit
        self.time = time
        self.ownTimes = ownTimes
        self.ranking = ranking
    }

    /// Nil for an event that no model scores: it has no part in the budget.
    public func turn(of event: borrowing PaymentEvent, at position: Int) -> AlertBudget.Turn? {
        guard event.kind.isScored else { return nil }
        return AlertBudget.Turn(
            limit, at: ownTimes.isEmpty ? time : ownTimes[position], occurredAt: event.occurredAtMicroseconds,
            ranking: ranking)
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
        (balance, scores, volume) = try (Self.readBalance(&reader), reader.next(), reader.next())
    }

    /// The state has these apart from the rest.
    public func encodeAdditions(into writer: inout ByteWriter) {
        writer.write(oldBalance)
        volume.encodeCounts(areLater: true, into: &writer)
    }

    public mutating func decodeAdditions(from reader: inout ByteReader) throws(MalformedBytes) {
        oldBalance = try Self.readBalance(&reader)
        try volume.decodeCounts(areLater: true, from: &reader)
    }

    private static func readBalance(_ reader: inout ByteReader) throws(MalformedBytes) -> Float {
        let balance = try reader.readFloat()
        guard abs(balance) <= largestBalance else {
            throw MalformedBytes(offset: reader.offset, reason: "a balance of \(balance) alerts")
        }
        return balance
    }
}
