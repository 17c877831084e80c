import Detection
import Foundation
import Tables

/// Finds the column of a table that has the values for a list. Case, spaces and punctuation do not matter in its name.
struct ListColumn {
    /// Words that always mark a header row. Each has the kind of its list.
    private static let clearNames = [
        "userid": "user", "customerid": "user", "merchantid": "merchant", "deviceid": "device",
        "countrycode": "country", "currencycode": "currency",
    ]
    private static let names: [String] =
        Array(clearNames.keys) + [
            "value", "entry", "id", "user", "customer", "merchant", "device", "country", "currency",
        ]
    /// These count only for a list of their kind, and go before the others there.
    private static let namesByKind = [
        "ip": ["ip", "ipaddress", "iprange", "cidr", "network"], "email": ["email", "emailaddress"],
        "domain": ["domain", "emaildomain"], "prefix": ["prefix", "bin", "iin"],
        "id": ["card", "fingerprint", "iban"], "text": ["text"],
    ]
    /// These count only for a column that is alone.
    private static let lastNames = ["email", "emailaddress", "account", "accountid", "username", "merchantname"]
    /// These columns never have the values.
    private static let remarks = ["", "reason", "comment", "note", "notes", "date", "since", "until", "createdat"]

    let kind: String?
    /// As `--column` has it.
    let given: String?

    private var own: [String] { kind.flatMap { Self.namesByKind[$0] } ?? [] }
    private var last: [String] { kind == "text" ? [] : Self.lastNames }
    var example: String {
        own.first ?? kind.map { ["country", "currency"].contains($0) ? $0 : $0 + "_id" } ?? "user_id"
    }

    /// The kind of list for which a column with this key is meant; nil if it may be any.
    private static func kind(of key: String) -> String? {
        if clearNames.values.contains(key) { return key }
        let synonyms = ["customer": "user", "username": "user", "merchantname": "merchant"]
        return clearNames[key] ?? synonyms[key] ?? namesByKind.first { $0.value.contains(key) }?.key
    }

    private func isForeign(_ key: String) -> Bool {
        guard given == nil, let kind, let meant = Self.kind(of: key) else { return false }
        // Shops use these as ids.
        let isID = meant == "email" && ["user", "id"].contains(kind) || key == "fingerprint" && kind == "device"
        return meant != kind && !isID
    }

    /// Whether one of the columns is meant for another kind of list.
    func hasForeignName(_ header: [String]) -> Bool { header.map(TableReader.columnKey).contains(where: isForeign) }

    static func cells(of line: String) -> [Substring] { line.split { ",;\t|".contains($0) } }

    /// Whether a cell can only be an entry, and no column's name.
    func isPlainlyEntry(_ cell: Substring) -> Bool {
        let text = cell.trimmingCharacters(in: CharacterSet(charactersIn: " \""))
        switch kind {
        case "ip": return IPRange(text) != nil
        case "email": return text.dropFirst().dropLast().contains("@") && !text.contains(" ")
        default: return false
        }
    }

    /// - Parameter isFirst: below other lines, a single word such as "customer" is a value.
    func isHeader(_ line: String, isFirst: Bool) -> Bool {
        let keys = Self.cells(of: line).map { TableReader.columnKey(String($0)) }
        if keys.contains(where: { Self.clearNames[$0] != nil }) { return true }
        guard isFirst || keys.count > 1, !Self.cells(of: line).contains(where: isPlainlyEntry) else { return false }
        // Below other countries, ID is Indonesia.
        if kind == "country", !isFirst, !keys.contains("country"), Self.cells(of: line).contains("ID") { return false }
        // "Value, Inc." is a merchant.
        let known: [String] = line.contains(", ") ? own + ["id"] : own + Self.names + last
        // "Network" may be a merchant or a text.
        let takesWords = kind == "merchant" || kind == "text"
        return keys.contains(where: known.contains) || isFirst && !takesWords && keys.contains(where: isForeign)
    }

    /// The columns that may have the values; at least one.
    func candidates(in header: [String]) throws(TableError) -> [Int] {
        if let given, header.contains(given) { return header.indices.filter { header[$0] == given } }
        let keys = header.map(TableReader.columnKey)
        var choices = [own, Self.names, keys.count == 1 ? last : []]
        if let given { choices = [[TableReader.columnKey(given)].filter { !$0.isEmpty }] }
        // Beside user_id, id may be that of the row.
        let hasClearName =
            given == nil && kind != nil
            && keys.contains { Self.clearNames[$0] == kind || isForeign($0) && $0.hasSuffix("id") }
        let ruledOut = keys.filter(isForeign) + (hasClearName ? ["id"] : [])
        for names in choices {
            let found = keys.indices.filter { names.contains(keys[$0]) && !ruledOut.contains(keys[$0]) }
            if !found.isEmpty { return found }
        }
        throw TableError(
            "no column is called \(given ?? "\(example) or value"); name one with --column: "
                + header.prefix(20).joined(separator: ", "))
    }

    func position(in header: [String]) throws(TableError) -> Int {
        let found = try candidates(in: header)
        guard found.count == 1 else {
            throw TableError(
                "\(found.map { header[$0] }.joined(separator: " and ")) may both be the values; name one with --column")
        }
        return found[0]
    }

    /// Refuses small or nearly consecutive numbers under `id` if another column may have the values.
    func checkForRowNumbers(_ values: [String], at position: Int, of header: [String]) throws(TableError) {
        guard given == nil, ["id", "entry"].contains(TableReader.columnKey(header[position])) else { return }
        let others = header.filter { $0 != header[position] && !Self.remarks.contains(TableReader.columnKey($0)) }
        let numbers = values.compactMap { UInt32($0) }.map { Int($0) }
        guard !others.isEmpty, numbers.count == values.count, let least = numbers.min(), let most = numbers.max(),
            most <= 10 * numbers.count || (1..<2 * numbers.count).contains(most - least)
        else { return }
        throw TableError(
            "the column \(header[position]) looks like row numbers; name the column of the values with --column: "
                + header.prefix(20).joined(separator: ", "))
    }
}
