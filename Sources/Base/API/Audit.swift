/// A record of the audit log.
public struct AuditEvent: Codable, Equatable, Sendable {
    /// From 1, without gaps.
    public var number: UInt64
    public var time: String
    public var node: UInt64
    public var kind: String
    public var subject, client, action, detail: String?
    public var status: Int?
    public var count: UInt64 = 1
    /// Keyed hashes, each with 16 hexadecimal digits.
    public var customers: [String] = []
    public var devices: [String] = []
    public var addresses: [String] = []
    public var hash: String

    public init(number: UInt64, time: String, node: UInt64, kind: String, hash: String) {
        self.number = number
        self.time = time
        self.node = node
        self.kind = kind
        self.hash = hash
    }
}

public struct AuditPage: Codable, Equatable, Sendable {
    /// May be fewer than asked for, or none, although more follow.
    public var records: [AuditEvent]
    /// Nil on the last page.
    @Nullable public var nextCursor: String?

    public init(records: [AuditEvent], nextCursor: String?) {
        self.records = records
        self.nextCursor = nextCursor
    }
}

/// What a verification found in one node's audit log.
public struct AuditFindings: Codable, Equatable, Sendable {
    /// The number and the hash of the last record, from the replicated state.
    public var records: UInt64
    public var head: String
    /// Where the node's PostgreSQL differs.
    public var faults: [String]

    public init(records: UInt64, head: String, faults: [String]) {
        self.records = records
        self.head = head
        self.faults = faults
    }
}
