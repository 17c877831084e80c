public import API
import Basics
public import Coordinator
public import Ledger

/// Historical payments and labels.
public struct ImportService: LedgerService {
    let coordinator: Coordinator

    /// A batch may wait for the leader's PostgreSQL, which has all the batches before it to write.
    private static let importMilliseconds = 30_000

    /// Returns once the batch is committed on a majority. Repeating it changes nothing.
    ///
    /// - Parameter payments: each has an id.
    public func importBatch(
        _ payments: [SubmittedTransaction], labels: [ImportedLabel<ProposedLabel>], author: Author
    ) async throws(BackendError) -> ImportReceipt {
        try await coordinator.require(.v0_2, for: "imports")
        try await coordinator.check(payments)
        // An export gives the time of a payment that came without one, and an outcome that came later. The cluster may
        // still have that payment, so one that conflicts is tried without the time, the outcome, and both.
        var conflicts: [TransactionID: Int] = [:]
        func commit() async throws(BackendError) -> (UInt64, ImportOutcome) {
            let records = payments.map { payment in
                guard let id = payment.id else { preconditionFailure("an imported payment has an id") }
                var (transaction, attempt) = (payment.transaction, conflicts[id] ?? 0)
                if attempt >= 2 { (transaction.outcome, transaction.outcomeCode) = (nil, nil) }
                return ProposedRecord(
                    sealing: transaction, id: id, isOccurrenceGiven: attempt.isMultiple(of: 2), sealer, blindIndex)
            }
            let made = try await coordinator.commit(
                .import(ProposedImport(records: records, labels: labels)), by: author,
                deadlineMilliseconds: Self.importMilliseconds
            ).map { if case .import(let outcome) = $0 { outcome } else { nil } }
            return (made.index, made.outcome)
        }
        var (index, outcome) = try await commit()
        let references = payments.compactMap(\.transaction.reference)
        for _ in 0..<(payments.contains { $0.transaction.outcome != nil } ? 3 : 1)
        where !outcome.reused.isEmpty && Set(payments.map(\.id)).count == payments.count
            && Set(references).count == references.count
        {
            for id in outcome.reused { conflicts[id, default: 0] += 1 }
            (index, outcome) = try await commit()
        }
        let reused = Set(outcome.reused)
        let named = payments.filter { reused.contains($0.id!) }.compactMap(\.transaction.reference)
        guard named.isEmpty else { throw .referenceReused(named) }
        guard outcome.reused.isEmpty else { throw .transactionIDReused(outcome.reused) }
        var receipt = ImportReceipt()
        (receipt.payments, receipt.duplicates) = (outcome.payments, payments.count - outcome.payments)
        (receipt.labels, receipt.unknownLabels) = (outcome.labels, outcome.unknownLabels)
        receipt.unchangedLabels = labels.count - outcome.labels - outcome.unknownLabels
        receipt.logIndex = index
        return receipt
    }
}
