public import Basics
public import Detection
public import Security

/// A change of the `ControlState`: the one way to alter the replicated state beside payments, labels and reviews.
///
/// The leader and every follower run the same `apply`. A change has no undo of its own, because the ledger keeps what it
/// may touch. docs/internals/extending.md lists the steps to a new kind.
public protocol Change: ByteCodable, Sendable, Equatable {
    associatedtype Outcome: ChangeOutcome

    static var kind: ChangeKind { get }
    /// About as many as it encodes to.
    var byteCount: Int { get }
    /// The rows that it writes to PostgreSQL, as far as it knows.
    var rowCount: Int { get }

    /// With its encrypted values under the active key.
    func resealed(by resealer: Resealer) -> Self
    /// What only the leader can do before the entry exists: complete the change, or return an answer without making it.
    mutating func prepare(for state: ControlState, by leader: LeaderView) -> Outcome?
    /// The same for a change that depends on more than the `ControlState`. It follows `prepare`.
    mutating func reconcile(with state: borrowing LedgerState) -> Outcome?
    /// Reads no clock and no database. Unless the outcome's effect is `changed`, the ledger drops all that it did.
    func apply(to state: inout ControlState, _ entry: ChangeEntry) throws(SecurityError) -> Outcome
    /// Follows an `apply` that has changed something.
    func apply(to profiles: inout Profiles)
    /// What the log must hold of it.
    func effectivePart(given outcome: Outcome) -> Self
}

extension Change {
    public var byteCount: Int { 2_048 }
    public var rowCount: Int { 0 }
    public mutating func prepare(for state: ControlState, by leader: LeaderView) -> Outcome? { nil }
    public mutating func reconcile(with state: borrowing LedgerState) -> Outcome? { nil }
    public func apply(to profiles: inout Profiles) {}
    public func effectivePart(given outcome: Outcome) -> Self { self }

    func equals(_ other: any Change) -> Bool { other as? Self == self }
}

/// What became of a change. Final once the entry that carries it is committed.
public protocol ChangeOutcome: ByteCodable, Sendable, Equatable {
    var effect: ChangeEffect { get }
}

/// Also the whole outcome of a change that has no more to say.
public enum ChangeEffect: UInt8, ChangeOutcome {
    case changed, refused
    /// It was so already.
    case unchanged = 255

    public var effect: ChangeEffect { self }
}

/// How a kind of change is marked in the log and between nodes. Kinds may share a tag if their contents differ.
public struct ChangeKind: Sendable {
    /// What it changes, in the plural: "revocations".
    public let name: String
    /// Of its log entries; less than 64, and none of `Command.Tag`.
    public let tag: UInt8
    /// A cluster refuses the change until it has this version.
    public let since: ClusterVersion
    /// The kinds of the messages that carry it, without and with a `Precondition`, and its outcome.
    public let messages: (plain: UInt8, conditional: UInt8, reply: UInt8)

    /// The numbers of messages are given only where a released version has others than the usual ones.
    init(
        _ name: String, tag: UInt8, since: ClusterVersion = .initial, plain: UInt8? = nil, conditional: UInt8? = nil,
        reply: UInt8? = nil
    ) {
        (self.name, self.tag, self.since) = (name, tag, since)
        messages = (plain ?? 64 + tag, conditional ?? 128 + tag, reply ?? 192 + tag)
    }
}

/// What the leader knows beside the state.
public struct LeaderView {
    public let sealer: Sealer
    /// The numbers of the cluster's nodes.
    public let members: [UInt64]
    /// A majority agrees with the leader's clock and with the time of the log.
    public let mayExpire: Bool
    /// That of the request.
    public let precondition: Precondition?

    public init(sealer: Sealer, members: [UInt64], mayExpire: Bool = true, if precondition: Precondition? = nil) {
        (self.sealer, self.members, self.mayExpire, self.precondition) = (sealer, members, mayExpire, precondition)
    }
}

/// The entry that carries a change. It is the same on every node.
public struct ChangeEntry {
    let author: String
    let timeMicroseconds: Int64
    let sealer: Sealer
}

/// An outcome of any kind, as it travels between nodes.
public struct EncodedOutcome: Sendable, Equatable {
    /// `ChangeKind.messages.reply`.
    public let kind: UInt8
    public let bytes: [UInt8]

    public init(kind: UInt8, bytes: [UInt8]) { (self.kind, self.bytes) = (kind, bytes) }

    public init<Kind: Change>(_ outcome: Kind.Outcome, of type: Kind.Type) {
        self.init(kind: Kind.kind.messages.reply, bytes: outcome.encoded)
    }

    /// Nil if it is of another kind.
    public func decoded<Kind: Change>(as type: Kind.Type) -> Kind.Outcome? {
        kind == Kind.kind.messages.reply ? try? Kind.Outcome(decoding: bytes) : nil
    }

    /// Nil if no kind of change has this outcome.
    public var outcome: (any ChangeOutcome)? {
        func outcome<Kind: Change>(of type: Kind.Type) -> (any ChangeOutcome)? { decoded(as: type) }
        return ControlState.kinds.lazy.compactMap { outcome(of: $0) }.first
    }
}

extension ByteReader {
    /// Reads a change of the first kind that `isMeant` and that the bytes fit.
    package mutating func readChange(where isMeant: (ChangeKind) -> Bool) throws(MalformedBytes) -> any Change {
        var fault = MalformedBytes(offset: offset, reason: "an unknown kind of change")
        for type in ControlState.kinds where isMeant(type.kind) {
            var rest = self
            do {
                let change = try type.init(from: &rest)
                self = rest
                return change
            } catch {
                if error.offset >= fault.offset { fault = error }
            }
        }
        throw fault
    }
}
