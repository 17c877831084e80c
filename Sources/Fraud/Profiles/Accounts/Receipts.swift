import Basics
import Events

/// The money that an account has received, by week. The sums are whole numbers, so a receipt can be taken out exactly.
struct Receipts: Sendable, Equatable {
    struct Week: Sendable, Equatable {
        /// Since 1970.
        let number: UInt32
        /// These two count every attempt. A fraud that was stopped also shows whom the account serves.
        var count: UInt32 = 0
        var frauds: UInt32 = 0
        /// What went through and is no known fraud.
        var euros: UInt32 = 0
        /// The frauds that were known when an analyst cleared the account.
        var clearedFrauds: UInt32 = 0
    }

    struct Total {
        var count: Float = 0
        /// Without the cleared ones.
        var frauds: Float = 0
        var recentEuros: Float = 0

        var fraudShare: Float { min(frauds / max(count, 1), 1) }
    }

    /// Longer than nearly every chargeback takes.
    private static let keptWeeks = 26
    /// With the present one. They always hold a monthly salary.
    private static let recentWeeks = 6

    /// Oldest first.
    private(set) var weeks: [Week] = []

    private var lastAt: Int64 = 0

    private static func week(of time: Int64) -> Int { Int(time / (7 * Limits.dayMicroseconds)) }

    func total(at time: Int64) -> Total {
        var total = Total()
        for week in weeks {
            let age = Self.week(of: time) - Int(week.number)
            guard 0..<Self.keptWeeks ~= age else { continue }
            total.count += Float(week.count)
            total.frauds += Float(week.frauds - week.clearedFrauds)
            if age < Self.recentWeeks { total.recentEuros += Float(week.euros) }
        }
        return total
    }

    /// The euros of the last two weeks, for three days after the latest receipt.
    func freshEuros(at time: Int64) -> Float {
        guard 0..<3 * Limits.dayMicroseconds ~= time - lastAt else { return 0 }
        return weeks.filter { Self.week(of: time) - Int($0.number) < 2 }.reduce(0) { $0 + Float($1.euros) }
    }

    mutating func tally(_ facts: PaymentFacts, by change: Int) {
        func add(_ amount: Int, to sum: inout UInt32) { sum = UInt32(clamping: Int(sum) + change * amount) }
        let number = UInt32(Self.week(of: facts.event.occurredAtMicroseconds))
        let index = weeks.firstIndex { $0.number >= number } ?? weeks.count
        if index == weeks.count || weeks[index].number != number { weeks.insert(Week(number: number), at: index) }
        lastAt = max(lastAt, facts.event.occurredAtMicroseconds)
        add(1, to: &weeks[index].count)
        if facts.verdict == .fraud {
            add(1, to: &weeks[index].frauds)
            weeks[index].clearedFrauds = min(weeks[index].clearedFrauds, weeks[index].frauds)
        } else if facts.course == .wentThrough {
            add(Int(min(facts.event.amountEuros, 1e9).rounded()), to: &weeks[index].euros)
        }
        if weeks.count > Self.keptWeeks { weeks.removeFirst() }
    }

    var allFrauds: Int { weeks.reduce(0) { $0 + Int($1.frauds) } }

    mutating func setCleared(_ isCleared: Bool) {
        for index in weeks.indices { weeks[index].clearedFrauds = isCleared ? weeks[index].frauds : 0 }
    }
}

extension Receipts {
    func encode(into writer: inout ByteWriter) {
        writer.write(lastAt)
        writer.write(UInt8(weeks.count))
        for week in weeks {
            for number in [week.number, week.count, week.frauds, week.euros, week.clearedFrauds] {
                writer.write(number)
            }
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        lastAt = try reader.readTime()
        for _ in 0..<(try reader.readCount(atMost: Self.keptWeeks)) {
            var week = try Week(
                number: reader.read(), count: reader.read(), frauds: reader.read(), euros: reader.read())
            week.clearedFrauds = min(try reader.read(), week.frauds)
            weeks.append(week)
        }
    }
}
