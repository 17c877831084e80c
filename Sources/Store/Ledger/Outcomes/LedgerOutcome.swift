public import Basics
public import Detection

/// A report as the log holds it, with all that profiles and counters need of its payment.
public struct LedgerOutcome: Sendable, Equatable {
    /// With the code that the payment has afterwards, and without details.
    public let report: OutcomeReport
    public let userKey: UInt64
    public package(set) var ruling: Ruling
    /// The payment's newest body before this report. Sealed, as in `LedgerRecord`.
    public let body: [UInt8]
    /// The payment's previous report. Like the next three, from version 0.4 on.
    public package(set) var earlier: OutcomeReport?
    public package(set) var verdict: Verdict?
    public package(set) var amendment: Amendment?
    /// Those of the payment, if this report changes its course. Only the log has them.
    package var predictions: [ModelPrediction] = []

    public init(_ report: OutcomeReport, userKey: UInt64, ruling: Ruling, body: [UInt8]) {
        precondition(!report.hasDetails, "the log holds details only sealed")
        self.report = report
        self.userKey = userKey
        self.ruling = ruling
        self.body = body
    }
}

/// A payment's body again, with the provider's reference and the fields that a report has added.
///
/// The first body stays, because backtests and training must see a payment as it was judged. Everything else reads the
/// newest body in its place, and so needs no code for late fields. An amendment only adds, so each is longer than the
/// body before it.
public struct Amendment: Sendable, Equatable {
    /// Sealed, as in `LedgerRecord`.
    public let body: [UInt8]
    /// Names the payment from now on.
    public let reference: IdempotencyKey?
    /// The payment's, which is stored with each of its references.
    public let fingerprint: UInt64

    package init(body: [UInt8], reference: IdempotencyKey? = nil, fingerprint: UInt64) {
        self.body = body
        self.reference = reference
        self.fingerprint = fingerprint
    }
}

extension LedgerOutcome: ByteCodable {
    public static let minimumByteCount = 31
    /// In the byte of the ruling: the parts of version 0.4 follow.
    private static let extendedFlag: UInt8 = 128

    public func encode(into writer: inout ByteWriter) {
        let isExtended = earlier != nil || verdict != nil || amendment != nil || !predictions.isEmpty
        writer.put(report, userKey, ruling.rawValue | (isExtended ? Self.extendedFlag : 0), body)
        if isExtended { writer.put(earlier, verdict, amendment, predictions) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        report = try reader.next()
        userKey = try reader.read()
        let byte = try reader.read(UInt8.self)
        guard let ruling = Ruling(rawValue: byte & ~Self.extendedFlag) else {
            throw MalformedBytes(offset: reader.offset - 1, reason: "an unknown ruling")
        }
        self.ruling = ruling
        body = try reader.next()
        guard byte & Self.extendedFlag != 0 else { return }
        earlier = try reader.readOptional()
        verdict = try reader.readOptional()
        amendment = try reader.readOptional()
        predictions = try reader.readArray(atMost: ModelRole.allCases.count)
    }
}

extension Amendment: ByteCodable {
    public static let minimumByteCount = 13

    public func encode(into writer: inout ByteWriter) { writer.put(body, reference, fingerprint) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        body = try reader.next()
        reference = try reader.readOptional()
        fingerprint = try reader.read()
    }
}
