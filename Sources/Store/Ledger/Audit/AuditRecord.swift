public import Basics

/// Who did what, when and where. Customers and their devices and addresses appear only as keyed hashes, because
/// customers can be erased and records cannot.
public struct AuditRecord: Sendable, Equatable {
    public enum Kind: String, Sendable, CaseIterable {
        /// A request to change something, whatever became of it.
        case change
        /// A request for personal data, whatever became of it.
        case read
        /// The first use of a token at a node, or a login at the console.
        case login
        /// Requests that were turned away, counted.
        case refusal
        /// Records for which a node had no room, counted.
        case gap
    }

    /// The limit for each text. Longer ones are cut.
    public static let maximumTextBytes = 400
    /// The limit for each of `customers`, `devices` and `addresses`.
    public static let maximumKeys = 1_000

    /// The time by the node's clock, since 1970 UTC.
    public var timeMicroseconds: Int64
    /// The number of the node that had the request.
    public var node: UInt64 = 0
    public let kind: Kind
    /// The subject of the token. Like the other texts it is empty if there is none.
    public let subject: String
    /// The IP address that the request came from.
    public let client: String
    /// Method and route: "GET /alerts/{id}".
    public let action: String
    public let detail: String
    /// The HTTP status of the answer, or zero if there was none.
    public let status: UInt16
    /// How many requests or lost records this one counts.
    public var count: UInt64 = 1
    public var customers: [UInt64] = []
    public var devices: [UInt64] = []
    public var addresses: [UInt64] = []

    public init(
        _ kind: Kind, timeMicroseconds: Int64, subject: String = "", client: String = "", action: String = "",
        detail: String = "", status: UInt16 = 0
    ) {
        func cut(_ text: String) -> String {
            text.utf8.count <= Self.maximumTextBytes ? text : text.bounded(toBytes: Self.maximumTextBytes)
        }
        self.kind = kind
        self.timeMicroseconds = timeMicroseconds
        self.subject = cut(subject)
        self.client = cut(client)
        self.action = cut(action)
        self.detail = cut(detail)
        self.status = status
    }
}

extension AuditRecord: ByteCodable {
    public static let minimumByteCount = 48

    /// The size of the encoded record.
    package var byteCount: Int {
        let who = subject.utf8.count + client.utf8.count
        let what = kind.rawValue.utf8.count + action.utf8.count + detail.utf8.count
        let keys = customers.count + devices.count + addresses.count
        return Self.minimumByteCount + who + what + MemoryLayout<UInt64>.size * keys
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(timeMicroseconds)
        writer.write(node)
        // The kind is written by name, so that PostgreSQL can look for it in a block.
        writer.writeString(kind.rawValue)
        writer.writeString(subject)
        writer.writeString(client)
        writer.writeString(action)
        writer.writeString(detail)
        writer.write(status)
        writer.write(count)
        writer.writeArray(customers)
        writer.writeArray(devices)
        writer.writeArray(addresses)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        timeMicroseconds = try reader.read()
        node = try reader.read()
        guard let kind = Kind(rawValue: try reader.readString()) else {
            throw MalformedBytes(offset: reader.offset, reason: "an unknown kind of audit record")
        }
        self.kind = kind
        subject = try reader.readString()
        client = try reader.readString()
        action = try reader.readString()
        detail = try reader.readString()
        status = try reader.read()
        count = try reader.read()
        customers = try reader.readArray(atMost: Self.maximumKeys)
        devices = try reader.readArray(atMost: Self.maximumKeys)
        addresses = try reader.readArray(atMost: Self.maximumKeys)
    }
}

/// Records that a node sends to the leader together. It sends the next batch only when this one is committed.
public struct AuditBatch: Sendable, Equatable {
    public let id: AuditBatchID
    /// There is at least one.
    public let records: [AuditRecord]

    public init(id: AuditBatchID, records: [AuditRecord]) {
        precondition(!records.isEmpty, "a batch has a record")
        self.id = id
        self.records = records
    }
}

extension AuditBatch: ByteCodable {
    /// The id, and the number of records.
    private static let headerBytes = AuditBatchID.minimumByteCount + MemoryLayout<UInt32>.size
    public static let minimumByteCount = headerBytes + AuditRecord.minimumByteCount

    package var byteCount: Int { records.reduce(Self.headerBytes) { $0 + $1.byteCount } }

    public func encode(into writer: inout ByteWriter) {
        id.encode(into: &writer)
        writer.writeArray(records)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try AuditBatchID(from: &reader)
        records = try reader.readArray()
        guard !records.isEmpty else { throw MalformedBytes(offset: reader.offset, reason: "a batch of no records") }
    }
}

/// Lets the leader recognize a batch that comes again.
public struct AuditBatchID: Sendable, Equatable, ByteCodable {
    public static let minimumByteCount = 16

    /// Drawn at random for each start of a node.
    public let source: UInt64
    /// Rises with each batch of the source.
    public let sequence: UInt64

    public init(source: UInt64, sequence: UInt64) {
        self.source = source
        self.sequence = sequence
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(source)
        writer.write(sequence)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(source: try reader.read(), sequence: try reader.read())
    }
}
