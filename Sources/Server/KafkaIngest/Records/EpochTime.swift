import Basics
import Foundation

/// A date or a time that Avro or Kafka Connect writes as a count since 1970.
enum EpochTime: Equatable {
    case date
    case timeOfDay(unitsInSecond: Int64)
    /// Without a zone it is the time on a wall clock, which the mapping's `time_zone` places.
    case timestamp(unitsInSecond: Int64, hasZone: Bool)

    /// The years 1 to 9999. Other times stay numbers, such as the infinity of PostgreSQL.
    private static let writableSeconds: Range<Int64> = -62_135_596_800..<253_402_300_800
    private static let secondsInDay: Int64 = 86_400
    private static let milli: Int64 = 1_000
    private static let micro: Int64 = 1_000_000
    private static let nano: Int64 = 1_000_000_000

    /// - Parameter name: a logical type of Avro, or the name of a schema of Kafka Connect.
    init?(name: String) {
        switch name.trimmingPrefix("io.debezium.time.") {
        case "date", "Date", "org.apache.kafka.connect.data.Date": self = .date
        case "time-millis", "Time", "org.apache.kafka.connect.data.Time": self = .timeOfDay(unitsInSecond: Self.milli)
        case "time-micros", "MicroTime": self = .timeOfDay(unitsInSecond: Self.micro)
        case "NanoTime": self = .timeOfDay(unitsInSecond: Self.nano)
        case "timestamp-millis", "org.apache.kafka.connect.data.Timestamp":
            self = .timestamp(unitsInSecond: Self.milli, hasZone: true)
        case "timestamp-micros": self = .timestamp(unitsInSecond: Self.micro, hasZone: true)
        case "timestamp-nanos": self = .timestamp(unitsInSecond: Self.nano, hasZone: true)
        // Debezium has these for MySQL's DATETIME and PostgreSQL's timestamp. It writes a time with a zone as text.
        case "local-timestamp-millis", "Timestamp": self = .timestamp(unitsInSecond: Self.milli, hasZone: false)
        case "local-timestamp-micros", "MicroTimestamp": self = .timestamp(unitsInSecond: Self.micro, hasZone: false)
        case "local-timestamp-nanos", "NanoTimestamp": self = .timestamp(unitsInSecond: Self.nano, hasZone: false)
        default: return nil
        }
    }

    /// As in ISO 8601. Nil if the count is out of range.
    func text(_ count: Int64) -> Substring? {
        switch self {
        case .date:
            Self.text(Int64(Int32(clamping: count)) * Self.secondsInDay, unitsInSecond: 1)?.prefix { $0 != "T" }
        case .timeOfDay(let units):
            0..<Self.secondsInDay * units ~= count
                ? Self.text(count, unitsInSecond: units)?.trimmingPrefix("1970-01-01T").dropLast() : nil
        case .timestamp(let units, let hasZone): Self.text(count, unitsInSecond: units)?.dropLast(hasZone ? 0 : 1)
        }
    }

    private static func text(_ count: Int64, unitsInSecond units: Int64) -> String? {
        guard writableSeconds.contains(count / units) else { return nil }
        let microseconds = units > micro ? count / (units / micro) : count * (micro / units)
        guard microseconds < 0 else { return RFC3339.text(microseconds) }
        // That begins at 1970, but a date of birth may be earlier. The calendar repeats after 400 years of 146,097 days.
        let later = RFC3339.text(microseconds + 5 * 146_097 * secondsInDay * micro)
        return String(format: "%04ld", Int(later.prefix(4))! - 5 * 400) + later.dropFirst(4)
    }
}
