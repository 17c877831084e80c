import Basics
package import Detection

/// What the index needs of a stored payment.
package struct StoredPaymentRow: Sendable {
    package let id: TransactionID
    private let fingerprint: UInt64
    private let userKey: UInt64
    private let day: Int32
    package var references: [IdempotencyKey] = []

    package init(id: TransactionID, fingerprint: UInt64, userKey: UInt64, occurredAtMicroseconds: Int64) {
        self.id = id
        self.fingerprint = fingerprint
        self.userKey = userKey
        day = IndexEntry.Payment.day(of: occurredAtMicroseconds)
    }

    func entries(deletions: UInt64) -> [(key: RecordKey, entry: IndexEntry)] {
        let shortKey = IndexEntry.Payment.shortKey(ofUser: userKey)
        let payment = IndexEntry.Payment(userKey: shortKey, day: day, deletions: deletions)
        let ofID = IndexEntry(content: fingerprint, lifetime: .payment(payment))
        let ofReference = IndexEntry(content: fingerprint, lifetime: .payment(payment), payments: (id, 1))
        return [(RecordKey(id), ofID)] + references.map { (RecordKey($0), ofReference) }
    }
}

/// A stored Idempotency-Key.
package struct StoredKeyRow: Sendable {
    package let key: IdempotencyKey
    private let known: KnownKey

    package init(_ key: IdempotencyKey, _ known: KnownKey) {
        self.key = key
        self.known = known
    }

    var entry: (key: RecordKey, entry: IndexEntry) {
        let entry = IndexEntry(
            content: known.fingerprint, lifetime: .since(known.acceptedAtMicroseconds),
            payments: (known.first, UInt32(known.count)))
        return (RecordKey(key), entry)
    }
}

extension Records {
    /// Adds stored rows to the index. An entry that the index has already is newer, and stays.
    package mutating func index(
        _ payments: [StoredPaymentRow], _ keys: [StoredKeyRow], afterDeletions deletions: UInt64
    ) {
        let entries = payments.flatMap { $0.entries(deletions: deletions) } + keys.map(\.entry)
        prefetch(entries.map(\.key))
        for (key, entry) in entries where self[entry: key] == nil { self[entry: key] = entry }
    }
}
