public import Basics
public import Detection

/// What a payment's body does not say about its `Course`. A label carries it, so that profiles and
/// counters come to the same state whether the label or the outcome is first.
public struct PaymentProgress: Sendable, Equatable {
    public var ruling: Ruling
    /// The outcome that was reported after the payment was stored.
    public let outcome: OutcomeReport?

    public init(_ ruling: Ruling, outcome: OutcomeReport? = nil) {
        self.ruling = ruling
        self.outcome = outcome
    }
}

extension PaymentProgress: ByteCodable {
    public static let minimumByteCount = 3

    public func encode(into writer: inout ByteWriter) { writer.put(ruling, outcome) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        ruling = try reader.next()
        outcome = try reader.readOptional()
    }
}

extension KnownPayment {
    /// The progress for a label of this payment, which must come from `LedgerState.completing`.
    var progress: PaymentProgress { PaymentProgress(ruling, outcome: outcome) }
}

extension LabelEvent {
    package func with(_ progress: PaymentProgress?) -> LabelEvent {
        guard let progress else { return self }
        return LabelEvent(
            payment: payment.with(progress.outcome), verdict: verdict, previous: previous,
            labelledAtMicroseconds: labelledAtMicroseconds, ruling: progress.ruling)
    }
}
