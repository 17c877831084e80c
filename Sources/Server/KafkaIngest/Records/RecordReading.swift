public import Ledger

/// What one record of a topic is. It follows from the record and the settings, never from other records.
public enum RecordReading: Sendable, Equatable {
    /// It may repeat a stored payment and add its outcome: see `Resending`.
    case payment(DecodedRecord)
    /// The report's `id` is zero until the reader has found the payment. The time is the outcome's own, if it has one.
    case outcome(OutcomeReport, of: NamedPayment, at: Int64? = nil)
    /// The label's `id` is zero likewise. Its number is the same at every reading.
    case label(ProposedLabel, of: NamedPayment)
    /// The reader counts these.
    case skipped(RecordSkip)
    /// `RecordDecoder.deadLetter` makes the letter.
    case fault(RecordFault)
}

/// How an outcome or a label names its payment.
public enum NamedPayment: Sendable, Hashable {
    case id(TransactionID)
    /// At least one, in their normal form. The first that a payment has counts.
    case references([String])
}

/// Why a record is left out on purpose. The spelling is that of reports and metrics.
public enum RecordSkip: String, Sendable, CaseIterable {
    /// No filter of its topic lets its values pass, or the mapping gives one of them the meaning `skip`.
    case filter
    /// It has no value, or says that a row was deleted.
    case tombstone
}
