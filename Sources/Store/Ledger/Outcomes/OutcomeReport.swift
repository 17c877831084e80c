public import Basics
public import Detection

/// The outcome of a payment that was stored without one.
public struct OutcomeReport: Sendable, Equatable {
    /// The payment's.
    public var id: TransactionID
    public let outcome: PaymentOutcome
    /// As `PaymentField.outcomeCode`.
    public let code: String?

    public init(id: TransactionID, outcome: PaymentOutcome, code: String?) {
        (self.id, self.outcome, self.code) = (id, outcome, code)
    }
}

/// What became of a report. An attempt has one outcome, so a report that comes again can't undo a later one.
public enum ReportResult: UInt8, Sendable, CaseIterable, ByteCodable {
    case accepted, unchanged
    /// The payment has another outcome or another code.
    case conflict
    case unknownTransaction
}

/// A report as the log holds it, with all that counters need of its payment.
public struct LedgerOutcome: Sendable, Equatable {
    public let report: OutcomeReport
    public let userKey: UInt64
    public let ruling: Ruling
    /// Sealed, as in `LedgerRecord`.
    public let body: [UInt8]

    public init(_ report: OutcomeReport, userKey: UInt64, ruling: Ruling, body: [UInt8]) {
        self.report = report
        self.userKey = userKey
        self.ruling = ruling
        self.body = body
    }
}

extension OutcomeReport: ByteCodable {
    public static let minimumByteCount = 18

    public func encode(into writer: inout ByteWriter) {
        id.encode(into: &writer)
        outcome.encode(into: &writer)
        writer.writeOptional(code)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (id, outcome) = try (reader.next(), reader.next())
        code = try Bool(from: &reader) ? reader.readString(where: ProposedLabel.isValid(source:)) : nil
    }
}

extension LedgerOutcome: ByteCodable {
    public static let minimumByteCount = 31

    public func encode(into writer: inout ByteWriter) { writer.put(report, userKey, ruling, body) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (report, userKey, ruling, body) = try (reader.next(), reader.next(), reader.next(), reader.next())
    }
}
