/// What the cells of a file show about how its other cells are meant.
struct CellSurvey {
    /// The forms that were seen, each with its first line.
    struct Sightings<Form: Equatable & CustomStringConvertible> {
        private(set) var all: [(form: Form, line: Int)] = []

        mutating func add(_ form: Form, line: Int) {
            if !all.contains(where: { $0.form == form }) { all.append((form, line)) }
        }

        /// Nil if none was seen.
        func only(in path: String) throws(TableError) -> Form? {
            guard all.count > 1 else { return all.first?.form }
            let places = all.map { "\($0.form) in line \($0.line)" }
            throw TableError("the file has \(places.joined(separator: " and ")); it must have one of them", in: path)
        }
    }

    struct Column {
        /// Numbers that can be read in only one way, by whether they have three decimals.
        var withThreeDecimals = 0
        var withOtherDecimals = 0
        /// Numbers like 1.234 and like 1,234 were seen.
        var hasOpenPoint = false
        var hasOpenComma = false
        /// The most digits of a time of day that is a whole number.
        var clockDigits = 0
    }

    private(set) var marks = Sightings<DecimalMark>()
    /// What whole numbers like 1.250.000 imply. They may follow the custom of their currency instead of the file's.
    private(set) var impliedMarks = Sightings<DecimalMark>()
    private(set) var orders = Sightings<DateOrder>()
    private var columns: [Column] = []
    /// One bit for each number that begins or ends a date like 22/11/26.
    private var firstNumbers: UInt64 = 0
    private var lastNumbers: UInt64 = 0
    private var hasClearYear = false

    /// Some date can only end with its year, or the first numbers vary more than the last, as days do.
    var isYearLast: Bool { hasClearYear || firstNumbers.nonzeroBitCount > lastNumbers.nonzeroBitCount }

    private(set) subscript(column: Int) -> Column {
        get { column < columns.count ? columns[column] : Column() }
        set {
            while columns.count <= column { columns.append(Column()) }
            columns[column] = newValue
        }
    }

    mutating func addNumber(_ row: TableRow, _ column: Int) {
        let cell = row.unwrapped(column)
        guard row.type(column) != .number, !cell.isEmpty else { return }
        switch DecimalNumber.read(cell, mark: nil) {
        case .value(let number, let mark):
            if let mark, number.places > 0 { marks.add(mark, line: row.line) }
            if let mark, number.places <= 0 { impliedMarks.add(mark, line: row.line) }
            if number.places == 3 {
                self[column].withThreeDecimals += 1
            } else if number.digits != 0 {
                self[column].withOtherDecimals += 1
            }
        case .ambiguous where cell.contains(UInt8(ascii: ",")): self[column].hasOpenComma = true
        case .ambiguous: self[column].hasOpenPoint = true
        case .invalid: break
        }
    }

    mutating func addTime(_ row: TableRow, _ columns: TimeColumns) {
        addDate(row, columns.date)
        guard let column = columns.clock else { return }
        if let clock = row.clockNumber(column) {
            self[column].clockDigits = max(self[column].clockDigits, clock.length)
        } else if WrittenTime.readClock(row.unwrapped(column)) == nil {
            addDate(row, column)
        }
    }

    private mutating func addDate(_ row: TableRow, _ column: Int) {
        var reading = WrittenTime.read(row.unwrapped(column), order: nil)
        if case .value(let time, let order?) = reading, time.day > 0 { orders.add(order, line: row.line) }
        if case .ambiguous = reading { reading = WrittenTime.read(row.unwrapped(column), order: .dayFirst) }
        guard case .value(let time, let order) = reading else { return }
        if let years = time.possibleYears {
            firstNumbers |= 1 << years.first
            lastNumbers |= 1 << years.last
        } else if order != nil, time.hasShortYear {
            hasClearYear = true
        }
    }
}

extension TableRow {
    /// As `trimmed`, without ="…" around it.
    func unwrapped(_ column: Int) -> UnsafeRawBufferPointer {
        let cell = trimmed(column)
        guard cell.count >= 3, cell[0] == UInt8(ascii: "="), cell[1] == UInt8(ascii: "\""), cell.last == cell[1] else {
            return cell
        }
        return UnsafeRawBufferPointer(rebasing: cell.dropFirst(2).dropLast())
    }

    /// A time of day like 134500 or 930.0, which may have lost leading zeros.
    func clockNumber(_ column: Int) -> (value: Int, length: Int)? {
        var scan = CellScan(unwrapped(column))
        guard let value = scan.number(1...6) else { return nil }
        let length = scan.position
        _ = scan.take(word: ".0")
        return scan.isAtEnd ? (value, length) : nil
    }
}
