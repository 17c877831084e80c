import API
import Basics
import Tables

/// A row as versions 0.1 and 0.2 read it, mistakes included. They made its id from these texts.
public struct RowSpelling: Sendable {
    public var microseconds: Int64
    /// The row's id or number, time, customer, merchant, amount and currency.
    public var parts: [String]
    /// They added it to the location.
    public var country: String?

    public init(microseconds: Int64, parts: [String]) { (self.microseconds, self.parts) = (microseconds, parts) }
}

/// The columns that these versions read.
struct SpellingColumns {
    private let time, customer, amount: Int
    private let merchants: [Int]
    private let id, currency, country: Int?
    private let isCSV: Bool

    init?(_ columns: TableColumns, format: TableFormat) {
        let isCSV = format == .csv || format == .xlsx
        func find(_ role: ColumnRole) -> Int? {
            guard isCSV else { return columns.header.firstIndex(of: role.name) }
            return role.names().certain.lazy.compactMap { columns.keys.firstIndex(of: $0) }.first
        }
        let names = ["terminalid", "merchantid", "merchant", "productcd", "namedest"]
        merchants =
            isCSV ? names.compactMap { columns.keys.firstIndex(of: $0) } : [.merchantID, .merchant].compactMap(find)
        guard let time = find(.occurredAt), let customer = find(.userID), let amount = find(.amount), !merchants.isEmpty
        else { return nil }
        (self.time, self.customer, self.amount, self.isCSV) = (time, customer, amount, isCSV)
        (id, currency, country) = (find(.id), find(.currency), isCSV ? find(.country) : nil)
    }

    func spelling(of row: TableRow, _ read: PaymentRow, _ table: MappedTable) -> RowSpelling? {
        func text(_ column: Int) -> String { isCSV ? row.text(column) : String(decoding: row[column], as: UTF8.self) }
        let (forms, keys) = (table.cells.forms, table.columns.keys)
        let microseconds =
            PaymentTable.countedTimes.contains(keys[time])
            ? read.microseconds
            : WrittenTime.readPlain(row.trimmed(time), order: forms.dateOrder) ?? read.microseconds
        guard min(microseconds, read.microseconds) <= table.options.lastSpelledMicroseconds else { return nil }
        var (written, code) = (text(amount), currency.flatMap { text($0).nonEmpty })
        guard let money = read.money, !row[customer].isEmpty else { return nil }
        if isCSV {
            let cell = row.trimmed(amount)
            guard
                let number = DecimalNumber.asWritten(cell, mark: forms.decimalMark)
                    ?? DecimalNumber.asWritten(cell, mark: .point), !number.isNegative
            else { return nil }
            written = (keys[amount] == "transactionamt" ? number.rounded(places: Int(money.exponent)) : number).text
            code = code?.uppercased() ?? (number.unit.isEmpty ? nil : "\(money.currency)")
        }
        var spelling = RowSpelling(
            microseconds: microseconds,
            parts: [
                id.flatMap { isCSV ? text($0) : text($0).nonEmpty } ?? String(read.number),
                isCSV && Self.isStandard(row.trimmed(time)) ? text(time) : RFC3339.text(microseconds), text(customer),
                merchants.first { !row[$0].isEmpty }.map(text) ?? "", written,
                code ?? table.options.mapping.constants[.currency] ?? "EUR",
            ])
        spelling.country = country.flatMap { text($0).nonEmpty }
        return spelling
    }

    /// Whether a valid time is like 2018-04-01T00:00:31Z, perhaps with a space for the T or without the Z.
    private static func isStandard(_ time: UnsafeRawBufferPointer) -> Bool {
        guard time.count >= 19, let last = time.last else { return false }
        return time[4] == UInt8(ascii: "-") && time[13] == UInt8(ascii: ":") && time[16] == UInt8(ascii: ":")
            && (last == UInt8(ascii: "Z") || last &- 0x30 < 10)
            && !time[19...].contains { $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "-") }
    }
}
