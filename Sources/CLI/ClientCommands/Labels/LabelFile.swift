package import API
import Glibc
package import PaymentTables
import Tables

/// The labels of a file, as JSON lines for the API.
package struct LabelFile {
    package static let linesPerRequest = 5_000
    package static let bytesPerRequest = 4 << 20

    package private(set) var lines: [UInt8] = []
    /// The line of the file that each of `lines` comes from.
    package private(set) var numbers: [Int] = []
    /// The rows that have several ids, by their index in `numbers`.
    package private(set) var withFurtherNames: [Int: LabelRow] = [:]
    /// Each row counts by itself, so these don't hold the others back.
    package private(set) var invalid: [LabelResults.Line] = []

    private static let mostInvalid = 100_000

    /// - Parameter path: "-" is standard input.
    package init(path: String, options: ReadingOptions = ReadingOptions()) throws {
        let table = try LabelTable(path: path, options: options)
        var invalid: [LabelResults.Line] = []
        if !options.skipsInvalid {
            table.reader.onInvalidRow = { row, error throws(TableError) in
                guard invalid.count < Self.mostInvalid else {
                    throw TableError(
                        "more than \(Self.mostInvalid) rows are invalid, such as line \(row.line): \(error)", in: path)
                }
                invalid.append(
                    .init(
                        line: row.line, transactionID: nil, status: .invalid, errors: [InputFault(detail: error.reason)]
                    ))
            }
        }
        try table.read { label in
            lines += label.jsonLine
            if label.names.count > 1 { withFurtherNames[numbers.count] = label }
            numbers.append(label.line)
        }
        try table.invalid.finish(options.notice)
        self.invalid = invalid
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
            let end = endOfLine(at: position, in: bytes)
            if lines == linesPerRequest || (lines > 0 && end - start > bytesPerRequest) { cut(position) }
            lines += 1
            position = end
        }
        if lines > 0 { cut(bytes.count) }
        return requests
    }

    /// The index after the next line feed. The C library searches, because this module is not optimised.
    private static func endOfLine(at start: Int, in bytes: [UInt8]) -> Int {
        bytes.withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress, let found = memchr(base + start, 0x0A, bytes.count - start) else {
                return bytes.count
            }
            return base.distance(to: found) + 1
        }
    }
}
