public import ArgumentParser
import Basics
package import PaymentTables
package import Tables

extension DateOrder: ExpressibleByArgument {}
extension DecimalMark: ExpressibleByArgument {}
extension TableFormat: ExpressibleByArgument {}
extension ColumnMapping.Negative: ExpressibleByArgument {}

/// An option whose default the help shows, and which a mapping file may set unless it is given.
struct ShownDefault: ExpressibleByArgument {
    private(set) var given: String?
    let defaultValueDescription: String

    init(_ text: String) { defaultValueDescription = text }
    init?(argument: String) { (given, defaultValueDescription) = (argument, argument) }
}

/// How the files that a command reads are saved.
package struct FileArguments: ParsableArguments {
    @Option(help: ArgumentHelp("The format of the files. Default: as their content shows.", valueName: "format"))
    var format: TableFormat?

    @Option(help: ArgumentHelp("The encoding of text files, such as windows-1251.", valueName: "name"))
    var encoding: String?

    @Option(help: ArgumentHelp("The sheet of a workbook that has several, by name or number.", valueName: "sheet"))
    var sheet: String?

    package init() {}

    package var options: FileOptions { over(FileOptions()) }

    fileprivate func over(_ saved: FileOptions) -> FileOptions {
        var options = saved
        (options.format, options.encoding) = (format ?? saved.format, encoding ?? saved.encoding)
        options.sheet = sheet ?? saved.sheet
        options.notice = { StandardError.line($0) }
        return options
    }
}

/// How tables of payments or labels are read.
package struct TableOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Which column has a field, as in user_id='Customer ID'. Repeat it for more.", valueName: "field=name"))
    var column: [String] = []

    @Option(
        help: ArgumentHelp("The columns of a file without a header, as in date,amount,,merchant.", valueName: "names"))
    var header: String?

    @Option(help: ArgumentHelp("The value of rows without one, as in merchant='My Shop'.", valueName: "field=value"))
    var constant: [String] = []

    @Option(
        help: ArgumentHelp("What a word means, as in label:CB=fraud or kind:Fee=skip.", valueName: "field:word=meaning")
    )
    var value: [String] = []

    @Option(
        help: ArgumentHelp(
            "A column that is not to be read; '*' keeps no other columns as own fields.", valueName: "name"))
    var ignore: [String] = []

    @Option(
        help: ArgumentHelp("A file with these options. Those on the command line go first.", valueName: "file.yaml"))
    var mapping: String?

    @Option(
        help: ArgumentHelp("The zone of times without one, such as Europe/Berlin. Default: UTC.", valueName: "zone"))
    var timeZone: String?

    @Option(
        help: ArgumentHelp("In dates like 03/04/2026. Default: as other dates of the file show.", valueName: "order"))
    var dateFormat: DateOrder?

    @Option(help: ArgumentHelp("In numbers like 1.234. Default: as other numbers of the file show.", valueName: "mark"))
    var decimal: DecimalMark?

    @Option(help: ArgumentHelp("The currency of rows without one, ISO 4217.", valueName: "code"))
    var currency = ShownDefault("EUR")

    @Flag(inversion: .prefixedNo, help: "Whether amounts are in minor units: 1250 is 12.50 dollars.")
    var minorUnits: Bool?

    @Option(help: ArgumentHelp("The decimals of a currency's minor units, as in ISK=2.", valueName: "code=digits"))
    var minorDigits: [String] = []

    @Option(help: ArgumentHelp("Goes before each id, for a table that has the ids of another.", valueName: "text"))
    var referencePrefix: String?

    @Flag(help: "Round amounts that have more decimals than their currency.")
    var round = false

    @Option(help: ArgumentHelp("What a negative amount is. In a bank statement it is a payment.", valueName: "kind"))
    var negative: ColumnMapping.Negative?

    @Option(
        help: ArgumentHelp(
            "When data begins that counts hours, days or seconds.", valueName: "day"))
    var firstDay = ShownDefault("2018-01-01")

    @Flag(help: "Don't recognise the exports of payment providers.")
    var noProvider = false

    @Flag(help: "Leave out invalid rows, and write them to NAME.invalid.csv in the current folder.")
    var skipInvalid = false

    @OptionGroup var file: FileArguments

    package init() {}

    package func validate() throws {
        if let currency = currency.given, currency.count != 3 || !currency.allSatisfy({ $0.isASCII && $0.isUppercase })
        {
            throw ValidationError("--currency must be three capital letters, such as EUR.")
        }
        if let firstDay = firstDay.given, WrittenTime.read(firstDay) == nil {
            throw ValidationError("--first-day must be a day like 2018-01-01.")
        }
    }

    package func reading() throws -> ReadingOptions {
        var mapping = try self.mapping.map { try ColumnMapping(path: $0) } ?? ColumnMapping()
        try mapping.add(
            columns: column, constants: constant + (currency.given.map { ["currency=\($0)"] } ?? []), values: value)
        mapping.ignored += ignore
        if let timeZone { mapping.forms.zone = try LocalZone(name: timeZone) }
        mapping.forms.dateOrder = dateFormat ?? mapping.forms.dateOrder
        mapping.forms.decimalMark = decimal ?? mapping.forms.decimalMark
        mapping.hasMinorUnits = minorUnits ?? mapping.hasMinorUnits
        mapping.negative = negative ?? mapping.negative
        for text in minorDigits {
            try mapping.set(
                minorDigits: String(text.drop { $0 != "=" }.dropFirst()), of: String(text.prefix { $0 != "=" }))
        }
        if let referencePrefix { try mapping.set(referencePrefix: referencePrefix) }
        mapping.firstMicroseconds = firstDay.given.flatMap { WrittenTime.read($0) } ?? mapping.firstMicroseconds
        mapping.rounds = round || mapping.rounds
        mapping.file = file.over(mapping.file)
        if let header {
            mapping.file.header = header.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        var options = ReadingOptions()
        (options.mapping, options.recognisesProviders, options.skipsInvalid) = (mapping, !noProvider, skipInvalid)
        options.notice = mapping.file.notice
        return options
    }
}

