public import Basics
public import Security

/// The latest request of a subject with a certain set of roles.
public struct TokenUse: Sendable, Equatable {
    /// A subject has one entry for each set of roles, so that a viewer's token can't hide the use of an operator's.
    public struct Holder: Sendable, Hashable {
        public let subject: String
        fileprivate let roleBits: UInt8

        public init(subject: String, roles: Set<AccessRole>) {
            self.subject = subject
            roleBits = roles.reduce(0) { $0 | $1.bit }
        }

        public var roles: [AccessRole] { AccessRole.allCases.filter { roleBits & $0.bit != 0 } }
    }

    public let holder: Holder
    public fileprivate(set) var timeMicroseconds: Int64
    /// The `iat` of the newest token that the holder has used, or `Int64.min` if none has said it. It shows whether a
    /// revocation of the subject covers them all.
    public fileprivate(set) var issuedAtSeconds: Int64

    public init(_ holder: Holder, timeMicroseconds: Int64, issuedAtSeconds: Int64? = nil) {
        self.holder = holder
        self.timeMicroseconds = timeMicroseconds
        self.issuedAtSeconds = issuedAtSeconds ?? .min
    }

    /// A total order, so that all nodes write the same bytes and drop the same entry.
    fileprivate static func isNewer(_ one: TokenUse, than other: TokenUse) -> Bool {
        if one.timeMicroseconds != other.timeMicroseconds { return one.timeMicroseconds > other.timeMicroseconds }
        if one.holder.roleBits != other.holder.roleBits { return one.holder.roleBits > other.holder.roleBits }
        return one.holder.subject.utf8.lexicographicallyPrecedes(other.holder.subject.utf8)
    }
}

/// Who has used the cluster, and when last.
///
/// Tokens are signed elsewhere and never registered, so their use is all that the cluster can know of them.
public struct TokenUses: Sendable, Equatable {
    /// Beyond this number, the entry that has been unused for longest makes room.
    public static let kept = 10_000

    private var entries: [TokenUse.Holder: TokenUse] = [:]
    /// The number of entries that have made room.
    public private(set) var dropped: UInt64 = 0

    public init() {}

    /// Newest first.
    public var all: [TokenUse] { entries.values.sorted(by: TokenUse.isNewer) }

    /// Whether this has a holder that the other lacks.
    public func hasHolder(beyond other: TokenUses) -> Bool { entries.keys.contains { other.entries[$0] == nil } }

    /// Returns false if the use adds nothing to what is known.
    @discardableResult
    package mutating func record(_ use: TokenUse) -> Bool {
        if let index = entries.index(forKey: use.holder) {
            let known = entries.values[index]
            entries.values[index].timeMicroseconds = max(known.timeMicroseconds, use.timeMicroseconds)
            entries.values[index].issuedAtSeconds = max(known.issuedAtSeconds, use.issuedAtSeconds)
            return use.timeMicroseconds > known.timeMicroseconds || use.issuedAtSeconds > known.issuedAtSeconds
        }
        entries[use.holder] = use
        if entries.count > Self.kept, let oldest = entries.values.max(by: TokenUse.isNewer) {
            entries[oldest.holder] = nil
            dropped += 1
        }
        return true
    }

    /// Removes the holder, unless it has had another use since.
    package mutating func remove(_ use: TokenUse) {
        if entries[use.holder] == use { entries[use.holder] = nil }
    }
}

extension AccessRole {
    /// Part of the log's format.
    fileprivate var bit: UInt8 {
        switch self {
        case .ingest: 1
        case .viewer: 2
        case .analyst: 4
        case .supervisor: 8
        case .operator: 16
        }
    }
}

// MARK: - Bytes

extension TokenUses: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.writeArray(all)
        writer.write(dropped)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        for use in try reader.readArray(of: TokenUse.self, atMost: Self.kept) {
            entries[use.holder] = use
        }
        dropped = try reader.read()
    }
}

extension TokenUse: ByteCodable {
    public static let minimumByteCount = 19

    public func encode(into writer: inout ByteWriter) { writer.put(holder, timeMicroseconds, issuedAtSeconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        holder = try Holder(from: &reader)
        timeMicroseconds = try reader.read()
        issuedAtSeconds = try reader.read()
    }
}

extension TokenUse.Holder: ByteCodable {
    public static let minimumByteCount = 3

    public func encode(into writer: inout ByteWriter) { writer.put(subject, roleBits) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        subject = try reader.readString()
        roleBits = try reader.read()
    }
}
