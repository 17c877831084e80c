public import Basics
import OrderedCollections
public import Security

/// One token, or the tokens that a subject got until some time, which no node accepts any more.
public struct Revocation: Sendable, Equatable {
    public struct Target: Sendable, Hashable, CustomStringConvertible {
        public enum Kind: UInt8, ByteCodable, Sendable { case token, subject }

        public let kind: Kind
        /// The token's id, or the subject.
        public let name: String

        public static let maximumNameBytes = 256

        public init(_ kind: Kind, _ name: String) {
            self.kind = kind
            self.name = name
        }

        public var description: String { "\(kind == .token ? "the token" : "the tokens of") \"\(name)\"" }
    }

    public let target: Target
    /// The subject of a single token, if it is known.
    public let holder: String?
    public let author: String
    public let reason: String
    /// When the revocation was asked for. A subject loses the tokens that were issued in this second or earlier.
    public let timeMicroseconds: Int64
    /// When the leader removes the revocation; `Int64.max` for never.
    public fileprivate(set) var untilMicroseconds: Int64

    public init(
        _ target: Target, holder: String? = nil, author: String, reason: String = "", timeMicroseconds: Int64,
        untilMicroseconds: Int64 = .max
    ) {
        self.target = target
        self.holder = holder
        self.author = author
        self.reason = reason
        self.timeMicroseconds = timeMicroseconds
        self.untilMicroseconds = untilMicroseconds
    }
}

/// The revocations that are in force. Copies are cheap.
public struct Revocations: Sendable, Equatable {
    public static let kept = 10_000
    private static let secondMicroseconds: Int64 = 1_000_000

    private var entries: OrderedDictionary<Revocation.Target, Revocation> = [:]
    /// The earliest end of any entry. Every change of `entries` updates it.
    private(set) var firstEnd = Int64.max

    public init() {}

    public var count: Int { entries.count }
    /// Oldest first.
    public var all: [Revocation] { Array(entries.values) }

    public subscript(target: Revocation.Target) -> Revocation? { entries[target] }

    /// Whether the principal's token is revoked. Every request asks this. A token that does not say when it was issued
    /// counts as an old one.
    public func covers(_ principal: Principal) -> Bool {
        guard !entries.isEmpty else { return false }
        if entries.keys.contains(Revocation.Target(.token, principal.tokenID)) { return true }
        return covers(subject: principal.subject, issuedAtSeconds: principal.issuedAtSeconds ?? .min)
    }

    /// Whether a revocation of the subject covers a token of that time.
    public func covers(subject: String, issuedAtSeconds: Int64) -> Bool {
        guard let time = entries[Revocation.Target(.subject, subject)]?.timeMicroseconds else { return false }
        return issuedAtSeconds <= time / Self.secondMicroseconds
    }

    /// A second revocation of the same target never covers less than the first.
    package mutating func add(_ revocation: Revocation) -> AccessOutcome {
        var new = revocation
        if let old = entries[new.target] {
            if new.target.kind == .token || new.timeMicroseconds <= old.timeMicroseconds { new = old }
            new.untilMicroseconds = max(old.untilMicroseconds, revocation.untilMicroseconds)
            guard new != old else { return .unchanged }
        } else if count >= Self.kept {
            return .refused(.tooManyRevocations, "there are \(Self.kept) revocations")
        }
        entries[new.target] = new
        updateFirstEnd()
        return .changed
    }

    package mutating func lift(_ target: Revocation.Target) -> AccessOutcome {
        guard entries.removeValue(forKey: target) != nil else { return .unchanged }
        updateFirstEnd()
        return .changed
    }

    package mutating func removeEnded(at time: Int64) {
        guard firstEnd <= time else { return }
        entries.removeAll { $0.value.untilMicroseconds <= time }
        updateFirstEnd()
    }

    private mutating func updateFirstEnd() { firstEnd = entries.values.lazy.map(\.untilMicroseconds).min() ?? .max }
}

// MARK: - Bytes

extension Revocations: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.writeArray(all) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        for entry in try reader.readArray(of: Revocation.self, atMost: Self.kept) { entries[entry.target] = entry }
        updateFirstEnd()
    }
}

extension Revocation: ByteCodable {
    public static let minimumByteCount = 24

    public func encode(into writer: inout ByteWriter) {
        writer.put(target, holder, author, reason, timeMicroseconds, untilMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        target = try Target(from: &reader)
        holder = try reader.readOptional()
        author = try reader.readString()
        reason = try reader.readString()
        timeMicroseconds = try reader.read()
        untilMicroseconds = try reader.read()
    }
}

extension Revocation.Target: ByteCodable {
    public static let minimumByteCount = 3

    public func encode(into writer: inout ByteWriter) { writer.put(kind, name) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        kind = try Kind(from: &reader)
        name = try reader.readString()
    }
}
