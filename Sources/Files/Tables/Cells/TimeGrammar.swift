/// The spellings of dates, times of day and offsets.
extension CellScan {
    private typealias Reading = CellReading<WrittenTime, DateOrder>

    /// Reads all of the cell.
    mutating func time(_ order: DateOrder?) -> CellReading<WrittenTime, DateOrder> {
        spaces()
        let start = position
        let reading = dateAndClock(order)
        guard case .invalid = reading else { return reading }
        // A weekday is the second guess: mar is March, and Tuesday in three languages.
        position = start
        guard word(in: Self.weekdays) != nil else { return .invalid }
        _ = take(word: "-feira")
        separator()
        return dateAndClock(order)
    }

    private mutating func dateAndClock(_ order: DateOrder?) -> Reading {
        var time = WrittenTime()
        let start = position
        if let month = word(in: Self.months) {
            // Nov 22, 2026
            separator()
            guard let day = number(1...2) else { return .invalid }
            ordinal()
            separator()
            return yearAndClock(month, day)
        }
        guard let first = number(1...17) else { return .invalid }
        switch position - start {
        case 1, 2: return afterShortNumber(first, canBeYear: position - start == 2, order)
        case 4:
            // 2026-11-22
            guard let mark = dateMark() else { return .invalid }
            let named = word(in: Self.months)
            if named != nil, peek(1) == UInt8(ascii: mark) { _ = take(".") }
            guard let month = named ?? number(1...2), dateMark() == mark, let day = number(1...2) else {
                return .invalid
            }
            if mark == "." { _ = take(".") }
            return finish(time, day: WrittenTime.day(first, month, day))
        case 8: return finish(time, day: WrittenTime.day(digits: first))
        case 12, 14, 17:
            // 20261122134500, also without seconds or with milliseconds
            let length = position - start
            let digits = length == 12 ? first * 100 : length == 17 ? first / 1_000 : first
            guard let clock = WrittenTime.clock(digits: digits % 1_000_000) else { return .invalid }
            time.clock = clock + (length == 17 ? Int64(first % 1_000) * 1_000 : length == 14 ? fraction() : 0)
            return finish(time, day: WrittenTime.day(digits: digits / 1_000_000))
        default: return .invalid
        }
    }

    private mutating func afterShortNumber(_ first: Int, canBeYear: Bool, _ order: DateOrder?) -> Reading {
        let start = position
        guard let mark = dateMark(), let second = number(1...2) else {
            // 22 Nov 2026
            position = start
            ordinal()
            separator()
            guard let month = word(in: Self.months) else { return .invalid }
            separator()
            return yearAndClock(month, first)
        }
        // 22/11/2026 or 11/22/2026. With points, the day is first everywhere.
        var time = WrittenTime()
        guard dateMark() == mark, let year = year(of: &time) else { return .invalid }
        if time.hasShortYear, mark != ".", canBeYear,
            WrittenTime.day(2000 + first, second, year % 100) != nil
        {
            time.possibleYears = (first, year % 100)
        }
        let order = order ?? (mark == "." ? .dayFirst : nil)
        let dayFirst = order == .monthFirst ? nil : WrittenTime.day(year, second, first)
        let monthFirst = order == .dayFirst ? nil : WrittenTime.day(year, first, second)
        guard case .value(let whole, _) = finish(time, day: dayFirst ?? monthFirst) else { return .invalid }
        if dayFirst == monthFirst { return .value(whole, shows: nil) }
        if dayFirst != nil, monthFirst != nil { return .ambiguous }
        return .value(whole, shows: dayFirst == nil ? .monthFirst : .dayFirst)
    }

