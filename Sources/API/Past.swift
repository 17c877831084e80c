/// What became of imported payments and labels.
public struct ImportReceipt: Codable, Equatable, Sendable {
    /// New payments, and those that the cluster had already.
    public var payments = 0
    public var duplicates = 0
    /// Labels that took effect.
    public var labels = 0
    /// Labels whose payment has this verdict already, or a label that is not older.
    public var unchangedLabels = 0
    /// Labels of payments that the cluster does not have.
    public var unknownLabels = 0
    /// All of it is committed at or below this index.
    public var logIndex: UInt64 = 0

    public init() {}
}

/// The columns of an export, in their order. Those of a payment have the names that `POST /transactions` takes.
public enum ExportColumn: String, CaseIterable, Sendable {
    case transactionID = "transaction_id"
    case occurredAt = "occurred_at"
    case userID = "user_id"
    case amount, currency, merchant
    case merchantID = "merchant_id"
    case location
    case deviceID = "device_id"
    case ip, channel
    case acceptedAt = "accepted_at"
    case decision, score, reasons, model
    case rulesScore = "rules_score"
    case forestScore = "forest_score"
    case transformerScore = "transformer_score"
    case probability, label
    case labelSource = "label_source"
    case labelledAt = "labelled_at"
}

/// The header fields of a page of an export.
public enum ExportField {
    /// Absent on the last page.
    public static let nextCursor = "Redoubt-Next-Cursor"
    /// The number of payments on the page.
    public static let payments = "Redoubt-Payments"
}
