import Basics
import Detection

/// What the state keeps of a transaction id, a reference, an Idempotency-Key or a label's number, so that it knows them
/// when they come again.
struct IndexEntry {
    /// How long the entry stays. A `RecordSweep` removes it afterwards.
    enum Lifetime {
        /// As long as its payment is stored.
        case payment(Payment)
        /// For `IdempotencyKey.lifetimeMicroseconds` after this time.
        case since(Int64)
        /// For ever: see `LedgerState.wasErased`.
        case erased(at: Int64)

        fileprivate enum Tag: UInt8, ByteCodable { case since, payment, erased }
    }

    /// Enough to find the entries whose payments an erasure or retention may have deleted.
    struct Payment {
        /// The customer's key. A new payment gets only its `shortKey`, which backups may keep for a while after an
        /// erasure. Stored entries may have the whole key.
        let userKey: UInt64
        /// The day on which it occurred, since 1970.
        let day: Int32
        /// `PrivacyState.deletions` when the payment was stored. Only a later deletion can have removed it.
        let deletions: UInt64

        /// A short key has the lower 32 bits of the customer's key.
        private static let shortKeyMask: UInt64 = 0xFFFF_FFFF
        private static let dayMicroseconds: Int64 = 86_400_000_000

        static func shortKey(ofUser key: UInt64) -> UInt64 { key & shortKeyMask }

        var hasShortKey: Bool { userKey == Self.shortKey(ofUser: userKey) }

        /// With a short key, also true for the few other customers who have the same.
        func belongs(toUser key: UInt64) -> Bool { userKey == key || userKey == Self.shortKey(ofUser: key) }

        static func day(of microseconds: Int64) -> Int32 { Int32(clamping: microseconds / dayMicroseconds) }
    }

    /// The fingerprint of what was sent. For a label's number, it is the label's outcome, and for a tombstone
    /// `PrivacyState.deletions` after its erasure.
    let content: UInt64
    var lifetime: Lifetime
    /// The payments of a reference or an Idempotency-Key.
    var payments: (first: TransactionID, count: UInt32)?

    func hasEnded(at time: Int64) -> Bool {
        guard case .since(let start) = lifetime else { return false }
        return start <= time - IdempotencyKey.lifetimeMicroseconds
    }
}

extension IndexEntry: ByteCodable {
    /// Enough bytes for an entry without `payments`, and for one with them.
    fileprivate static let shortCapacity = 32
    fileprivate static let longCapacity = 64

    func encode(into writer: inout ByteWriter) {
        writer.write(content)
        switch lifetime {
        case .payment(let payment):
            Lifetime.Tag.payment.encode(into: &writer)
            writer.write(payment.userKey)
            writer.write(payment.day)
            writer.write(payment.deletions)
        case .since(let start):
            writer.put(Lifetime.Tag.since, start)
        case .erased(let time):
            writer.put(Lifetime.Tag.erased, time)
        }
        guard let payments else { return }
        writer.write(payments.first.rawValue)
        writer.write(payments.count)
    }

    /// Reads to the end of the bytes, because nothing else shows whether the entry has `payments`.
    init(from reader: inout ByteReader) throws(MalformedBytes) {
        content = try reader.read()
        switch try Lifetime.Tag(from: &reader) {
        case .payment:
            lifetime = try .payment(Payment(userKey: reader.read(), day: reader.read(), deletions: reader.read()))
        case .since: lifetime = .since(try reader.read())
        case .erased: lifetime = .erased(at: try reader.read())
        }
        guard !reader.isAtEnd else {
            payments = nil
            return
        }
        let first = try TransactionID(from: &reader)
        let count = try reader.read(UInt32.self)
        payments = (first, count)
    }
}

extension Records {
    subscript(entry key: RecordKey) -> IndexEntry? {
        get { decoded(key) }
        set {
            let capacity = newValue?.payments == nil ? IndexEntry.shortCapacity : IndexEntry.longCapacity
            var writer = ByteWriter(reservingCapacity: capacity)
            newValue?.encode(into: &writer)
            self[bytes: key] = writer.bytes
        }
    }
}

extension RecordKey {
    init(_ id: TransactionID) { self.init(.id, bits: id.rawValue) }
    init(_ key: IdempotencyKey) { self.init(.key, bits: key.digest) }
}
