/// How a file writes dates and numbers, where a single cell can mean two things.
public struct CellForms: Sendable, Equatable {
    public var dateOrder: DateOrder?
    public var decimalMark: DecimalMark?
    /// The zone of times that have none. Nil means UTC.
    public var zone: LocalZone?

    public init(dateOrder: DateOrder? = nil, decimalMark: DecimalMark? = nil, zone: LocalZone? = nil) {
        self.dateOrder = dateOrder
        self.decimalMark = decimalMark
        self.zone = zone
    }
}

/// The columns that together hold one time.
public struct TimeColumns: Hashable, Sendable {
    public var date: Int
    /// The time of day. It counts only if the date has none, or midnight.
    public var clock: Int?
    public var zone: Int?

    public init(_ date: Int, clock: Int? = nil, zone: Int? = nil) {
        self.date = date
        self.clock = clock
        self.zone = zone
    }
}

/// What comes first in a date like 03/04/2026.
public enum DateOrder: String, Sendable, CaseIterable, CustomStringConvertible {
    case dayFirst = "day-first"
    case monthFirst = "month-first"

    public var description: String { self == .dayFirst ? "the day first" : "the month first" }
}

/// What comes before the decimals of a number like 1.234.
public enum DecimalMark: String, Sendable, CaseIterable, CustomStringConvertible {
    case point, comma

    public var description: String { "a decimal \(rawValue)" }

    var character: Character { self == .point ? "." : "," }
    var other: DecimalMark { self == .point ? .comma : .point }
}

/// What a cell says.
enum CellReading<Value, Form> {
    /// `shows`: how the file writes other cells too, if this one has only that meaning.
    case value(Value, shows: Form?)
    /// It depends on how the file writes such cells.
    case ambiguous
    case invalid
}
