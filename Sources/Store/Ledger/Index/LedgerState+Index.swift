import Basics
import Detection

/// What the index needs of a payment.
struct IndexedPayment {
    let id: TransactionID
    let fingerprint: UInt64
    let userKey: UInt64
    let occurredAtMicroseconds: Int64
    let references: ReferenceKeys

    /// Returns the keys of the index that show whether the payments are known.
    static func keys(of payments: some Sequence<IndexedPayment>) -> [RecordKey] {
        payments.reduce(into: []) { keys, payment in
            keys.append(RecordKey(payment.id))
            for reference in payment.references { keys.append(RecordKey(reference)) }
        }
    }

    func entry(deletions: UInt64) -> IndexEntry {
        let userKey = IndexEntry.Payment.shortKey(ofUser: userKey)
        let day = IndexEntry.Payment.day(of: occurredAtMicroseconds)
        return IndexEntry(
            content: fingerprint, lifetime: .payment(.init(userKey: userKey, day: day, deletions: deletions)))
    }
}

extension ProposedRecord {
    var indexed: IndexedPayment {
        IndexedPayment(
            id: id, fingerprint: fingerprint, userKey: userKey, occurredAtMicroseconds: occurredAtMicroseconds,
            references: references)
    }
}

extension LedgerRecord {
    var indexed: IndexedPayment {
        IndexedPayment(
            id: id, fingerprint: fingerprint, userKey: userKey, occurredAtMicroseconds: occurredAtMicroseconds,
            references: references)
    }
}

/// The index of ids, references, Idempotency-Keys and labels' numbers.
///
/// The leader must recognise a repetition without asking PostgreSQL. So the index is part of the replicated records,
/// and evicts nothing for lack of room. Only a log entry removes something from it, such as a `RecordSweep` or an
/// `ImportDeletion`.
extension LedgerState {
    package func fingerprint(of id: TransactionID) -> UInt64? { records[entry: RecordKey(id)]?.content }

    /// Whether the index has the payment, and it was stored when `PrivacyState.deletions` was at least `deletions`.
    public func wasStored(_ id: TransactionID, afterDeletions deletions: UInt64) -> Bool {
        guard case .payment(let payment) = records[entry: RecordKey(id)]?.lifetime else { return false }
        return payment.deletions >= deletions
    }

    /// Looks up an Idempotency-Key or a reference. The reference of a deleted payment stays until the next
    /// `RecordSweep`.
    package func knownKey(_ key: IdempotencyKey) -> KnownKey? {
        guard let entry = records[entry: RecordKey(key)], let payments = entry.payments else { return nil }
        let time: Int64 = if case .since(let start) = entry.lifetime { start } else { 0 }
        return KnownKey(
            first: payments.first, count: Int(payments.count), fingerprint: entry.content, acceptedAtMicroseconds: time)
    }

    func outcome(ofLabel number: UInt64) -> LabelOutcome? {
        guard let entry = records[entry: RecordKey(.labelNumber, number)] else { return nil }
        return LabelOutcome(rawValue: UInt8(clamping: entry.content))
    }

    mutating func prefetch(_ payments: some Sequence<IndexedPayment>) {
        records.prefetch(IndexedPayment.keys(of: payments))
    }

    mutating func prefetchPayments(of groups: [ProposedGroup]) {
        for group in groups {
            if let prepared = group.prepared { records.prefetch(prepared.keys, from: prepared.events.records) }
        }
        prefetch(groups.lazy.filter { $0.prepared == nil }.flatMap(\.records).map(\.indexed))
    }

    mutating func insertID(of payment: IndexedPayment) {
        control.transactionCount += 1
        records[entry: RecordKey(payment.id)] = payment.entry(deletions: control.privacy.deletions)
    }

    mutating func insertReferences(of payment: IndexedPayment) {
        for reference in payment.references {
            var entry = payment.entry(deletions: control.privacy.deletions)
            entry.payments = (payment.id, 1)
            records[entry: RecordKey(reference)] = entry
        }
    }

    mutating func insert(_ key: LedgerKey, at time: Int64) {
        records[entry: RecordKey(key.key)] = IndexEntry(
            content: key.fingerprint, lifetime: .since(time), payments: (key.first, UInt32(key.count)))
    }

    mutating func insertNumber(of label: LedgerLabel, at time: Int64) {
        guard let number = label.number else { return }
        records[entry: RecordKey(.labelNumber, number)] = IndexEntry(
            content: UInt64(label.outcome.rawValue), lifetime: .since(time))
    }
}