    private mutating func yearAndClock(_ month: Int, _ day: Int) -> Reading {
        var time = WrittenTime()
        // The command `date` writes the year last: Nov 22 13:45:00 CET 2026.
        var scan = self
        if peek(1) == 0x3A || peek(2) == 0x3A, scan.clock(into: &time, isAfterDate: true) {
            scan.spaces()
            let start = scan.position
            while scan.isAtLetter { scan.position += 1 }
            _ = scan.offset()
            var zone = CellScan(scan.bytes(from: start))
            scan.spaces()
            if zone.zone(into: &time), let year = scan.number(4...4) {
                return scan.finish(time, day: WrittenTime.day(year, month, day))
            }
            return .invalid
        }
        guard let year = year(of: &time) else { return .invalid }
        return finish(time, day: WrittenTime.day(year, month, day))
    }

    /// Reads what follows the date.
    private mutating func finish(_ time: WrittenTime, day: Int?) -> Reading {
        guard let day else { return .invalid }
        var time = time
        time.day = day
        spaces()
        if time.clock == nil, !isAtEnd {
            // The -05:00 of 2026-11-22-05:00 is an offset, so only a dash with a space or with seconds leads to a clock.
            if peek(1) == 0x20 || peek(6) == 0x2E || peek(6) == 0x3A { _ = take("-") }
            _ = take(",") || take(":") || take("_")
            spaces()
            _ = take("t") || take(word: "at") || take(word: "um")
            spaces()
            guard clock(into: &time, isAfterDate: true) else { return .invalid }
        }
        return (time.zone == nil ? zone(into: &time) : isAtEnd) ? .value(time, shows: nil) : .invalid
    }

    private mutating func year(of time: inout WrittenTime) -> Int? {
        if let year = number(4...4) { return year }
        time.hasShortYear = true
        return number(2...2).map { $0 + ($0 < 70 ? 2000 : 1900) }
    }

    private mutating func dateMark() -> Unicode.Scalar? {
        let mark = Unicode.Scalar(peek())
        guard take("-") || take("/") || take(".") else { return nil }
        spaces()
        return mark
    }

    private mutating func ordinal() {
        _ = take(word: "st") || take(word: "nd") || take(word: "rd") || take(word: "th") || take(word: "er")
    }

    /// Takes what can be beside the name of a month.
    private mutating func separator() {
        while spaces() || takeDecimalMark() || take("-") || take("/") || take(word: "de") {}
    }

    // MARK: Time of day and zone

    /// - Parameter isAfterDate: then 13.45 and 1345 can be nothing but a time of day.
    mutating func clock(into time: inout WrittenTime, isAfterDate: Bool) -> Bool {
        if let digits = number(6...6) {
            time.clock = WrittenTime.clock(digits: digits).map { $0 + fraction() }
            return time.clock != nil
        }
        if isAfterDate, let digits = number(4...4) {
            time.clock = WrittenTime.clock(digits: digits * 100)
            return time.clock != nil
        }
        guard var hour = number(1...2) else { return false }
        let mark = Unicode.Scalar(peek())
        var (minute, second, part) = (0, 0, Int64(0))
        var isClear = false
        if take(":") || take(".") || take("h") {
            guard let value = number(2...2) else { return false }
            minute = value
            isClear = isAfterDate || mark != "."
            if take(mark) {
                guard let value = number(2...2) else { return false }
                (second, part, isClear) = (value, fraction(), true)
            }
        }
        spaces()
        if let half = halfOfDay() {
            guard 1...12 ~= hour else { return false }
            hour = hour % 12 + half
        } else if !take(word: "uhr"), !isClear {
            return false
        }
        time.clock = WrittenTime.clock(hour, minute, second).map { $0 + part }
        return time.clock != nil
    }

    /// 0 for AM, 12 for PM, also as p.m. and p. m.
    private mutating func halfOfDay() -> Int? {
        var scan = self
        guard let hours = scan.take("a") ? 0 : scan.take("p") ? 12 : nil else { return nil }
        if scan.take(".") { scan.spaces() }
        guard scan.take(word: "m") else { return nil }
        _ = scan.take(".")
        self = scan
        return hours
    }

