import Basics
package import Coordinator
import Detection
package import Ledger
import PaymentTables

/// What a record says, before anything is encrypted. It has passed the checks of the API.
package enum RecordEvent: Sendable, Equatable {
    case payment(SubmittedTransaction)
    case outcome(OutcomeReport, of: NamedPayment, at: Int64? = nil)
    case label(ProposedLabel, of: NamedPayment)
    case skipped(RecordSkip)
}

extension RecordEvent {
    /// - Parameter recordTime: for a payment or a label that has no time.
    init(_ row: MappedRecords.Row, of source: TopicSource, recordTime: Int64, now: Int64) throws(RecordFault) {
        switch row {
        case .payment(var row, let hasTime):
            if !hasTime { row.microseconds = recordTime }
            self = .payment(try Self.payment(row, hasTime: hasTime, now: now))
            try addPrefix(of: source)
        case .outcome(let row):
            let name = row.name == row.providerReference ? row.name : source.reference(row.name)
            self = .outcome(try Self.report(row), of: try Self.named([name]), at: row.microseconds)
        case .label(let row):
            // An own id may come twice, as 5001 and as 5001.0.
            let own = [row.id, row.reference].compactMap(\.self)
            let names = row.names.map { name in
                own.contains { name == $0 || name.hasPrefix($0 + ".") } ? source.reference(name) : name
            }
            self = .label(try Self.label(row, recordTime: recordTime, now: now), of: try Self.named(names))
        }
    }

    /// For a payment.
    mutating func addPrefix(of source: TopicSource) throws(RecordFault) {
        guard !source.referencePrefix.isEmpty, case .payment(let submitted) = self,
            let reference = submitted.transaction[.reference]
        else { return }
        var payment = submitted.transaction
        payment[.reference] = source.reference(reference)
        try Self.refuse(payment.validate())
        self = .payment(
            SubmittedTransaction(transaction: payment, id: submitted.id, isOccurrenceGiven: submitted.isOccurrenceGiven)
        )
    }

    private static func payment(_ row: PaymentRow, hasTime: Bool, now: Int64) throws(RecordFault)
        -> SubmittedTransaction
    {
        var payment = Transaction(amount: .noMoney, occurredAtMicroseconds: row.microseconds)
        if let money = row.money {
            guard let currency = Currency(tag: money.currency),
                let amount = Amount(minorUnits: money.minorUnits, currency: currency)
            else { throw RecordFault(.invalidFields, "amount is too large") }
            payment.amount = amount
        }
        let id = row.id.flatMap { TransactionID($0) }
        payment[.reference] = row.reference ?? (id == nil ? row.id : nil)
        payment[.providerReference] = row.providerReference
        payment[.userID] = row.userID
        payment[.merchant] = row.merchant
        payment[.merchantID] = row.merchantID
        payment[.location] = row.location
        payment[.deviceID] = row.deviceID
        payment[.ip] = row.ip
        payment[.channel] = row.channel?.name
        payment[.kind] = row.kind.name
        payment[.outcome] = row.outcome?.name
        payment[.outcomeCode] = row.outcomeCode
        payment.country = row.country
        if !row.fields.isEmpty { payment.fields = OwnFields(row.fields) }
        if !payment.isInNormalForm { payment = payment.inNormalForm }
        try refuse(payment.validate() + payment.faults(arrivingAt: now))
        return SubmittedTransaction(transaction: payment, id: id, isOccurrenceGiven: hasTime)
    }

    private static func report(_ row: OutcomeRow) throws(RecordFault) -> OutcomeReport {
        var faults: [InvalidField] = []
        let code = row.code?.normalOrNil
        let reference = row.providerReference?.normalOrNil
        if let code { Transaction.check(code, .outcomeCode, &faults) }
        if let reference { Transaction.check(reference, .providerReference, &faults) }
        if let reference, TransactionID(reference) != nil {
            faults.append(
                InvalidField(field: "provider_reference", reason: "must not have the form of a transaction_id"))
        }
        // The log's reader has this rule.
        if let code, faults.isEmpty, !ProposedLabel.isValid(source: code) {
            faults.append(InvalidField(field: "outcome_code", reason: "must not contain control characters"))
        }
        try refuse(faults)
        return OutcomeReport(
            id: TransactionID(rawValue: 0), outcome: row.outcome, code: code, providerReference: reference,
            fields: OwnFields(row.fields))
    }

    private static func label(_ row: LabelRow, recordTime: Int64, now: Int64) throws(RecordFault) -> ProposedLabel {
        let source = row.source ?? "kafka"
        guard ProposedLabel.isValid(source: source), !LabelSources.isAnalyst(source) else {
            throw RecordFault(
                .invalidFields,
                "source must have 1 to \(ProposedLabel.maximumSourceLength) printable characters, and must not begin "
                    + "with \"\(LabelSources.verdictPrefix)\", which marks an analyst's own verdict")
        }
        if let time = row.microseconds, let reason = Transaction.fault(ofTime: time, of: "label", arrivingAt: now) {
            try refuse([InvalidField(field: "labelled_at", reason: reason)])
        }
        return ProposedLabel(
            number: 0, id: TransactionID(rawValue: 0), verdict: row.isFraud ? .fraud : .legitimate, source: source,
            labelledAtMicroseconds: row.microseconds ?? recordTime)
    }

    private static func named(_ names: [String]) throws(RecordFault) -> NamedPayment {
        if let id = names.lazy.compactMap({ TransactionID($0) }).first { return .id(id) }
        var faults: [InvalidField] = []
        for name in names { Transaction.check(name, .reference, &faults) }
        try refuse(faults)
        return .references(names)
    }

    private static func refuse(_ faults: [InvalidField]) throws(RecordFault) {
        guard faults.isEmpty else { throw RecordFault(.invalidFields, "\(TransactionParserError.fields(faults))") }
    }
}

extension String {
    fileprivate var normalOrNil: String? {
        let text = inNormalForm
        return text.isEmpty ? nil : text
    }
}
