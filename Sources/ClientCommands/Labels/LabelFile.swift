import API
import Basics
import Foundation
import Tables

/// Labels in a file, as JSON lines. Other forms are converted: an array of objects, and a table.
package struct LabelFile {
    package static let linesPerRequest = 5_000
    package static let bytesPerRequest = 4 << 20
    private static let maxBytes = 1 << 30

    package private(set) var lines: [UInt8]
    /// The line of the file that each of `lines` comes from; nil if they are the file's own.
    package private(set) var numbers: [Int]?

    /// - Parameter path: "-" is standard input.
    package init(path: String) throws {
        let path = try InputFile.rereadable(path, maxBytes: Self.maxBytes)
        let bytes = try InputFile.bytes(path, maxBytes: Self.maxBytes)
        let isPacked = InputFile.isPacked(bytes)
        lines = try isPacked ? [] : InputFile.text(path, bytes, as: TypedText.utf8)
        switch lines.first(where: { ![0x20, 0x09, 0x0A].contains($0) }) {
        case nil where !isPacked, UInt8(ascii: "{"): break
        case UInt8(ascii: "["): try unwrapArray(path)
        default: try readTable(path)
        }
    }

    private mutating func unwrapArray(_ path: String) throws {
        guard let objects = try? JSONSerialization.jsonObject(with: Data(lines)) as? [[String: Any]] else {
            throw CommandFailure("\(path) begins like a JSON array and is no array of objects.")
        }
        lines = []
        for object in objects {
            lines += try JSONSerialization.data(withJSONObject: object, options: .sortedKeys) + [UInt8(ascii: "\n")]
        }
    }

    private mutating func readTable(_ path: String) throws {
        let reader = try TableReader(path: path) { header throws(TableError) in
            TableReader.Layout(times: try [Columns(header).labelledAt].compactMap { $0 })
        }
        let columns = try Columns(reader.header)
        lines = []
        numbers = []
        while let (line, label) = try reader.next({ row throws(TableError) in
            (row.line, try columns.json(row, reader))
        }) {
            lines += label + [UInt8(ascii: "\n")]
            numbers?.append(line)
        }
    }

    private struct Columns {
        /// There is at least one of these two.
        let transaction, reference: Int?
        let label: Int
        /// The label's column is named like is_fraud.
        let asksForFraud: Bool
        let source, labelledAt: Int?

        init(_ header: [String]) throws(TableError) {
            let names = header.map(TableReader.columnKey)
            func find(_ known: String...) -> Int? { names.firstIndex { known.contains($0) } }
            (transaction, reference) = (find("transactionid", "transaction", "txid"), find("reference"))
            guard [transaction, reference] != [nil, nil], let label = find("label", "isfraud", "fraud") else {
                throw TableError(
                    "neither JSON lines nor a table with the columns transaction_id (or reference) and label")
            }
            self.label = label
            asksForFraud = names[label].hasSuffix("fraud")
            source = find("source")
            labelledAt = find("labelledat", "labeledat")
        }

        /// A cell that is no label stays as it is, so that the cluster refuses this line alone.
        func json(_ row: TableRow, _ reader: TableReader) throws(TableError) -> [UInt8] {
            let time = try labelledAt.flatMap { row[$0].isEmpty ? nil : $0 }.map { column throws(TableError) in
                RFC3339.text(try reader.time(row, column))
            }
            var json = JSONWriter()
            json.object { json in
                let id = transaction.map(row.text) ?? ""
                if id.isEmpty, let reference {
                    json.field("reference", row.text(reference))
                } else {
                    json.field("transaction_id", id)
                }
                json.field(
                    "label",
                    row.flag(label, isAnswer: asksForFraud).map { $0 ? "fraud" : "legitimate" } ?? row.text(label))
                if let source, !row[source].isEmpty { json.field("source", row.text(source)) }
                if let time { json.field("labelled_at", time) }
            }
            return json.bytes
        }
    }
}

// MARK: - Requests

extension LabelFile {
    package struct Request: Equatable {
        package var lines: [UInt8]
        /// Before this part.
        package var linesBefore: Int
    }

    /// The lines, cut into requests at line ends.
    package static func requests(_ bytes: [UInt8]) -> [Request] {
        var requests: [Request] = []
        var start = 0
        var lines = 0
        var linesBefore = 0
        var position = 0
        func cut(_ end: Int) {
            let part = Array(bytes[start..<end])
            // A request without a label would be refused.
            if part.contains(where: { ![0x20, 0x09, 0x0A, 0x0D].contains($0) }) {
                requests.append(Request(lines: part, linesBefore: linesBefore))
            }
            start = end
            linesBefore += lines
            lines = 0
        }
        while position < bytes.count {
            let end = bytes[position...].firstIndex(of: 0x0A).map { $0 + 1 } ?? bytes.count
            if lines == linesPerRequest || (lines > 0 && end - start > bytesPerRequest) { cut(position) }
            lines += 1
            position = end
        }
        if lines > 0 { cut(bytes.count) }
        return requests
    }
}
