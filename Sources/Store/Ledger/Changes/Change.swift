public import Basics
public import Detection
public import Security

/// A change of the `ControlState`: the one way to alter the replicated state beside payments, labels and reviews.
///
/// The leader and every follower run the same `apply`. A change has no undo of its own, because the ledger keeps what
/// it may touch. docs/internals/extending.md lists the steps to a new kind.
public protocol Change: ByteCodable, Sendable, Equatable {
    associatedtype Outcome: ChangeOutcome

    static var kind: ChangeKind { get }
    /// An estimate of the change's encoded size.
    var byteCount: Int { get }
    /// The number of rows that it writes to PostgreSQL, as far as it knows.
    var rowCount: Int { get }

    /// Returns the change with its encrypted values under the active key.
    func resealed(by resealer: Resealer) -> Self
    /// Runs only on the leader, before the entry exists. It may complete the change, or return an answer instead of
    /// making it.
    mutating func prepare(for state: ControlState, by leader: LeaderView) -> Outcome?
    /// Follows `prepare`, and does the same for a change that depends on more than the `ControlState`.
    mutating func reconcile(with state: borrowing LedgerState) -> Outcome?
    /// Makes the change, without reading a clock or a database. Unless the outcome's effect is `changed`, the ledger
    /// drops all that it did.
    func apply(to state: inout ControlState, _ entry: ChangeEntry) throws(SecurityError) -> Outcome
    /// Changes the profiles and the other records. It runs only after an `apply` whose effect was `changed`, and gets
    /// the state that this has left.
    func apply(to profiles: inout Profiles, after state: ControlState)
    /// Returns the part of the change that the log must hold.
    func effectivePart(given outcome: Outcome) -> Self
}

extension Change {
    /// The estimate in bytes for a kind of change that gives none of its own.
    private static var defaultByteCount: Int { 2_048 }

    public var byteCount: Int { Self.defaultByteCount }
    public var rowCount: Int { 0 }
    public mutating func prepare(for state: ControlState, by leader: LeaderView) -> Outcome? { nil }
    public mutating func reconcile(with state: borrowing LedgerState) -> Outcome? { nil }
    public func apply(to profiles: inout Profiles, after state: ControlState) {}
    public func effectivePart(given outcome: Outcome) -> Self { self }

    func equals(_ other: any Change) -> Bool { other as? Self == self }
}

/// What became of a change. Final once the entry that carries it is committed.
public protocol ChangeOutcome: ByteCodable, Sendable, Equatable {
    var effect: ChangeEffect { get }
}

/// Whether a change was made. It is also the whole outcome of a change that has no more to say.
public enum ChangeEffect: UInt8, ChangeOutcome {
    case changed, refused
    /// The state already was as the change would make it.
    case unchanged = 255

    public var effect: ChangeEffect { self }
}

/// How a kind of change is marked in the log and between nodes. Kinds may share a tag if their contents differ.
public struct ChangeKind: Sendable {
    // The number of a message is usually one of these bases plus the tag.
    private static let plainBase: UInt8 = 64
    private static let conditionalBase: UInt8 = 128
    private static let replyBase: UInt8 = 192

    /// What the kind changes, in the plural: "revocations".
    public let name: String
    /// The tag of its log entries. It is less than 64, and is none of `Command.Tag`.
    public let tag: UInt8
    /// A cluster refuses the change until it has this version.
    public let since: ClusterVersion
    /// The kinds of the messages that carry it, without and with a `Precondition`, and its outcome.
    public let messages: (plain: UInt8, conditional: UInt8, reply: UInt8)

    /// The numbers of messages are given only for a kind that does not have the usual ones.
    init(
        _ name: String, tag: UInt8, since: ClusterVersion = .initial, plain: UInt8? = nil, conditional: UInt8? = nil,
        reply: UInt8? = nil
    ) {
        self.name = name
        self.tag = tag
        self.since = since
        messages = (
            plain: plain ?? Self.plainBase + tag,
            conditional: conditional ?? Self.conditionalBase + tag,
            reply: reply ?? Self.replyBase + tag
        )
    }
}

/// What the leader knows beside the state.
public struct LeaderView {
    public let sealer: Sealer
    /// The numbers of the cluster's nodes.
    public let members: [UInt64]
    /// Whether a majority agrees with the leader's clock and with the time of the log.
    public let mayExpire: Bool
    /// The precondition of the request.
    public let precondition: Precondition?

    public init(sealer: Sealer, members: [UInt64], mayExpire: Bool = true, if precondition: Precondition? = nil) {
        self.sealer = sealer
        self.members = members
        self.mayExpire = mayExpire
        self.precondition = precondition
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

    public init(kind: UInt8, bytes: [UInt8]) {
        self.kind = kind
        self.bytes = bytes
    }

    public init<Kind: Change>(_ outcome: Kind.Outcome, of type: Kind.Type) {
        self.init(kind: Kind.kind.messages.reply, bytes: outcome.encoded)
    }

    /// Returns nil if the outcome is of another kind.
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
    /// Reads a change of the first kind that `isMeant` and that the bytes fit. If none fits, it throws the error of the
    /// kind that has read furthest.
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
