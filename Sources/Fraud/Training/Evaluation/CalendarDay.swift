import API
import Basics

/// A day in UTC.
public struct CalendarDay: Sendable, Hashable, Comparable, Strideable, CustomStringConvertible {
    /// Days since 1970-01-01.
    public let number: Int

    public static let microseconds: Int64 = 86_400_000_000

    public init(number: Int) { self.number = number }

    public init(atMicroseconds time: Int64) {
        number = Int((time - (time < 0 ? Self.microseconds - 1 : 0)) / Self.microseconds)
    }

    /// Nil unless `text` is a valid date like 2018-08-08, in the years 1970...9999.
    public init?(_ text: some StringProtocol) {
        guard text.utf8.count == 10, let time = RFC3339.microseconds(from: "\(text)T00:00:00Z") else { return nil }
        self.init(atMicroseconds: time)
    }

    public var startMicroseconds: Int64 { Int64(number) * Self.microseconds }

    public func advanced(by days: Int) -> CalendarDay { CalendarDay(number: number + days) }
    public func distance(to other: CalendarDay) -> Int { other.number - number }
    public static func < (left: CalendarDay, right: CalendarDay) -> Bool { left.number < right.number }

    /// Only for the years 1970...9999.
    public var description: String { String(RFC3339.text(startMicroseconds).prefix(10)) }
}

/// The days from `first` to `last`, inclusive, written FIRST..LAST.
public struct DayRange: Sendable, Equatable, CustomStringConvertible {
    public let first: CalendarDay
    public let last: CalendarDay

    /// Nil if `last` is before `first`.
    public init?(_ first: CalendarDay, _ last: CalendarDay) {
        guard first <= last else { return nil }
        self.first = first
        self.last = last
    }

    /// Nil unless `text` is like 2018-08-08..2018-08-14.
    public init?(_ text: String) {
        guard let dots = text.firstRange(of: ".."), let first = CalendarDay(text[..<dots.lowerBound]),
            let last = CalendarDay(text[dots.upperBound...])
        else { return nil }
        self.init(first, last)
    }

    public var count: Int { first.distance(to: last) + 1 }
    public var startMicroseconds: Int64 { first.startMicroseconds }
    public var endMicroseconds: Int64 { last.advanced(by: 1).startMicroseconds }

    public func contains(_ day: CalendarDay) -> Bool { first <= day && day <= last }
    public func contains(microseconds time: Int64) -> Bool { startMicroseconds..<endMicroseconds ~= time }
    public var description: String { "\(first)..\(last)" }
}
