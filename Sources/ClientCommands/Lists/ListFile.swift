import Basics
import Foundation
import Tables

/// The values for a list in a file: one a line, or a column of a table.
package enum ListFile {
    private static let maxBytes = 4 << 20
    /// What the column is called. Case, spaces and punctuation do not matter. Nobody has the first names as an id.
    private static let clearNames = [
        "userid", "customerid", "merchantid", "deviceid", "countrycode", "currencycode",
    ]
    private static let names =
        clearNames + ["value", "entry", "id", "user", "customer", "merchant", "device", "country", "currency"]
    /// These count only for a list of their kind, and go before the others there.
    private static let namesByKind = [
        "ip": ["ip", "ipaddress", "iprange", "cidr", "network"], "email": ["email", "emailaddress"],
        "domain": ["domain", "emaildomain"], "prefix": ["prefix", "bin", "iin"],
        "id": ["card", "fingerprint", "iban"], "text": ["text"],
    ]

    /// - Parameter path: "-" is standard input.
    /// - Parameter kind: that of the list.
    package static func values(_ path: String, kind: String?) throws -> [String] {
        let own = kind.flatMap { namesByKind[$0] } ?? []
        let file = try InputFile.rereadable(path, maxBytes: maxBytes)
        let bytes = try InputFile.bytes(file, maxBytes: maxBytes)
        let values = try InputFile.isPacked(bytes) ? column(of: file, own) : values(in: bytes, of: file, own)
        // A list that is emptied by a failed export would block nobody.
        guard !values.isEmpty else { throw CommandFailure("\(path) has no values.") }
        if let value = values.first(where: { TableRow.isShortened($0.utf8) }) {
            throw CommandFailure(
                "\(path): \(value) is an id that a spreadsheet has shortened. Format the column as text there, and save the "
                    + "file again.")
        }
        return values
    }

    private static func values(in bytes: [UInt8], of path: String, _ own: [String]) throws -> [String] {
        let text = try InputFile.text(path, bytes, as: TypedText.string)
        let lines = text.split(separator: "\n").map(trimmed).filter { !$0.isEmpty }
        if let first = lines.first, isHeader(first, names, own) { return try column(of: path, own) }
        if let header = lines.first(where: { isHeader($0, clearNames) }) {
            throw CommandFailure("\(path): \"\(header)\" looks like a header. Delete the lines above it.")
        }
        guard !hasColumns(lines) else {
            throw CommandFailure(
                "\(path) has several columns and no header: write a name such as \(own.first ?? "user_id") above "
                    + "the one with the values."
            )
        }
        return lines.map(unquoted)
    }

    private static func column(of path: String, _ own: [String]) throws -> [String] {
        let reader = try TableReader(path: path) { header throws(TableError) in
            _ = try column(in: header, own)
            return TableReader.Layout()
        }
        let position = try column(in: reader.header, own)
        var values: [String] = []
        while let value = try reader.next({ row throws(TableError) in row.text(position) }) {
            if !value.isEmpty { values.append(value) }
        }
        StandardError.line("\(values.count) values in the column \(reader.header[position])")
        return values
    }

    private static func column(in header: [String], _ own: [String]) throws(TableError) -> Int {
        let names = header.map(TableReader.columnKey).contains(where: own.contains) ? own : names
        let found = header.indices.filter { names.contains(TableReader.columnKey(header[$0])) }
        guard found.count == 1 else {
            throw TableError(
                found.isEmpty
                    ? "no column is called \(own.first ?? "user_id, merchant_id, device_id, country, currency") or value"
                    : "\(found.map { header[$0] }.joined(separator: " and ")) may both be the values; keep one column")
        }
        return found[0]
    }

    private static func isHeader(_ line: String, _ names: [String], _ own: [String] = []) -> Bool {
        // "Value, Inc." is a merchant.
        let known = (line.contains(", ") ? clearNames : names) + own
        return line.split { ",;\t|".contains($0) }.contains { known.contains(TableReader.columnKey(String($0))) }
    }

    /// Whether every line has the same separator. A comma before a space belongs to a name, such as "Acme, Inc.".
    private static func hasColumns(_ lines: [String]) -> Bool {
        guard lines.count > 1 else { return false }
        return [";", "\t"].contains { mark in lines.allSatisfy { $0.contains(mark) } }
            || lines.allSatisfy { $0.contains(",") && !$0.contains(", ") }
    }

    private static func trimmed(_ text: Substring) -> String { text.trimmingCharacters(in: .whitespaces) }

    /// A spreadsheet may put quotes around each value.
    private static func unquoted(_ text: String) -> String {
        guard text.count > 1, text.first == "\"", text.last == "\"" else { return text }
        return String(text.dropFirst().dropLast()).replacing("\"\"", with: "\"")
    }
}
