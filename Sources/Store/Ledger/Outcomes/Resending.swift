import Detection
package import Security

/// Recognises payments that are sent again with their outcomes, and first requests that such a repetition has
/// overtaken.
///
/// After a time-out a client can't know whether its payment was stored, so it sends it again with all that it has
/// learned since. The leader compares only fingerprints and refuses that. The receiving node then reads the stored
/// payments and compares their content here. A record that describes a stored payment gets that payment's fingerprint,
/// so the leader takes it for a duplicate, and what it adds becomes a report. So ordinary payments pay nothing for
/// this.
///
/// A team's own topic also repeats a payment whenever its row changes, for example with a corrected address. Such an
/// update describes the stored payment if reference, customer, kind and amount are the same. The payment keeps the
/// values that it was decided with, and gets the update's outcome.
package struct Resending {
    package struct Payment {
        /// The payment with everything that was reported about it.
        var transaction: Transaction
        let fingerprint: UInt64

        package init(_ transaction: Transaction, fingerprint: UInt64) {
            self.transaction = transaction
            self.fingerprint = fingerprint
        }
    }

    private var payments: [TransactionID: Payment]
    /// The payment that has each reference.
    private var holders: [IdempotencyKey: TransactionID]
    private let hasIPFacts: Bool
    /// The index in `records` of each payment that is not stored yet.
    private var newIndexes: [TransactionID: Int] = [:]

    /// All records that were added, to be proposed again.
    package private(set) var records: [ProposedRecord] = []
    /// For each record, the payment that it describes, or nil if the record is new or a conflict.
    package private(set) var matches: [TransactionID?] = []
    /// What records add to their payments, each with the index of its record.
    package private(set) var reports: [(index: Int, report: OutcomeReport)] = []
    /// The references that belong to another payment than the one that their record describes.
    package private(set) var takenReferences: Set<IdempotencyKey> = []

    /// - Parameters:
    ///   - payments: the stored ones that the records may name.
    ///   - holders: which of them has each reference.
    ///   - hasIPFacts: whether this node has added `IPFacts` to the records. They add nothing to a stored payment.
    package init(payments: [TransactionID: Payment], holders: [IdempotencyKey: TransactionID], hasIPFacts: Bool = false)
    {
        self.hasIPFacts = hasIPFacts
        self.payments = payments
        self.holders = holders
    }

    /// - Parameter id: the id that the first request has given the payment, as far as that is known.
    package mutating func add(
        _ record: ProposedRecord, _ transaction: Transaction, isOccurrenceGiven: Bool, firstID id: TransactionID,
        mayBeUpdate: Bool = false
    ) {
        var record = record
        var match: TransactionID?
        let named = payments[id] == nil ? record.references.compactMap { holders[$0] }.first : id
        if let named, let payment = payments[named] {
            var sent = transaction
            if !isOccurrenceGiven { sent.occurredAtMicroseconds = payment.transaction.occurredAtMicroseconds }
            if hasIPFacts { sent.fields = OwnFields(sent.fields.all.filter { !IPFacts.isLookedUp($0.name) }) }
            if mayBeUpdate, sent.isUpdate(of: payment.transaction) { sent = payment.transaction.updated(by: sent) }
            // No reference of the record may belong to another payment.
            let isFree = record.references.allSatisfy { holders[$0] ?? named == named }
            let isUnchanged = record.fingerprint == payment.fingerprint || mayBeUpdate && sent == payment.transaction
            if isUnchanged || (isFree && merge(sent, into: named)) {
                record.fingerprint = payment.fingerprint
                match = named
                for key in record.references { holders[key] = named }
            } else {
                let taken = record.references.filter { holders[$0] != nil && (isFree || holders[$0] != named) }
                takenReferences.formUnion(taken)
            }
        } else {
            // A later record of the same request may repeat it.
            newIndexes[record.id] = records.count
            payments[record.id] = Payment(transaction, fingerprint: record.fingerprint)
            for key in record.references { holders[key] = record.id }
        }
        records.append(record)
        matches.append(match)
    }

    /// Puts the reports about new payments into their records, as if these had come with their outcomes. All reports
    /// that are left can then be committed before the records.
    /// - Returns: whether there were such reports.
    package mutating func completeNewPayments(_ sealer: Sealer) -> Bool {
        let count = reports.count
        for id in Set(reports.map(\.report.id)) {
            guard let index = newIndexes[id], let payment = payments[id] else { continue }
            records[index] = ProposedRecord(
                sealing: payment.transaction, id: id, isOccurrenceGiven: true, sealer, sealer.blindIndex)
            records[index].fingerprint = payment.fingerprint
        }
        reports = reports.filter { newIndexes[$0.report.id] == nil }
        return reports.count < count
    }

    /// Adds what is new in `sent` to the payment, as a report. Returns false if the two contradict each other.
    private mutating func merge(_ sent: Transaction, into id: TransactionID) -> Bool {
        guard var stored = payments[id]?.transaction, sent.isSameAttempt(as: stored),
            let outcome = (sent.outcome ?? stored.outcome).flatMap({ PaymentOutcome(name: $0) })
        else { return false }
        let report = OutcomeReport(
            id: id, outcome: outcome, code: sent.outcomeCode, providerReference: sent.providerReference,
            fields: sent.fields)
        let result = stored.add(report)
        // A record without an outcome can't add anything.
        guard result == .accepted, sent.outcome != nil else { return result == .unchanged }
        payments[id]?.transaction = stored
        reports.append((records.count, report))
        return true
    }
}

extension Transaction {
    fileprivate func isUpdate(of stored: Transaction) -> Bool {
        reference == stored.reference && userID == stored.userID && kind == stored.kind && amount == stored.amount
    }

    /// Returns the payment with the update's outcome. Its `fields` are only those of the update that the payment lacks.
    fileprivate func updated(by update: Transaction) -> Transaction {
        guard update.outcome != nil else { return self }
        var result = self
        result.outcome = update.outcome
        result.outcomeCode = outcomeCode ?? update.outcomeCode
        result.providerReference = providerReference ?? update.providerReference
        let names = Set(fields.all.map(\.name))
        result.fields = OwnFields(update.fields.all.filter { !names.contains($0.name) })
        return result
    }
}
