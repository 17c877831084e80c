import Glibc

/// A date, a time of day or both, to the millisecond.
struct SheetTime {
    enum Form { case date, dateAndClock, clock, duration }

    private static let day = 86_400_000

    /// Since 1970 if the form has a date.
    private var milliseconds: Int
    private var form: Form
    private var zone: ArraySlice<UInt8> = []

    /// Nil if the number is not a day of the calendar. A date or time that the format hides is kept.
    init?(days: Double, form: Form, countsFrom1904: Bool) {
        guard days >= 0, days < (countsFrom1904 ? 2_957_004 : 2_958_466) else { return nil }
        milliseconds = Int((days * Double(Self.day)).rounded())
        let whole = milliseconds / Self.day
        if form == .duration || form == .clock && days <= 1 || whole == 0 && !countsFrom1904 {
            self.form = .clock
            return
        }
        // Day 60 is 29 February 1900, which only spreadsheets have.
        guard countsFrom1904 || whole != 60 else { return nil }
        self.form = form == .date ? .date : .dateAndClock
        milliseconds -= (countsFrom1904 ? 24_107 : whole < 60 ? 25_568 : 25_569) * Self.day
    }

    /// Reads 13:44:59.9999997, with or without a date before it and a zone after it. Nil for anything else.
    init?(iso text: ArraySlice<UInt8>, format: SheetFormat) {
        var rest = text
        func take(_ width: Int, _ range: ClosedRange<Int>, _ end: Unicode.Scalar) -> Int32? {
            guard rest.dropFirst(width).first == UInt8(ascii: end), let number = XMLCursor.number(rest.prefix(width)),
                range.contains(number)
            else { return nil }
            rest = rest.dropFirst(width + 1)
            return Int32(number)
        }
        (milliseconds, form) = (0, .clock)
        if let year = take(4, 1...9_999, "-") {
            guard let month = take(2, 1...12, "-"), let day = take(2, 1...31, "T") else { return nil }
            var date = tm()
            (date.tm_year, date.tm_mon, date.tm_mday) = (year - 1900, month - 1, day)
            (milliseconds, form) = (timegm(&date) * 1_000, .dateAndClock)
            guard date.tm_mday == day else { return nil }
            if case .time(.date) = format { form = .date }
            if case .time(.clock) = format, year == 1899 { (milliseconds, form) = (0, .clock) }
        } else if rest.first == UInt8(ascii: "T") {
            rest.removeFirst()
        }
        guard let hour = take(2, 0...23, ":"), let minute = take(2, 0...59, ":") else { return nil }
        let written = rest.prefix { $0 &- 0x30 < 10 || $0 == UInt8(ascii: ".") }
        guard let seconds = SheetNumber(written)?.value, seconds <= 60 else { return nil }
        milliseconds += Int(hour * 60 + minute) * 60_000 + Int((seconds * 1_000).rounded())
        zone = rest.dropFirst(written.count)
    }

    func write(to text: inout [UInt8]) {
        var clock = milliseconds
        if form != .clock {
            clock = (milliseconds % Self.day + Self.day) % Self.day
            var seconds = (milliseconds - clock) / 1_000
            var date = tm()
            gmtime_r(&seconds, &date)
            text.appendDigits(Int(date.tm_year) + 1900, width: 4)
            text.appendDigits(Int(date.tm_mon) + 1, width: 2, after: "-")
            text.appendDigits(Int(date.tm_mday), width: 2, after: "-")
            if form == .date, clock == 0, zone.isEmpty { return }
        }
        text.appendDigits(clock / 3_600_000, width: 2, after: form == .clock ? nil : "T")
        text.appendDigits(clock / 60_000 % 60, width: 2, after: ":")
        text.appendDigits(clock / 1_000 % 60, width: 2, after: ":")
        if !clock.isMultiple(of: 1_000) { text.appendDigits(clock % 1_000, width: 3, after: ".") }
        text += zone
    }
}
