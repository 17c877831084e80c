public import Basics
public import Detection
public import Ledger
public import Security

/// What the receiving node does with a valid payment before it seals it, for the API, Kafka and imports alike.
///
/// It removes placeholders, and finds own fields that do not fit their declared types. Those stay in the payment, where
/// rules read them as unknown: trying a rule must not change what is stored.
///
/// The list of placeholders may change between a payment and its repetition. The fingerprint therefore covers the payment
/// with its placeholders, as it did before version 0.4, and only the body goes without them.
public struct Intake: Sendable {
    /// The intake of a new cluster.
    public static let standard = Intake(placeholders: .standard)

    public let placeholders: Placeholders
    private let removesPlaceholders: Bool
    private let declared: [DeclaredField]

    public init(placeholders: Placeholders, removesPlaceholders: Bool = true, declared: [DeclaredField] = []) {
        self.placeholders = placeholders
        self.removesPlaceholders = removesPlaceholders
        self.declared = declared
    }

    /// The values that no new payment has. Nil until the upgrade to version 0.4 is finished.
    public var removedPlaceholders: Placeholders? { removesPlaceholders ? placeholders : nil }

    /// Returns the fields that had a placeholder.
    @discardableResult
    public func prepare(_ submitted: inout SubmittedTransaction) -> [Placeholders.Field] {
        let original = submitted.transaction
        let removed = removesPlaceholders ? submitted.transaction.remove(placeholders) : []
        if !removed.isEmpty { submitted.withPlaceholders = original }
        let fields = submitted.transaction.fields
        guard !fields.isEmpty else { return removed }
        for field in declared {
            guard let expectation = field.expectation(unmetBy: fields) else { continue }
            let reason = "must be \(expectation), as the rules declare it, and counts as unknown"
            submitted.warnings.append(InvalidField(field: "fields.\(field.name)", reason: reason))
        }
        return removed
    }
}

extension SubmittedTransaction {
    /// What its fingerprint covers.
    public var original: Transaction { withPlaceholders ?? transaction }

    public func sealed(as id: TransactionID, in version: ClusterVersion, _ sealer: Sealer, _ blindIndex: BlindIndex)
        -> ProposedRecord
    {
        var record = ProposedRecord(
            sealing: transaction.asRead(in: version), id: id, isOccurrenceGiven: isOccurrenceGiven, sealer, blindIndex)
        guard let original = withPlaceholders?.asRead(in: version) else { return record }
        let unsealed = ProposedRecord(
            original, id: id, body: TransactionBody.encode(original, blindIndex), sealed: [],
            isOccurrenceGiven: isOccurrenceGiven, blindIndex)
        record.fingerprint = unsealed.fingerprint
        return record
    }
}
