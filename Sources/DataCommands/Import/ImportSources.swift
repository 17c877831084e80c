import ArgumentParser
import ClientCommands
import Detection
import Ledger
import Postgres
import Tables

/// The forms of files that `import` reads and `export` writes.
enum FileFormat: String, CaseIterable, ExpressibleByArgument, Sendable {
    case csv, ndjson, parquet

    /// By the end of a file's name; CSV unless that says otherwise.
    init(of path: String) {
        let endings = path.lowercased().split(separator: ".").suffix(2).filter { $0 != "gz" && $0 != "zip" }
        self =
            switch endings.last ?? "" {
            case "ndjson", "jsonl", "json": .ndjson
            case "parquet": .parquet
            default: .csv
            }
    }
}

/// Gives the rows of a file or a query, one at a time.
protocol ImportSource: AnyObject {
    /// Nil at the end. An error without a place is about the row that was read.
    func next() throws -> ImportRow?
    /// The row that was read last: "payments.csv: line 7".
    var place: String { get }
    var consumedBytes: Int { get }
}

/// A table of payments, with the columns that `replay` reads, and those of an export.
final class TableSource: ImportSource {
    private let table: PaymentTable
    private let names: [String]
    private let id, merchant, label, labelSource, labelledAt: Int?
    /// The fields that `PaymentTable` does not read.
    private let others: [(field: ImportField, column: Int)]
    private let hasMerchantIDs: Bool
    private let makesIDs: Bool
    private var line = 0

    /// - Parameter makesIDs: false for a check, which needs none.
    init(path: String, options: PaymentTable.Options, makesIDs: Bool) throws(TableError) {
        self.makesIDs = makesIDs
        var options = options
        options.takesEvents = true
        table = try PaymentTable(path: path, options: options, isLabelled: false) {
            Currency($0.uppercased())?.exponent
        }
        let names = table.header.map(TableReader.columnKey)
        func find(_ known: String...) -> Int? { known.lazy.compactMap { names.firstIndex(of: $0) }.first }
        self.names = names
        id = find("txid", "transactionid", "transnum")
        merchant = find("merchant")
        hasMerchantIDs = merchant == nil || find("terminalid", "merchantid") != nil
        let read: [PaymentField] = [.userID, .merchant, .merchantID, .location, .deviceID, .channel]
        let fields = PaymentField.texts.filter { !read.contains($0) } + [.country, .fields]
        var others = fields.compactMap { field in
            find(TableReader.columnKey(field.name)).map { (field: ImportField.payment(field), column: $0) }
        }
        for (column, name) in table.header.enumerated() {
            if case .own(let name) = ImportField(name: name) { others.append((.own(name), column)) }
        }
        self.others = others
        label = find("isfraud", "txfraud", "fraud", "class", "label")
        labelSource = find("labelsource")
        labelledAt = find("labelledat", "labeledat")
    }

    var place: String { "\(table.path): line \(line)" }
    var consumedBytes: Int { table.consumedBytes }

    func next() throws -> ImportRow? { try table.next { payment throws(TableError) in try row(payment) } }

    private func row(_ payment: PaymentRow) throws(TableError) -> ImportRow {
        func text(_ cell: UnsafeRawBufferPointer) -> String? {
            cell.isEmpty ? nil : String(decoding: cell, as: UTF8.self)
        }
        let cells = payment.cells
        line = payment.line
        var row = ImportRow()
        row.id = id.flatMap { text(cells.trimmed($0)) }
        // The texts of an export are exact, whatever they begin and end with.
        let isExport = row.id.flatMap { TransactionID($0) } != nil
        func cell(_ column: Int?) -> String? { column.flatMap { text(isExport ? cells[$0] : cells.trimmed($0)) } }
        func cell(_ name: String, or read: UnsafeRawBufferPointer) -> String? {
            (isExport ? cell(names.firstIndex(of: name)) : nil) ?? text(read)
        }
        if makesIDs, !isExport { row.derivedID = ReplaySource.id(of: payment) }
        row.occurredAt = payment.microseconds
        try row.set(.payment(.userID), cell("userid", or: payment.customer))
        if payment.hasAmount { (row[.amount], row[.currency]) = (payment.amount.text, payment.currency) }
        row[.merchantID] = hasMerchantIDs ? cell("merchantid", or: payment.merchant) : nil
        row[.merchant] = cell(merchant) ?? (table.hasTerminals ? row[.merchantID].map { "terminal \($0)" } : nil)
        row[.location] = ReplaySource.location(cell("location", or: payment.location), of: payment, in: table)
        (row[.deviceID], row[.channel]) = (cell("deviceid", or: payment.device), text(payment.channel))
        for (field, column) in others {
            if case .own = field, TableRow.isShortened(cells[column]) {
                throw TableError(
                    "\(table.header[column]) '\(cells.text(column))' is a number that a spreadsheet has shortened")
            }
            try row.set(field, cell(column))
        }
        row.hasLabelTimes = labelledAt != nil
        guard let label, !cells[label].isEmpty else { return row }
        guard let isFraud = cells.flag(label, isAnswer: names[label].hasSuffix("fraud")) else {
            throw TableError("\(table.header[label]) is '\(cells.text(label))', not 0 or 1")
        }
        (row.verdict, row.labelSource) = (isFraud ? .fraud : .legitimate, cell(labelSource))
        if let labelledAt, !cells[labelledAt].isEmpty { row.labelledAt = try table.time(cells, labelledAt) }
        return row
    }
}

