import Basics
import Detection
public import Ledger
package import LedgerStore
import Raft

/// Finds the stored payments that a request names.
///
/// The state's index and `RecentPayments` answer first, so that a checkout never waits for PostgreSQL. The database is
/// asked only about older payments.
extension Coordinator {
    /// The most keys in one read of the index. This many keep the sequencer's thread busy for a few milliseconds.
    private static let keysOfRead = 200

    /// The id of the stored payment with each reference; nil where there is none.
    public func ids(
        ofReferences references: [String], consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [TransactionID?] {
        let keys = references.map { key(ofReference: $0) }
        let known = try await knownKeys(among: keys, consistency)
        return keys.map { known[$0]?.first }
    }

    /// Looks the reference up among the recent payments, and never waits. The payment may have been deleted by an entry
    /// that this node has yet to apply.
    public func recentID(ofReference reference: String) -> TransactionID? {
        sequencer.recentPayments.holder(ofReference: key(ofReference: reference))
    }

    private func key(ofReference reference: String) -> IdempotencyKey {
        IdempotencyKey(reference: PaymentField.reference.storedForm(of: reference.inNormalForm), blindIndex)
    }

    package func knownKeys(
        among keys: [IdempotencyKey], _ consistency: ReadConsistency
    ) async throws(BackendError) -> [IdempotencyKey: KnownKey] {
        var indexed: [IdempotencyKey: (known: KnownKey, isStored: Bool)] = [:]
        _ = try await lookUpInIndex(keys, consistency, into: &indexed) { [sequencer] key, state in
            guard let known = state.knownKey(key) else { return .absent }
            // The index keeps a deleted payment's reference for a while. So after any deletion, only `RecentPayments`
            // or the database can confirm that the payment exists.
            let isStored = state.control.privacy.deletions == 0 || sequencer.recentPayments[known.first] != nil
            return .found((known: known, isStored: isStored))
        }
        let found = indexed.filter(\.value.isStored).mapValues(\.known)
        let doubtful = indexed.filter { !$0.value.isStored }.mapValues(\.known.first)
        guard !doubtful.isEmpty else { return found }
        let stored = try await query(consistency) { store, index, deadline in
            try await store.lookUp(
                ids: [], keys: Array(doubtful.keys), holders: Array(doubtful.values), atLeast: index,
                deadline: deadline)
        }
        return found.merging(stored.keys) { $1 }
    }

    struct FoundPayment: Sendable {
        /// The payment's newest body: see `Amendment`.
        let body: [UInt8]
        /// The body that the payment came with. If the payment is not recent, this is the newest body too.
        let firstBody: [UInt8]
        let fingerprint: UInt64
        let outcome: OutcomeReport?
        let decision: ScoredDecision
    }

    /// Decrypts the reasons of a stored payment.
    package func scored(_ stored: StoredTransaction) throws(BackendError) -> ScoredDecision {
        do {
            return try stored.scored(sealer)
        } catch {
            throw .internal("the reasons of \(stored.id) can't be opened: \(error)")
        }
    }

    /// Returns the stored payments, with all that was acknowledged before the call.
    func storedPayments(among ids: [TransactionID]) async throws(BackendError) -> [TransactionID: FoundPayment] {
        var found: [TransactionID: FoundPayment] = [:]
        let rest = try await lookUpInIndex(ids, .linearizable, into: &found) { [sequencer, sealer] id, state in
            guard let recent = sequencer.recentPayments[id] else {
                return state.fingerprint(of: id) == nil ? .absent : .unknown
            }
            let record = recent.record
            // After a new key only the database has reasons that can be opened.
            guard let reasons = try? record.storedReasons.opened(for: id, sealer) else { return .unknown }
            return .found(
                FoundPayment(
                    body: recent.body, firstBody: record.body, fingerprint: record.fingerprint, outcome: recent.outcome,
                    decision: ScoredDecision(record.ruling, score: record.score, reasons: reasons)))
        }
        guard !rest.isEmpty else { return found }
        let rows = try await query(.linearizable) { store, index, deadline in
            try await store.transactions(listed: rest.map(\.rawValue), atLeast: index, deadline: deadline)
        }
        for row in rows {
            found[row.id] = FoundPayment(
                body: row.body, firstBody: row.body, fingerprint: row.fingerprint, outcome: row.outcome,
                decision: try scored(row))
        }
        return found
    }

    private enum IndexAnswer<Value: Sendable>: Sendable {
        case found(Value)
        case absent
        /// Only a database can say.
        case unknown
    }

    /// Looks the keys up in the state and adds the results to `found`. Returns the keys that remain unknown.
    private func lookUpInIndex<Key: Sendable, Value: Sendable>(
        _ keys: [Key], _ consistency: ReadConsistency, into found: inout [Key: Value],
        _ look: @escaping @Sendable (Key, LedgerState) -> IndexAnswer<Value>
    ) async throws(BackendError) -> [Key] {
        guard !keys.isEmpty else { return keys }
        try await waitForState(consistency, deadline: requestDeadline)
        var unknown: [Key] = []
        for start in stride(from: 0, to: keys.count, by: Self.keysOfRead) {
            let part = keys[start...].prefix(Self.keysOfRead)
            let answers = try await read { state, _ in part.map { look($0, state) } }
            for (key, answer) in zip(part, answers) {
                if case .found(let value) = answer { found[key] = value }
                if case .unknown = answer { unknown.append(key) }
            }
        }
        return unknown
    }
}
