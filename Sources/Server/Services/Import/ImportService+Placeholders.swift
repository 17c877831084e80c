import Coordinator
import Detection
import Ledger
import LedgerStore

extension ImportService {
    /// The fingerprints of the stored payments that these lines repeat. A fingerprint covers the placeholders that its
    /// payment came with, which an export lacks. So only the content shows that an exported line is a repetition.
    func fingerprints(ofStored payments: [SubmittedTransaction], among ids: [TransactionID])
        async throws(BackendError) -> [TransactionID: UInt64]
    {
        let (known, stored) = try await coordinator.query(.linearizable) {
            (
                try await $0.lookUp(ids: ids, keys: [], atLeast: $1, deadline: $2),
                try await $0.payments(ids, atLeast: $1, deadline: $2)
            )
        }
        var fingerprints: [TransactionID: UInt64] = [:]
        for payment in payments {
            guard let id = payment.id, var content = try content(of: id, in: stored) else { continue }
            var line = payment.original
            line.country = line.understoodCountry
            content.country = content.understoodCountry
            if line == content { fingerprints[id] = known.ids[id] }
        }
        return fingerprints
    }
}
