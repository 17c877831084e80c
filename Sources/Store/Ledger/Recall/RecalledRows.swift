package import Basics
package import Detection

/// What the index needs of a stored payment.
package struct RecalledPayment: ByteCodable, Sendable, Equatable {
    package static let minimumByteCount = 40

    package let id: TransactionID
    private let fingerprint: UInt64
    let userKey: UInt64
    private let day: Int32
    package var references: [IdempotencyKey] = []

    package init(id: TransactionID, fingerprint: UInt64, userKey: UInt64, occurredAtMicroseconds: Int64) {
        self.id = id
        self.fingerprint = fingerprint
        self.userKey = userKey
        day = IndexEntry.Payment.day(of: occurredAtMicroseconds)
    }

    func entries(deletions: UInt64) -> [(key: RecordKey, entry: IndexEntry)] {
        let payment = IndexEntry.Payment(userKey: userKey, day: day, deletions: deletions)
        let ofID = IndexEntry(content: fingerprint, lifetime: .payment(payment))
        let ofReference = IndexEntry(content: fingerprint, lifetime: .payment(payment), payments: (id, 1))
        return [(RecordKey(id), ofID)] + references.map { (RecordKey($0), ofReference) }
    }

    package func encode(into writer: inout ByteWriter) { writer.put(id, fingerprint, userKey, day, references) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try reader.next()
        fingerprint = try reader.next()
        userKey = try reader.next()
        day = try reader.next()
        references = try reader.next()
    }
}

/// A stored Idempotency-Key.
package struct RecalledKey: ByteCodable, Sendable, Equatable {
    package static let minimumByteCount = IdempotencyKey.minimumByteCount + KnownKey.minimumByteCount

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

    package func encode(into writer: inout ByteWriter) { writer.put(key, known) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) { try self.init(reader.next(), reader.next()) }
}

extension Records {
    /// Adds stored rows to the index. An entry that is there already is the newer one.
    package mutating func index(_ payments: [RecalledPayment], _ keys: [RecalledKey], afterDeletions deletions: UInt64)
    {
        let entries = payments.flatMap { $0.entries(deletions: deletions) } + keys.map(\.entry)
        prefetch(entries.map(\.key))
        for (key, entry) in entries where self[entry: key] == nil { self[entry: key] = entry }
    }
}

/// A profile that was made again. Only its leader has read the other two parts.
package struct RecalledCustomer: ByteCodable, Sendable, Equatable {
    /// What had been reported of a payment when it was read.
    package struct Facts: ByteCodable, Sendable, Equatable {
        package static let minimumByteCount = 18

        let id: TransactionID
        let verdict: Verdict?
        /// An outcome never changes.
        let hasOutcome: Bool

        package init(id: TransactionID, verdict: Verdict?, hasOutcome: Bool) {
            self.id = id
            self.verdict = verdict
            self.hasOutcome = hasOutcome
        }

        package func encode(into writer: inout ByteWriter) {
            id.encode(into: &writer)
            writer.writeVerdict(verdict)
            hasOutcome.encode(into: &writer)
        }

        package init(from reader: inout ByteReader) throws(MalformedBytes) {
            try self.init(id: reader.next(), verdict: reader.readVerdict(), hasOutcome: reader.next())
        }
    }

    package static let minimumByteCount = RecalledProfile.minimumByteCount + 12

    package let recalled: RecalledProfile
    /// The payments in the profile that it replaces.
    let knownPayments: Int64
    var facts: [Facts]

    package func encode(into writer: inout ByteWriter) { writer.put(recalled, knownPayments, facts) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        recalled = try reader.next()
        knownPayments = try reader.next()
        facts = try reader.next()
    }
}
