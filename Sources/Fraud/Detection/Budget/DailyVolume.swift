public import Basics

/// Counts what became of the payments of the latest 24 hours, so that a limit of alerts per day can become a rate.
///
/// The counts are a ring of 24 hours that ends with `latestHour`. Only the times of payments move it, never a clock.
public struct DailyVolume: Sendable, Equatable {
    public enum Outcome: Int, CaseIterable, Sendable {
        case approved
        /// The budget chose the payment for review.
        case chosen
        /// The payment is reviewed without having competed, for example because a rule decides so.
        case ruled
        case blocked
        /// The payment is so suspicious that it is reviewed beyond the budget.
        case clear
        /// The payment is doubtful, and was approved because the budget had no room.
        case heldBack

        fileprivate static var count: Int { heldBack.rawValue + 1 }
    }

    private static let hours = 24
    private static let hourMicroseconds: Int64 = 3_600_000_000
    /// When the volume jumps, a day's alerts stay within this multiple of the limit.
    private static let ceilingFactor: Float = 1.15
    /// The distance between the limit and that ceiling, over which the rate falls to zero.
    private static let fadeRange: Float = 0.15
    /// Decoded hours and counts must be below these bounds, so that no later sum overflows.
    private static let hourBound: Int64 = 1 << 40
    private static let countBound: UInt32 = 1 << 31

    /// A count for each hour and outcome, at `index(_:_:)`.
    private var counts = [UInt32](repeating: 0, count: hours * Outcome.count)
    /// The hours of the first and of the latest payment, since 1970. Both are 0 until a payment is counted, and
    /// `firstHour <= latestHour` always holds.
    private var firstHour: Int64 = 0
    private var latestHour: Int64 = 0

    /// False for a time before these 24 hours.
    func covers(_ time: Int64) -> Bool { time / Self.hourMicroseconds > latestHour - Int64(Self.hours) }

    mutating func add(at time: Int64, _ outcome: Outcome) {
        // Payments that are imported late must not use up today's alerts.
        guard covers(time) else { return }
        advance(to: time)
        // A payment of an earlier hour counts in the latest one.
        counts[Self.index(latestHour, outcome)] += 1
    }

    private mutating func advance(to time: Int64) {
        let hour = time / Self.hourMicroseconds
        guard hour > latestHour else { return }
        if latestHour == 0 { firstHour = hour }
        for newHour in max(latestHour + 1, hour - Int64(Self.hours) + 1)...hour {
            for outcome in Outcome.allCases { counts[Self.index(newHour, outcome)] = 0 }
        }
        latestHour = hour
    }

    /// The 24 hours that end at this time, if it is later than the latest payment.
    public func ending(at time: Int64) -> DailyVolume {
        var volume = self
        volume.advance(to: time)
        return volume
    }

    private static func index(_ hour: Int64, _ outcome: Outcome) -> Int {
        Int(hour) % hours * Outcome.count + outcome.rawValue
    }

    public var payments: Int { counts.reduce(0) { $0 + Int($1) } }

    public func total(_ outcome: Outcome) -> Int {
        stride(from: outcome.rawValue, to: counts.count, by: Outcome.count).reduce(0) { $0 + Int(counts[$1]) }
    }

    /// The number of alerts that each payment allows, so that a day has `perDay` of them.
    func rate(perDay: Float, at time: Int64) -> Float {
        guard latestHour > 0, perDay > 0 else { return 0 }
        // The present hour is not over.
        let partOfHour = Float(time % Self.hourMicroseconds) / Float(Self.hourMicroseconds)
        let coveredHours = max(Float(min(latestHour - firstHour, Int64(Self.hours) - 1)) + partOfHour, 1)
        let paymentsPerDay = Float(payments) * Float(Self.hours) / coveredHours
        let belowCeiling = Self.ceilingFactor - Float(total(.chosen)) / perDay
        return min(perDay / max(paymentsPerDay, 1), 1) * min(max(belowCeiling / Self.fadeRange, 0), 1)
    }
}

extension DailyVolume: ByteCodable {
    public static var minimumByteCount: Int { 16 + 4 * hours * Outcome.clear.rawValue }

    /// The counts are stored in two parts. `encode` writes the outcomes before `clear`, and
    /// `AlertBudget.encodeAdditions` writes the others.
    private func indexes(ofAdditions: Bool) -> [Int] {
        counts.indices.filter { ($0 % Outcome.count >= Outcome.clear.rawValue) == ofAdditions }
    }

    func encodeCounts(ofAdditions: Bool, into writer: inout ByteWriter) {
        for index in indexes(ofAdditions: ofAdditions) { writer.write(counts[index]) }
    }

    mutating func decodeCounts(ofAdditions: Bool, from reader: inout ByteReader) throws(MalformedBytes) {
        for index in indexes(ofAdditions: ofAdditions) { counts[index] = try reader.read() }
        guard 0 <= firstHour, firstHour <= latestHour, latestHour < Self.hourBound,
            counts.allSatisfy({ $0 < Self.countBound })
        else {
            throw MalformedBytes(offset: reader.offset, reason: "an impossible volume of payments")
        }
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(firstHour)
        writer.write(latestHour)
        encodeCounts(ofAdditions: false, into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        firstHour = try reader.read()
        latestHour = try reader.read()
        try decodeCounts(ofAdditions: false, from: &reader)
    }
}
