public import API
import Basics
import Detection
public import Ledger
public import LedgerStore
import Raft
import Security

/// Imports and exports.
extension Coordinator {
    /// A batch may wait for the leader's PostgreSQL, which has all the batches before it to write.
    private static let importMilliseconds = 30_000

    /// Returns once the batch is committed on a majority. Repeating it changes nothing.
    ///
    /// - Parameter payments: each has an id.
    public func importPast(
        _ payments: [SubmittedTransaction], labels: [PastLabel<ProposedLabel>]
    ) async throws(BackendError) -> ImportReceipt {
        if clusterVersion < .v0_2 {
            // This node may only lag.
            try await folded(.linearizable, deadline: requestDeadline)
        }
        guard clusterVersion >= .v0_2 else {
            throw .conflict(code: .upgradeNotFinished, detail: "an import needs the new formats")
        }
        func carry(withoutTime ids: Set<TransactionID>) async throws(BackendError) -> (LogIndex, PastOutcome) {
            let records = payments.map { payment in
                guard let id = payment.id else { preconditionFailure("an imported payment has an id") }
                return ProposedRecord(
                    sealing: payment.transaction, id: id, isOccurrenceGiven: !ids.contains(id), sealer, blindIndex)
            }
            let (index, answer) = try await self.carry(
                .past(ProposedPast(records: records, labels: labels)), deadlineMilliseconds: Self.importMilliseconds)
            guard case .past(let outcome) = answer else { throw .internal("no outcome for a past") }
            return (index, outcome)
        }
        var (index, outcome) = try await carry(withoutTime: [])
        // An export gives the time of a payment that came without one, and the cluster may still have that payment.
        if !outcome.reused.isEmpty, Set(payments.map(\.id)).count == payments.count {
            (index, outcome) = try await carry(withoutTime: Set(outcome.reused))
        }
        guard outcome.reused.isEmpty else { throw .transactionIDReused(outcome.reused) }
        var receipt = ImportReceipt()
        (receipt.payments, receipt.duplicates) = (outcome.payments, payments.count - outcome.payments)
        (receipt.labels, receipt.unknownLabels) = (outcome.labels, outcome.unknownLabels)
        receipt.unchangedLabels = labels.count - outcome.labels - outcome.unknownLabels
        receipt.logIndex = index.rawValue
        return receipt
    }

    /// The matches among the next payments, oldest first. A page may be empty and have a successor.
    public func export(_ query: ExportQuery) async throws(BackendError) -> Page<TransactionView, TransactionCursor> {
        let deadline = requestDeadline
        let floor = try await freshness(.linearizable, deadline: deadline)
        let page = try await reading {
            try await store.oldestTransactions(query, atLeast: floor, deadline: deadline)
        }
        let user = query.userID?.inNormalForm
        let (merchant, merchantID) = (query.merchant?.inNormalForm, query.merchantID?.inNormalForm)
        // Version 0.1 stored texts as they were sent.
        func matches(_ wanted: String?, _ text: String?) -> Bool { wanted == nil || wanted == text?.inNormalForm }
        var views: [TransactionView] = []
        for stored in page.transactions where query.decision ?? stored.decision == stored.decision {
            if let label = query.label, label.rawValue != stored.label?.verdict.name ?? "unlabelled" { continue }
            let view = try view(stored)
            let payment = view.transaction
            if matches(user, payment.userID), matches(merchant, payment.merchant),
                matches(merchantID, payment.merchantID)
            {
                views.append(view)
            }
        }
        return Page(views, next: page.next)
    }
}
