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
    }

    /// Enough to find the entries whose payments an erasure or retention may have deleted.
    struct Payment {
        /// The customer's key. From version 0.5 on it has only the lower 32 bits, so backups may keep it for a while.
        let userKey: UInt64
        /// The day on which it occurred, since 1970.
        let day: Int32
        /// `PrivacyState.deletions` when it was stored. Only a later deletion can have removed it.
        let deletions: UInt64

        static func shortKey(ofUser key: UInt64) -> UInt64 { key & 0xFFFF_FFFF }

        var hasShortKey: Bool { userKey == Self.shortKey(ofUser: userKey) }

        static func day(of microseconds: Int64) -> Int32 { Int32(clamping: microseconds / 86_400_000_000) }
    }

    /// The fingerprint of what was sent. For a label's number, its outcome.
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
    func encode(into writer: inout ByteWriter) {
        writer.write(content)
        switch lifetime {
        case .payment(let payment):
            true.encode(into: &writer)
            writer.write(payment.userKey)
            writer.write(payment.day)
            writer.write(payment.deletions)
        case .since(let start):
            false.encode(into: &writer)
            writer.write(start)
        }
        guard let payments else { return }
        writer.write(payments.first.rawValue)
        writer.write(payments.count)
    }

    /// Reads to the end.
    init(from reader: inout ByteReader) throws(MalformedBytes) {
        content = try reader.read()
        if try Bool(from: &reader) {
            lifetime = try .payment(Payment(userKey: reader.read(), day: reader.read(), deletions: reader.read()))
        } else {
            lifetime = .since(try reader.read())
        }
        payments = reader.isAtEnd ? nil : try (TransactionID(from: &reader), reader.read())
    }
}

extension Records {
    subscript(entry key: RecordKey) -> IndexEntry? {
        get { decoded(key) }
        set {
            var writer = ByteWriter(reservingCapacity: newValue?.payments == nil ? 32 : 64)
            newValue?.encode(into: &writer)
            self[bytes: key] = writer.bytes
        }
    }
}

extension RecordKey {
    init(_ id: TransactionID) { self.init(.id, bits: id.rawValue) }
    init(_ key: IdempotencyKey) { self.init(.key, bits: key.digest) }
}
