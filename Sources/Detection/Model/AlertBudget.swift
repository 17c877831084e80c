public import Basics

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

/// Chooses the payments for review: those with the highest scores, and not more than a team can work.
///
/// A payment is chosen if the share of recent payments that scored at least as high is within the budget. So it does not
/// matter how well a model's probabilities fit the cluster. What was chosen too much or too little is made up for within
/// the next payments. Equal payments lead to equal choices on every node.
public struct AlertBudget: Sendable, Equatable {
    private var scores = ScoreDistribution()
    public private(set) var volume = DailyVolume()
    /// Alerts that the payments so far allowed, less those that were made.
    private var balance: Float = 0

    /// How fast the budget catches up: one alert too few makes the next about 1.3 times as likely.
    private static let correction: Float = 0.36
    /// With so many alerts too few or too many, payments score otherwise than before. What was known is then forgotten.
    private static let largestBalance: Float = 8

    public init() {}

    /// Another model scores from now on.
    /// - Parameter trial: what is known of its scores; nil: nothing.
    public mutating func changeModel(to trial: AlertBudget?) { scores = trial?.scores ?? ScoreDistribution() }

    /// Whether a payment of this rank is to be reviewed. `note` must follow.
    /// - Parameter rate: alerts for each payment.
    fileprivate func chooses(_ rank: AlertRank, rate: Float) -> Bool {
        rate > 0 && scores.holds(rank, within: rate * Mathematics.exp2(Self.correction * (balance + rate)))
    }

    /// Takes a payment in that competed for the budget.
    public mutating func note(_ choice: AlertChoice, at time: Int64, within limit: AlertLimit) {
        note(choice, at: time, rate: rate(limit, at: time))
    }

    fileprivate mutating func note(_ choice: AlertChoice, at time: Int64, rate: Float) {
        balance += rate - (choice.isChosen ? 1 : 0)
        if abs(balance) > Self.largestBalance {
            scores = ScoreDistribution()
            // What was missed is not made up for with payments that are hardly suspicious.
            balance = max(min(balance, 0), -Self.largestBalance)
        }
        scores.add(choice.rank)
        volume.add(at: time, choice.isChosen ? .chosen : .approved)
    }

    /// Takes a payment in that did not compete: a rule decided it, or it was blocked.
    public mutating func note(_ decision: Decision, at time: Int64) {
        switch decision {
        case .approve, .challenge: volume.add(at: time, .approved)
        case .review: volume.add(at: time, .ruled)
        case .block: volume.add(at: time, .blocked)
        }
    }

    /// Alerts for each payment.
    fileprivate func rate(_ limit: AlertLimit, at time: Int64) -> Float {
        switch limit {
        case .perThousand(let alerts): alerts / 1_000
        // The volume of payments that are imported after live ones is not known.
        case .perDay(let alerts): volume.has(time) ? volume.rate(perDay: alerts, at: time) : rate(.standard, at: time)
        }
    }
}

/// A budget at work on the payments of one log entry.
public struct AlertSelection: Sendable {
    public private(set) var budget: AlertBudget
    private let limit: AlertLimit
    private let entryTime: Int64
    private var ownTimes: ArraySlice<Int64>

    /// - Parameter ownTimes: one for each payment of an import. They replace `time`.
    public init(_ budget: AlertBudget, within limit: AlertLimit, at time: Int64, ownTimes: [Int64] = []) {
        self.budget = budget
        self.limit = limit
        entryTime = time
        self.ownTimes = ownTimes[...]
    }

    /// - Parameter draw: a random number of the payment's own, 0..<1. One alert in 50 depends on it alone: only so the
    ///   cluster learns what its engine misses.
    package mutating func choose(_ rank: AlertRank, draw: Float = 1) -> (choice: AlertChoice, isSample: Bool) {
        let time = ownTimes.popFirst() ?? entryTime
        let rate = budget.rate(limit, at: time)
        let isSample = draw < rate / 50
        let choice = AlertChoice(rank: rank, isChosen: isSample || budget.chooses(rank, rate: rate))
        budget.note(choice, at: time, rate: rate)
        return (choice, isSample)
    }

    /// An event that is no payment has no part in the budget.
    mutating func skip() { _ = ownTimes.popFirst() }

    mutating func note(_ decision: Decision) { budget.note(decision, at: ownTimes.popFirst() ?? entryTime) }
}

/// A payment that competed for the budget.
public struct AlertChoice: Sendable, Equatable {
    public let rank: AlertRank
    public let isChosen: Bool

    public init(rank: AlertRank, isChosen: Bool) {
        self.rank = rank
        self.isChosen = isChosen
    }
}

/// A payment's place among others by its score: the higher, the more suspicious.
public struct AlertRank: Sendable, Equatable {
    /// 256 for each bin of `ScoreDistribution`.
    public let rawValue: UInt16

    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// By a model's probability: eight bins for each unit of the log odds.
    public init(probability: Float) {
        let odds = Double(max(probability, 1e-9)) / Double(max(1 - probability, 1e-7))
        self.init(bin: (Float(Mathematics.log2(odds)) * 0.693_147_2 + 16) * 8)
    }

    /// By the rules' points, 0...1. Many payments have equal ones; `draw`, 0..<1, decides among them.
    public init(points: Float, draw: Float) {
        self.init(bin: (min(max(points, 0), 1) * 40).rounded(.down) + draw)
    }

