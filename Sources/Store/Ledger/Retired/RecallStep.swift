public import Basics
import Detection
package import Raft

/// Decodes an entry that only logs and backups of version 0.4 hold.
///
/// With these entries, that version copied customers and index entries from PostgreSQL back into its state. The conversion
/// computes all of that again, so applying one changes nothing. It still has its row in PostgreSQL, whose digest is compared.
public struct RecallStep: Change {
    public static let kind = ChangeKind("recalls of forgotten customers", tag: 22)

    /// The entry as it is stored. Answers may follow it, so its end is found by reading all of it.
    private let bytes: [UInt8]
    /// The state's last entry when the leader began to read.
    package let index: LogIndex
    /// The range of customers' keys that it covers. Nil if it has no customer.
    package let userKeys: ClosedRange<Int64>?

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect { .changed }

    public func encode(into writer: inout ByteWriter) { writer.append(bytes) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        var ahead = reader
        let firstUser = try ahead.readRecallPosition()
        let hasNextStep = try Bool(from: &ahead)
        let nextUser = hasNextStep ? try ahead.readRecallPosition() : nil
        index = LogIndex(try ahead.read())
        let customerCount = try ahead.skipRecalledContent()
        userKeys = customerCount == 0 ? nil : firstUser.flatMap { Self.keys(from: $0, before: nextUser) }
        bytes = Array(try reader.take(ahead.offset - reader.offset))
    }

    private static func keys(from first: Int64, before end: Int64?) -> ClosedRange<Int64>? {
        guard let end else { return first...Int64.max }
        return first < end ? first...end - 1 : nil
    }

    /// A checkpoint has room for the progress of a recall.
    static func encodeEndedRecall(into writer: inout ByteWriter) { writer.put(false) }

    static func skipRecall(in reader: inout ByteReader) throws(MalformedBytes) {
        guard try Bool(from: &reader) else { return }
        _ = try reader.readRecallPosition()
        // The numbers of customers, of payments read, of all payments, and of the last purge.
        try reader.skip(UInt64.self, count: 4)
    }
}

extension ByteReader {
    private enum RecallStage: UInt8, ByteCodable {
        case payments, keys, profiles
    }

    fileprivate mutating func skip<Value: ByteCodable>(_ type: Value.Type, count: Int = 1) throws(MalformedBytes) {
        for _ in 0..<count { _ = try Value(from: &self) }
    }

    /// The first customer's key; nil in the stages of the index.
    fileprivate mutating func readRecallPosition() throws(MalformedBytes) -> Int64? {
        switch try RecallStage(from: &self) {
        case .payments: try skip(TransactionID.self)
        case .keys: try skip(IdempotencyKey.self)
        case .profiles: return try Int64(from: &self)
        }
        return nil
    }

    /// Returns the number of customers.
    fileprivate mutating func skipRecalledContent() throws(MalformedBytes) -> Int {
        // The numbers of the state's deletions and erasures.
        try skip(UInt64.self, count: 2)
        for _ in 0..<(try readCount(elementsOfAtLeast: TransactionID.minimumByteCount)) { try skipRecalledPayment() }
        for _ in 0..<(try readCount(elementsOfAtLeast: KnownKey.minimumByteCount)) {
            try skip(IdempotencyKey.self)
            try skip(KnownKey.self)
        }
        let customerCount = try readCount(elementsOfAtLeast: UserProfile.minimumByteCount)
        for _ in 0..<customerCount { try skipRecalledCustomer() }
        return customerCount
    }

    private mutating func skipRecalledPayment() throws(MalformedBytes) {
        try skip(TransactionID.self)
        // The fingerprint, the customer's key, the day, and the references.
        try skip(UInt64.self, count: 2)
        try skip(Int32.self)
        try skip([IdempotencyKey].self)
    }

    private mutating func skipRecalledCustomer() throws(MalformedBytes) {
        // The customer's key, the profile, and the numbers of frauds and of payments.
        try skip(UInt64.self)
        try skip(UserProfile.self)
        try skip(UInt32.self)
        try skip(Int64.self)
        // For each payment its id, its verdict, and whether it has an outcome.
        for _ in 0..<(try readCount(elementsOfAtLeast: TransactionID.minimumByteCount)) {
            try skip(TransactionID.self)
            _ = try readVerdict()
            try skip(Bool.self)
        }
    }
}