    /// The decimals of a second in microseconds.
    private mutating func fraction() -> Int64 {
        guard peek(1) &- 0x30 < 10, takeDecimalMark() else { return 0 }
        let digits = digits()
        return (0..<6).reduce(0) { $0 * 10 + ($1 < digits.count ? Int64(digits[$1] & 15) : 0) }
    }

    /// Reads the rest of the cell, which may be empty.
    mutating func zone(into time: inout WrittenTime) -> Bool {
        spaces()
        guard !isAtEnd else { return true }
        let offset = offset()
        let hasSpace = spaces()
        if let offset { time.zone = .offset(offset) }
        guard !isAtEnd else { return true }
        // PM after an offset is no name of a zone.
        guard halfOfDay() == nil else { return false }
        let isWord = isAtLetter
        let hasBracket = take("[") || take("(")
        var name = rest()
        if hasBracket {
            guard name.last == UInt8(ascii: "]") || name.last == UInt8(ascii: ")") else { return false }
            name = UnsafeRawBufferPointer(rebasing: name.dropLast())
        }
        // A name after an offset adds nothing: +01:00[Europe/Berlin], GMT+0100 (CET), +0100 CET. But "GMT Standard
        // Time" has summer time.
        guard offset == nil else { return hasBracket || (hasSpace && isWord && !name.contains(0x20)) }
        time.zone = .name(name)
        return hasBracket || isWord
    }

    /// Takes Z, UTC, +01, +0100 or GMT+1:00, as microseconds east of UTC.
    mutating func offset() -> Int64? {
        let named: Int64? = take(word: "z") || take(word: "utc") || take(word: "gmt") || take(word: "ut") ? 0 : nil
        var scan = self
        scan.spaces()
        guard let sign: Int64 = scan.take("+") ? 1 : scan.take("-") ? -1 : nil else { return named }
        var digits = scan.number(4...4)
        if digits == nil, let hours = scan.number(1...2), let minutes = scan.take(":") ? scan.number(2...2) : 0 {
            digits = hours * 100 + minutes
        }
        guard let digits, let size = WrittenTime.clock(digits: digits * 100) else { return named }
        self = scan
        return sign * size
    }

    // MARK: Names in English, German, French, Spanish, Italian, Portuguese and Dutch

    private static let months = beginnings(
        atLeast: 3,
        of: [
            "january jänner janvier enero gennaio janeiro januari",
            "february février fevrier febrero febbraio fevereiro februari",
            "march märz maerz mrz mars marzo março maart mrt", "aprile avril abril", "mayo maggio maio mei",
            "june juin junio giugno junho", "july juillet julio luglio julho", "augustus août aout agosto",
            "september septembre septiembre settembre setembro", "october oktober octobre octubre ottobre outubro",
            "november novembre noviembre novembro", "december dezember décembre decembre diciembre dicembre dezembro",
        ])

    private static let weekdays = beginnings(
        atLeast: 2,
        of: [
            """
            monday tuesday wednesday thursday friday saturday sunday montag dienstag mittwoch donnerstag freitag \
            samstag sonntag lundi mardi mercredi jeudi vendredi samedi dimanche lunes martes miércoles jueves viernes \
            sábado domingo lunedì martedì mercoledì giovedì venerdì sabato domenica segunda terça quarta quinta sexta \
            maandag dinsdag woensdag donderdag vrijdag zaterdag zondag
            """
        ])

    /// The number of each group of words by the beginnings that no other group has.
    private static func beginnings(atLeast shortest: Int, of groups: [String]) -> [UInt128: Int] {
        var numbers: [UInt128: Int] = [:]
        for (number, group) in zip(1..., groups) {
            for word in group.split(separator: " ") {
                for length in shortest...word.count {
                    let key = key(word.prefix(length).utf8)
                    numbers[key] = numbers[key, default: number] == number ? number : 0
                }
            }
        }
        return numbers.filter { $0.value > 0 }
    }
}