    private init(bin: Float) { rawValue = UInt16(min(max(bin * 256, 0), 65_535)) }

    var bin: Int { Int(rawValue >> 8) }
    /// Within the bin, 0..<1.
    var fraction: Float { Float(rawValue & 255) / 256 }
}

/// How the latest payments scored. Older ones count less.
struct ScoreDistribution: Sendable, Equatable {
    static let size = 256

    private var counts = RecentCounts(bins: size, capacity: 1 << 14)

    /// Whether at most `share` of the payments score as high.
    func holds(_ rank: AlertRank, within share: Float) -> Bool {
        let most = share * Float(counts.total + 1)
        var above: Float = 0.5
        // Most payments are far from the top, and known to be so after a few steps.
        var bin = Self.size - 1
        while bin > rank.bin, above <= most {
            above += Float(counts[bin])
            bin -= 1
        }
        return above + Float(counts[rank.bin]) * (1 - rank.fraction) <= most
    }

    mutating func add(_ rank: AlertRank) { counts.add(rank.bin) }
}

/// What became of the payments of the latest 24 hours, by hour.
public struct DailyVolume: Sendable, Equatable {
    public enum Outcome: Int, CaseIterable, Sendable {
        case approved
        /// For review, by the budget.
        case chosen
        /// For review, by a rule that decides by itself.
        case ruled
        case blocked
    }

    private static let hours = 24
    private static let hourMicroseconds: Int64 = 3_600_000_000

    /// For each hour a number for each outcome.
    private var counts = [UInt32](repeating: 0, count: hours * Outcome.allCases.count)
    /// Hours since 1970: of the first payment, and of the latest.
    private var first: Int64 = 0
    private var latest: Int64 = 0

    /// False for a time before these 24 hours.
    func has(_ time: Int64) -> Bool { time / Self.hourMicroseconds > latest - Int64(Self.hours) }

    mutating func add(at time: Int64, _ outcome: Outcome) {
        // Payments that are imported late must not use up today's alerts.
        guard has(time) else { return }
        let hour = time / Self.hourMicroseconds
        if hour > latest {
            if latest == 0 { first = hour }
            for fresh in max(latest + 1, hour - Int64(Self.hours) + 1)...hour {
                for outcome in Outcome.allCases { counts[Self.place(fresh, outcome)] = 0 }
            }
            latest = hour
        }
        counts[Self.place(latest, outcome)] += 1
    }

    private static func place(_ hour: Int64, _ outcome: Outcome) -> Int {
        Int(hour) % hours * Outcome.allCases.count + outcome.rawValue
    }

    public var payments: Int { counts.reduce(0) { $0 + Int($1) } }

    public func total(_ outcome: Outcome) -> Int {
        stride(from: outcome.rawValue, to: counts.count, by: Outcome.allCases.count).reduce(0) { $0 + Int(counts[$1]) }
    }

    /// Alerts for each payment, so that a day has `perDay` of them. When the volume jumps, the alerts stay within 1.15
    /// times that.
    func rate(perDay: Float, at time: Int64) -> Float {
        guard latest > 0, perDay > 0 else { return 0 }
        // The present hour is not over.
        let part = Float(time % Self.hourMicroseconds) / Float(Self.hourMicroseconds)
        let covered = max(Float(min(latest - first, Int64(Self.hours) - 1)) + part, 1)
        let expected = Float(payments) * Float(Self.hours) / covered
        let left = 1.15 - Float(total(.chosen)) / perDay
        return min(perDay / max(expected, 1), 1) * min(max(left / 0.15, 0), 1)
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
        balance = try reader.readFloat()
        guard abs(balance) <= Self.largestBalance else {
            throw MalformedBytes(offset: reader.offset, reason: "a balance of \(balance) alerts")
        }
        scores = try ScoreDistribution(from: &reader)
        volume = try DailyVolume(from: &reader)
    }
}

extension ScoreDistribution: ByteCodable {
    static var minimumByteCount: Int { 4 * size }

    func encode(into writer: inout ByteWriter) { counts.encode(into: &writer) }

    init(from reader: inout ByteReader) throws(MalformedBytes) { try counts.decode(from: &reader) }
}

extension DailyVolume: ByteCodable {
    public static var minimumByteCount: Int { 16 + 4 * hours * Outcome.allCases.count }

    public func encode(into writer: inout ByteWriter) {
        writer.write(first)
        writer.write(latest)
        for count in counts { writer.write(count) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        first = try reader.read()
        latest = try reader.read()
        for position in counts.indices { counts[position] = try reader.read() }
        // Far enough from the ends that no sum overflows.
        guard 0 <= first, first <= latest, latest < 1 << 40, counts.allSatisfy({ $0 < 1 << 31 }) else {
            throw MalformedBytes(offset: reader.offset, reason: "an impossible volume of payments")
        }
    }
}

extension AlertChoice: ByteCodable {
    public static var minimumByteCount: Int { 3 }

    public func encode(into writer: inout ByteWriter) {
        writer.write(rank.rawValue)
        isChosen.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        rank = AlertRank(rawValue: try reader.read())
        isChosen = try Bool(from: &reader)
    }
}