final class LineSource: ImportSource {
    private let path: String
    private let reader: LineReader

    init(path: String) throws(TableError) {
        self.path = path
        reader = try LineReader(path: path)
    }

    var place: String { "\(path): line \(reader.line)" }
    var consumedBytes: Int { reader.consumedBytes }

    func next() throws -> ImportRow? { try reader.next().map { try ImportRow(json: $0) } }
}

final class ParquetSource: ImportSource {
    private let path: String
    private let reader: ParquetReader
    private let fields: [ImportField]

    init(path: String, notice: (String) -> Void) throws(TableError) {
        self.path = path
        let optional = (ImportScreen.fields + [.country]).map(\.name)
        reader = try ParquetReader(path: path, optional: optional) { ImportField(name: $0) != nil }
        fields = reader.names.compactMap { ImportField(name: $0) }
        for name in reader.skipped { notice("Warning: \(path): the column \(name) has no strings, and is left out.") }
    }

    var place: String { "\(path): row \(reader.row)" }
    var consumedBytes: Int { reader.consumedBytes }

    func next() throws -> ImportRow? {
        guard let cells = try reader.next() else { return nil }
        var row = ImportRow()
        for (field, text) in zip(fields, cells) { try row.set(field, text) }
        return row
    }
}

/// The labels of a file in any form that `redoubt label` reads.
final class LabelSource: ImportSource {
    private let path: String
    private let file: LabelFile
    private var line = 0
    private(set) var consumedBytes = 0

    init(path: String) throws {
        self.path = path
        file = try LabelFile(path: path)
    }

    var place: String { "\(path): line \(file.numbers?[line - 1] ?? line)" }

    func next() throws -> ImportRow? {
        while consumedBytes < file.lines.count {
            let text = file.lines[consumedBytes...].prefix { $0 != 0x0A }
            consumedBytes += text.count + 1
            line += 1
            if text.contains(where: { $0 > 0x20 }) { return try ImportRow(json: Array(text), isLabel: true) }
        }
        return nil
    }
}

/// The rows of a query, fetched through a cursor in a transaction that can only read.
final class QuerySource: ImportSource {
    private let isLabel: Bool
    private let option: String
    private let connection: PostgresConnection
    private var rows: PostgresResult?
    private var (position, count) = (0, 0)
    let consumedBytes = 0

    init(_ query: String, isLabel: Bool, database: String) throws {
        let option = isLabel ? "--labels-query" : "--query"
        (self.isLabel, self.option) = (isLabel, option)
        var text = query[...]
        while let last = text.last, last == ";" || last.isWhitespace { text.removeLast() }
        do {
            connection = try PostgresConnection(
                PostgresConfiguration(connectionString: database, applicationName: "redoubt import"))
            try connection.execute("RESET search_path; SET TimeZone = 'UTC'; SET cursor_tuple_fraction = 1")
            try connection.begin(.readOnlySnapshot)
            try connection.query("DECLARE imported NO SCROLL CURSOR FOR SELECT row_to_json(q)::text FROM (\(text)\n) q")
        } catch {
            throw CommandFailure("\(option): \(error)")
        }
    }

    var place: String { "\(option): row \(count)" }

    func next() throws -> ImportRow? {
        if position == rows?.rowCount ?? 0 {
            do {
                rows = try connection.query("FETCH 2000 FROM imported")
            } catch {
                throw CommandFailure("\(option): after row \(count): \(error)")
            }
            position = 0
        }
        guard let rows, position < rows.rowCount else { return nil }
        (position, count) = (position + 1, count + 1)
        var row = try ImportRow(json: Array(try rows.text(position - 1, 0).utf8), isLabel: isLabel)
        // The number of a row can't stand in for it: rows of equal times may come in another order next time.
        if !isLabel { row.id = row.id ?? row[.reference] }
        guard row.id != nil || isLabel else { throw TableError("transaction_id is required, or reference") }
        return row
    }
}
