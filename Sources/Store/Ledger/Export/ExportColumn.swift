/// A column of an export. The columns for a payment's fields have the names that `POST /transactions` accepts.
public enum ExportColumn: Equatable, Sendable {
    /// What the cluster knows of a payment beside its fields.
    public enum Result: String, CaseIterable, Sendable {
        case acceptedAt = "accepted_at"
        case decision, score, reasons, model
        case rulesScore = "rules_score"
        case forestScore = "forest_score"
        case transformerScore = "transformer_score"
        case probability, label
        case labelSource = "label_source"
        case labelledAt = "labelled_at"
    }

    case field(PaymentField)
    case result(Result)
    /// What became of the payment.
    case course

    /// Programs rely on the positions of the columns, so a new field must follow the course.
    public static let all: [ExportColumn] = {
        let first: [PaymentField] = [
            .transactionID, .occurredAt, .userID, .amount, .currency, .merchant, .merchantID, .location, .deviceID, .ip,
            .channel,
        ]
        let later = PaymentField.allCases.filter { !first.contains($0) }
        return first.map(field) + Result.allCases.map(result) + later.map(field) + [.course]
    }()

    public var name: String {
        switch self {
        case .field(let field): field.name
        case .result(let result): result.rawValue
        case .course: "course"
        }
    }
}
