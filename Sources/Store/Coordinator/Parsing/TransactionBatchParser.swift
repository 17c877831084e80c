public import API
import Glibc
import Ledger

/// The lines of newline-delimited JSON. Lines end with LF or CR LF; the last end is optional. Blank lines, which may
/// contain spaces and tabs, are skipped but counted.
package struct NewlineDelimited: Sequence, IteratorProtocol {
    private let bytes: UnsafeRawBufferPointer
    private var start = 0
    private var number = 0

    package init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// Returns the next line that is not blank. Line numbers count from 1.
    package mutating func next() -> (number: Int, line: UnsafeRawBufferPointer)? {
        while start < bytes.count {
            let end =
                memchr(bytes.baseAddress! + start, Int32(UInt8(ascii: "\n")), bytes.count - start)
                .map { UnsafeRawPointer($0) - bytes.baseAddress! } ?? bytes.count
            let line = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
            start = end + 1
            number += 1
            if !line.allSatisfy(Self.isSpace) { return (number, line) }
        }
        return nil
    }

    /// JSON treats the CR at the end of a line as white space too.
    private static func isSpace(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") || byte == UInt8(ascii: "\r")
    }
}

/// Why a body is not a valid batch.
public enum TransactionBatchError: Error, Sendable, Equatable {
    case tooLarge(limitBytes: Int)
    case tooManyLines(limit: Int)
    /// The body has only blank lines.
    case empty
    /// Faults in line order: at most `TransactionBatchParser.maxReportedFaults` out of `total`. `hasSyntaxFault`: at
    /// least one line, listed or not, is not JSON.
    case faults([InputFault], total: Int, hasSyntaxFault: Bool)
}

/// Parses transactions from newline-delimited JSON, one object a line. A transaction id that occurs in two lines is a
/// fault.
public struct TransactionBatchParser: Sendable {
    public static let defaultMaxBytes = 8 * 1024 * 1024
    public static let defaultMaxLines = 10_000
    public static let maxReportedFaults = 100
    /// A low estimate of the bytes of a line, from which room for the transactions is reserved.
    private static let estimatedLineBytes = 128

    public let maxBytes: Int
    /// Blank lines do not count.
    public let maxLines: Int
    private let parser: TransactionParser

    public init(
        maxBytes: Int = TransactionBatchParser.defaultMaxBytes, maxLines: Int = TransactionBatchParser.defaultMaxLines,
        maxLineBytes: Int = TransactionParser.defaultMaxDocumentBytes,
        intake: @escaping @Sendable () -> Intake = { .standard }
    ) {
        precondition(maxBytes > 0 && maxLines > 0, "a batch has at least one byte and one line")
        self.maxBytes = maxBytes
        self.maxLines = maxLines
        parser = TransactionParser(maxDocumentBytes: maxLineBytes, intake: intake)
    }

    /// - Parameter nowMicroseconds: the time of transactions without their own.
    public func parse(
        _ batch: UnsafeRawBufferPointer, nowMicroseconds: Int64
    ) throws(TransactionBatchError) -> [SubmittedTransaction] {
        guard batch.count <= maxBytes else { throw .tooLarge(limitBytes: maxBytes) }
        return try JSONEncoding.withUTF8(batch) { batch throws(TransactionBatchError) in
            try parseLines(batch, nowMicroseconds: nowMicroseconds)
        }
    }

    private func parseLines(
        _ batch: UnsafeRawBufferPointer, nowMicroseconds: Int64
    ) throws(TransactionBatchError) -> [SubmittedTransaction] {
        var transactions: [SubmittedTransaction] = []
        transactions.reserveCapacity(min(maxLines, batch.count / Self.estimatedLineBytes + 1))
        var faults: [InputFault] = []
        var total = 0
        var hasSyntaxFault = false
        var linesOfIDs: [TransactionID: Int] = [:]
        var lines = 0
        func addFaults(_ found: [InputFault]) {
            total += found.count
            faults += found.prefix(Self.maxReportedFaults - faults.count)
        }
        for (number, line) in NewlineDelimited(batch) {
            lines += 1
            guard lines <= maxLines else { throw .tooManyLines(limit: maxLines) }
            do throws(TransactionParserError) {
                let submitted = try parser.parse(line, nowMicroseconds: nowMicroseconds)
                if let id = submitted.id, let first = linesOfIDs.updateValue(number, forKey: id) {
                    addFaults([
                        InputFault(line: number, field: "transaction_id", detail: "is that of line \(first) again")
                    ])
                }
                if total == 0 { transactions.append(submitted) }
            } catch {
                if case .syntax = error { hasSyntaxFault = true }
                addFaults(error.faults(inLine: number))
            }
        }
        guard total == 0 else { throw .faults(faults, total: total, hasSyntaxFault: hasSyntaxFault) }
        guard lines > 0 else { throw .empty }
        return transactions
    }

    /// Like `parse` for raw bytes.
    public func parse(_ batch: [UInt8], nowMicroseconds: Int64) throws(TransactionBatchError) -> [SubmittedTransaction]
    {
        try batch.withUnsafeBufferPointer { buffer throws(TransactionBatchError) in
            try parse(UnsafeRawBufferPointer(buffer), nowMicroseconds: nowMicroseconds)
        }
    }
}

extension TransactionParserError {
    /// The faults of one line of a body.
    package func faults(inLine line: Int?) -> [InputFault] {
        switch self {
        case .tooLarge(let limit): [InputFault(line: line, detail: "the line is longer than \(limit) bytes")]
        case .syntax(let offset, let reason):
            [InputFault(line: line, detail: "not JSON at byte \(offset) of the line: \(reason)")]
        case .fields(let fields): fields.map { InputFault(line: line, field: $0.field, detail: $0.reason) }
        }
    }
}