extension ColumnMapping {
    package init(path: String) throws {
        let text = try InputFile.text(path, try InputFile.bytes(path, maxBytes: 64 << 10), as: TypedText.string)
        do { try self.init(yaml: text) } catch { throw error.located(path) }
    }

    /// Takes the values of options. Several columns for one field are tried in their order.
    package mutating func add(columns: [String], constants: [String], values: [String] = []) throws {
        func split(_ text: String, at mark: String.Index?, _ form: String) throws -> (String, String) {
            guard let mark else { throw ValidationError("'\(text)' must be like \(form).") }
            return (String(text[..<mark]), String(text[mark...].dropFirst()))
        }
        let pairs = try columns.map { try split($0, at: $0.firstIndex(of: "="), "user_id='Customer ID'") }
        // A role has several names.
        func canonical(_ target: String) -> String { ColumnRole(name: target)?.name ?? target }
        for (target, named) in Dictionary(grouping: pairs, by: { canonical($0.0) }) {
            try set(columns: named.map(\.1), as: target)
        }
        var given: [String: String] = [:]
        func refuseRepetition(of subject: String, with value: String) throws {
            guard let earlier = given.updateValue(value, forKey: subject), earlier != value else { return }
            throw ValidationError("\(subject) is given twice, as '\(earlier)' and as '\(value)'.")
        }
        for text in constants {
            let (target, value) = try split(text, at: text.firstIndex(of: "="), "merchant='My Shop'")
            try refuseRepetition(of: "--constant \(canonical(target))", with: value)
            try set(constant: value, as: target)
        }
        for text in values {
            let (left, meaning) = try split(text, at: text.lastIndex(of: "="), "label:CB=fraud")
            let (target, word) = try split(left, at: left.firstIndex(of: ":"), "label:CB=fraud")
            try refuseRepetition(of: "--value \(canonical(target)):\(word.lowercased())", with: meaning)
            try set(value: word, of: target, to: meaning)
        }
    }
}
