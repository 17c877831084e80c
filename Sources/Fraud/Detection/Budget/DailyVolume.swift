public import Basics

/// What became of the payments of the latest 24 hours, by hour.
public struct DailyVolume: Sendable, Equatable {
    public enum Outcome: Int, CaseIterable, Sendable {
        case approved
        /// For review, by the budget.
        case chosen
        /// For review, by a rule that decides by itself.
        case ruled
        case blocked
        /// For review beyond the budget.
        case clear
        /// Doubtful, and approved because the budget had no room.
        case heldBack

        fileprivate static var count: Int { heldBack.rawValue + 1 }
    }

    private static let hours = 24
    private static let hourMicroseconds: Int64 = 3_600_000_000

    /// For each hour a number for each outcome.
    private var counts = [UInt32](repeating: 0, count: hours * Outcome.count)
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
        Int(hour) % hours * Outcome.count + outcome.rawValue
    }

    public var payments: Int { counts.reduce(0) { $0 + Int($1) } }

    public func total(_ outcome: Outcome) -> Int {
        stride(from: outcome.rawValue, to: counts.count, by: Outcome.count).reduce(0) { $0 + Int(counts[$1]) }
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

extension DailyVolume: ByteCodable {
    public static var minimumByteCount: Int { 16 + 4 * hours * Outcome.clear.rawValue }

    /// Those of the outcomes of version 0.2, or of the later ones.
    private func places(areLater: Bool) -> [Int] {
        counts.indices.filter { ($0 % Outcome.count >= Outcome.clear.rawValue) == areLater }
    }

    func encodeCounts(areLater: Bool, into writer: inout ByteWriter) {
        for place in places(areLater: areLater) { writer.write(counts[place]) }
    }

    mutating func decodeCounts(areLater: Bool, from reader: inout ByteReader) throws(MalformedBytes) {
        for place in places(areLater: areLater) { counts[place] = try reader.read() }
        // Far enough from the ends that no sum overflows.
        guard 0 <= first, first <= latest, latest < 1 << 40, counts.allSatisfy({ $0 < 1 << 31 }) else {
            throw MalformedBytes(offset: reader.offset, reason: "an impossible volume of payments")
        }
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(first)
        writer.write(latest)
        encodeCounts(areLater: false, into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        first = try reader.read()
        latest = try reader.read()
        try decodeCounts(areLater: false, from: &reader)
    }
}
