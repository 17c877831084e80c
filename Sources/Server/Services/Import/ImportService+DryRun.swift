public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import LedgerStore

extension ImportService {
    /// What `importBatch` would answer now. It does not compare the content of payments that the cluster has.
    public func dryRun(
        _ payments: [SubmittedTransaction], labels: [ProposedLabel]
    ) async throws(BackendError) -> ImportReceipt {
        let records = payments.compactMap { payment in payment.id.map { payment.sealed(as: $0, sealer, blindIndex) } }
        let erased = try await coordinator.read { [sealer] state, _ in
            Set(records.filter { state.wasErased($0, sealer) }.map(\.id))
        }
        let stored = try await stored(among: records.map(\.id))
        let holders = try await coordinator.knownKeys(among: records.flatMap(\.references), .linearizable)
        var receipt = ImportReceipt()
        var new: Set<TransactionID> = []
        for record in records where !erased.contains(record.id) {
            let isKnown = stored.contains(record.id) || record.references.contains { holders[$0] != nil }
            if isKnown || !new.insert(record.id).inserted { receipt.duplicates += 1 }
        }
        receipt.payments = new.count
        receipt.erased = erased.isEmpty ? nil : erased.count
        receipt.erasedPayments = erased.isEmpty ? nil : erased.sorted().map(\.description)

        let labelled = labels.map(\.id).filter { !new.contains($0) }
        let found = try await coordinator.query(.linearizable) {
            try await $0.payments(labelled, atLeast: $1, deadline: $2)
        }
        var newest = found.labelledAtMicroseconds.filter { found.payments[$0.key]?.verdict != nil }
        for label in labels {
            if !new.contains(label.id), found.payments[label.id] == nil {
                receipt.unknownLabels += 1
            } else if label.labelledAtMicroseconds > newest[label.id] ?? .min {
                newest[label.id] = label.labelledAtMicroseconds
                receipt.labels += 1
            } else {
                receipt.unchangedLabels += 1
            }
        }
        return receipt
    }
}
