import Basics

/// A time as a program, a spreadsheet or a person has written it. Valid as long as its cell is.
package struct WrittenTime {
    enum Zone {
        /// Microseconds east of UTC.
        case offset(Int64)
        case name(UnsafeRawBufferPointer)
    }

    static let dayLength: Int64 = 86_400_000_000

    /// Days since 1970.
    var day = 0
    /// Microseconds since midnight; nil for a date alone.
    var clock: Int64?
    var zone: Zone?
    var hasShortYear = false
    /// The first and last number of a date like 22/11/26, if either can be the year. `day` takes the last.
    var possibleYears: (first: Int, last: Int)?

    /// Microseconds since 1970 on the clocks of its zone.
    var local: Int64 { Int64(day) * Self.dayLength + (clock ?? 0) }

    /// Reads what a person has typed, as microseconds since 1970; nil if it is no time, or can mean two.
    package static func read(_ text: String) -> Int64? {
        var text = text
        return text.withUTF8 { readPlain(UnsafeRawBufferPointer($0), order: nil) }
    }

    /// Reads one cell, in UTC unless it has an offset. Nil for years of two digits, names of zones and times of day
    /// without a colon.
    ///
    /// `RowSpelling` makes the ids of stored payments from the result, so the value of a cell must not change.
    package static func readPlain(_ cell: UnsafeRawBufferPointer, order: DateOrder?) -> Int64? {
        guard case .value(let time, _) = read(cell, order: order), !time.hasShortYear,
            time.clock == nil || cell.contains(UInt8(ascii: ":")) || counted(cell) != nil,
            case .offset(let offset) = time.zone ?? .offset(0)
        else { return nil }
        return 0...RFC3339.maxMicroseconds ~= time.local - offset ? time.local - offset : nil
    }

    /// - Parameter order: that of the file's dates; nil if it is not known.
    static func read(_ cell: UnsafeRawBufferPointer, order: DateOrder?) -> CellReading<WrittenTime, DateOrder> {
        guard cell.count <= 150 else { return .invalid }
        if let time = standard(cell) ?? counted(cell) { return .value(time, shows: nil) }
        var scan = CellScan(cell)
        return scan.time(order)
    }

    /// Reads a time of day without a date: 13:45, 1:45 PM PST, or a fraction of a day.
    static func readClock(_ cell: UnsafeRawBufferPointer) -> WrittenTime? {
        var scan = CellScan(cell)
        var time = WrittenTime()
        scan.spaces()
        if scan.clock(into: &time, isAfterDate: false) { return scan.zone(into: &time) ? time : nil }
        guard let number = DecimalNumber.asWritten(cell, mark: nil), number.unit.isEmpty, 0..<1 ~= number.value else {
            return nil
        }
        return WrittenTime(clock: clock(share: number.value))
    }

    /// A shortcut for the most common form: 2026-11-22T13:45:00, also with a space or a Z.
    private static func standard(_ cell: UnsafeRawBufferPointer) -> WrittenTime? {
        guard cell.count == 19 || (cell.count == 20 && cell[19] == UInt8(ascii: "Z")), cell[4] == UInt8(ascii: "-"),
            cell[7] == cell[4], cell[10] == UInt8(ascii: "T") || cell[10] == UInt8(ascii: " "),
            cell[13] == UInt8(ascii: ":"), cell[16] == cell[13]
        else { return nil }
        var highest: UInt8 = 0
        func pair(_ index: Int) -> Int {
            highest = max(highest, max(cell[index] &- 0x30, cell[index + 1] &- 0x30))
            return Int(cell[index] & 15) * 10 + Int(cell[index + 1] & 15)
        }
        guard let day = day(pair(0) * 100 + pair(2), pair(5), pair(8)), let clock = clock(pair(11), pair(14), pair(17)),
            highest < 10
        else { return nil }
        return WrittenTime(day: day, clock: clock, zone: cell.count == 20 ? .offset(0) : nil)
    }

    /// Reads seconds, milliseconds, microseconds or nanoseconds since 1970, and a spreadsheet's days since 1899-12-30.
    private static func counted(_ cell: UnsafeRawBufferPointer) -> WrittenTime? {
        var scan = CellScan(cell)
        guard let whole = scan.number(1...19), whole > 0 else { return nil }
        let length = scan.position
        var share = 0.0
        if scan.takeDecimalMark() {
            guard let part = scan.number(1...18) else { return nil }
            share = Double(part)
            for _ in length + 1..<scan.position { share /= 10 }
        }
        if scan.take("e") {
            guard let number = DecimalNumber.asWritten(cell, mark: nil), number.unit.isEmpty else { return nil }
            var text = number.text
            return text.withUTF8 { counted(UnsafeRawBufferPointer($0)) }
        }
        guard scan.isAtEnd else { return nil }
        let unix: Int64
        switch length {
        // A day of 2026 is 46,023.
        case 5 where whole >= 25_569:
            return WrittenTime(day: whole - 25_569, clock: share > 0 ? clock(share: share) : nil)
        case 8 where share == 0: return day(digits: whole).map { WrittenTime(day: $0) }
        case 10: unix = Int64(whole) * 1_000_000 + Int64((share * 1_000_000).rounded())
        case 13: unix = Int64(whole) * 1_000 + Int64((share * 1_000).rounded())
        case 16: unix = Int64(whole)
        case 19: unix = Int64(whole) / 1_000
        default: return nil
        }
        return WrittenTime(day: Int(unix / dayLength), clock: unix % dayLength, zone: .offset(0))
    }

    // MARK: Calendar

    /// Nil if there is no such day.
    static func day(_ year: Int, _ month: Int, _ day: Int) -> Int? {
        CivilDate.daysSince1970(year: year, month: month, day: day)
    }

    /// Reads 20261122. A number that begins with no likely year is something else.
    static func day(digits: Int) -> Int? {
        1899...2099 ~= digits / 10_000 ? day(digits / 10_000, digits / 100 % 100, digits % 100) : nil
    }

    static func clock(_ hour: Int, _ minute: Int, _ second: Int) -> Int64? {
        hour < 24 && minute < 60 && second < 60 ? Int64(hour * 3600 + minute * 60 + second) * 1_000_000 : nil
    }

    /// Reads 134500.
    static func clock(digits: Int) -> Int64? { clock(digits / 10_000, digits / 100 % 100, digits % 100) }

    /// A spreadsheet's fraction of a day has a rounding error below a millisecond.
    private static func clock(share: Double) -> Int64 { Int64((share * 86_400_000).rounded()) * 1_000 }
}
