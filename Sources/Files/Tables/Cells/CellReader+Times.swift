import Basics

extension CellReader {
    private static let noTime = "is no time like 2018-04-01T00:00:31Z or 2018-04-01 00:00"

    /// The time in the row that is being read, in microseconds since 1970. Its zone is that of its cell, or of the column
    /// for zones, or of `forms`, or UTC.
    public func time(_ row: TableRow, _ columns: TimeColumns) throws(TableError) -> Int64 {
        if isStream { survey.addTime(row, columns) }
        let (written, moment) = try read(row, columns)
        var time = moment.time
        guard 0...RFC3339.maxMicroseconds ~= time else { throw refusal(row, columns.date, Self.noTime) }
        if written.clock == nil {
            counts.withoutClock += 1
        } else if moment.isSkipped {
            throw refusal(
                row, columns.date,
                "is in the hour that its zone skips when the clocks go forward; is --time-zone right?")
        } else if let second = moment.repeated {
            let isSecond = try hours(columns).isSecond(line: row.line, change: second.change)
            if isSecond == true { time = second.time }
            if isSecond == nil { counts.repeated += 1 }
        }
        if written.zone == nil { counts.withoutZone += 1 }
        if written.hasShortYear { counts.shortYears += 1 }
        return time
    }

    private func hours(_ columns: TimeColumns) throws(TableError) -> RepeatedHours {
        if let hours = repeatedHours[columns] { return hours }
        var hours = RepeatedHours()
        try forAllRows { row in
            if let (written, moment) = try? read(row, columns), written.clock != nil {
                hours.add(moment, line: row.line)
            }
        }
        repeatedHours[columns] = hours
        return hours
    }

    private func read(_ row: TableRow, _ columns: TimeColumns) throws(TableError) -> (WrittenTime, ZoneClock.Moment) {
        guard var time = try date(row, columns.date) else { throw refusal(row, columns.date, Self.noTime) }
        var zoneColumn = columns.date
        var hasOwnZone = time.zone != nil
        if let column = columns.clock, time.clock ?? 0 == 0, !row.isMissing(column) {
            guard let clock = try clock(row, column), clock.clock != nil else {
                throw refusal(row, column, "is no time of day like 13:45 or 13:45:00")
            }
            // Programs put a time without a date on a day such as 1899-12-30, 1970-01-01 or 2000-01-01.
            if clock.day > 0, clock.day != WrittenTime.day(2000, 1, 1) { time = clock }
            time.clock = clock.clock
            hasOwnZone = clock.zone != nil
            if hasOwnZone { (time.zone, zoneColumn) = (clock.zone, column) }
        }
        if let column = columns.zone, !hasOwnZone, !row.isMissing(column) {
            (time.zone, zoneColumn) = (.name(row.unwrapped(column)), column)
        }
        switch time.zone {
        case nil: return (time, zones.usual?.moment(time.local) ?? ZoneClock.Moment(time: time.local))
        case .offset(let offset): return (time, ZoneClock.Moment(time: time.local - offset))
        case .name(let name):
            if let clock = zones.clock(name) { return (time, clock.moment(time.local)) }
            throw refusal(
                row, zoneColumn,
                LocalZone.isAmbiguous(String(decoding: name, as: UTF8.self).uppercased())
                    ? "has an abbreviation that several zones use: name the right one with --time-zone, like Asia/Kolkata"
                    : "has no known time zone; zones are like Europe/Berlin, CET or +01:00")
        }
    }

    private func clock(_ row: TableRow, _ column: Int) throws(TableError) -> WrittenTime? {
        guard var (digits, length) = row.clockNumber(column) else {
            if let clock = WrittenTime.readClock(row.unwrapped(column)) { return clock }
            return try date(row, column)
        }
        if length <= 4, digits > 0 {
            // 1345 is 00:13:45 among numbers like 134500.
            try lookAhead()
            length = survey[column].clockDigits
            guard length > (isStream ? 4 : 2) else { return nil }
            if length <= 4 { digits *= 100 }
        }
        return WrittenTime.clock(digits: digits).map { WrittenTime(clock: $0) }
    }

    /// Nil if the cell is no date.
    private func date(_ row: TableRow, _ column: Int) throws(TableError) -> WrittenTime? {
        let cell = row.unwrapped(column)
        // 1.79536E+12 is hours away from the time that it was.
        if cell.count <= 11, TableRow.isShortened(cell), row.type(column) != .number {
            throw refusal(
                row, column,
                "is a time that a spreadsheet has shortened; format the column as text there, and save the file again")
        }
        var reading = WrittenTime.read(cell, order: forms.dateOrder)
        if case .ambiguous = reading {
            try lookAhead()
            forms.dateOrder = try survey.orders.only(in: reader.path)
            reading = WrittenTime.read(cell, order: forms.dateOrder)
        }
        func undecided(_ choice: String) -> TableError {
            refusal(
                row, column,
                "has \(choice), and no other date in the file shows which: "
                    + "give --date-format day-first or --date-format month-first")
        }
        switch reading {
        case .value(let time, _):
            if time.possibleYears != nil, given.dateOrder == nil {
                try lookAhead()
                guard survey.isYearLast else {
                    throw undecided("the year first (then write it with four digits) or last")
                }
            }
            return time
        case .ambiguous: throw undecided("the day or the month first")
        case .invalid:
            guard let order = forms.dateOrder, case .value(_, let other?) = WrittenTime.read(cell, order: nil) else {
                return nil
            }
            throw refusal(row, column, "has \(other), and the rest of the file has \(order)")
        }
    }
}

/// Finds the zones that a file's cells name, and remembers them.
final class ZoneNames {
    /// For times without a zone; nil means UTC.
    let usual: ZoneClock?
    private let zone: LocalZone?
    private var clocks: [String: ZoneClock?] = [:]
    private var last: (name: [UInt8], clock: ZoneClock?) = ([], nil)

    init(_ zone: LocalZone?) {
        self.zone = zone
        usual = zone.map { ZoneClock($0) }
    }

    /// Nil if the name is unknown or ambiguous.
    func clock(_ bytes: UnsafeRawBufferPointer) -> ZoneClock? {
        if bytes.elementsEqual(last.name) { return last.clock }
        guard bytes.count <= 100 else { return nil }
        let name = String(decoding: bytes, as: UTF8.self).inNormalForm
        last = (Array(bytes), clocks[name] ?? find(name))
        return last.clock
    }

    private func find(_ name: String) -> ZoneClock? {
        let clock =
            LocalZone.offset(abbreviated: name.uppercased(), in: zone).map { ZoneClock(offset: $0) }
            ?? (try? LocalZone(name: name)).map { ZoneClock($0) }
        if clocks.count >= 400 { clocks.removeAll() }
        clocks[name] = .some(clock)
        return clock
    }
}
