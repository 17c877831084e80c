public import Basics
public import Raft

/// One start, or one renewal, of a node's life: what the node claims, and what others remember.
public struct BootRecord: Equatable, Sendable {
    static let maximumWitnesses = Membership.maxMembers

    public let node: NodeID
    /// Rises with every start of the process, and with every renewal while it runs.
    public let boot: UInt64
    /// Random: it distinguishes two copies of one directory that reach the same count.
    public let nonce: UInt64
    /// The other nodes (with their lives) that `node` must ask before it may start again: see `BootClaim`.
    public let witnesses: [NodeID]

    public init(node: NodeID, boot: UInt64, nonce: UInt64, witnesses: [NodeID]) {
        precondition(witnesses.count <= Self.maximumWitnesses, "a node has at most 100 witnesses")
        self.node = node
        self.boot = boot
        self.nonce = nonce
        self.witnesses = witnesses.sorted()
    }

    func isSameBoot(as other: BootRecord) -> Bool { boot == other.boot && nonce == other.nonce }
}

extension BootRecord: ByteCodable {
    public static let minimumByteCount = 28

    public func encode(into writer: inout ByteWriter) {
        node.encode(into: &writer)
        writer.write(boot)
        writer.write(nonce)
        writer.writeArray(witnesses)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            node: try NodeID(from: &reader), boot: try reader.read(), nonce: try reader.read(),
            witnesses: try reader.readArray(atMost: Self.maximumWitnesses))
    }
}

extension NodeID: ByteCodable {
    public static let minimumByteCount = 8
    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        guard let id = NodeID(validating: try reader.read()) else {
            throw MalformedBytes(offset: reader.offset - 8, reason: "a node without a number")
        }
        self = id
    }
}

/// What nodes ask and answer about their boots. It is sent in frames of its own kind, whether or not the cores run.
public enum BootMessage: Equatable, Sendable {
    case ask(BootAsk)
    case answer(BootAnswer)
}

/// "Do you know a newer record of me?"
public struct BootAsk: Equatable, Sendable {
    public enum Subject: Equatable, Sendable {
        /// An empty directory: the node knows only its number.
        case unborn(number: UInt64, nonce: UInt64)
        case claim(BootRecord)
    }

    public let subject: Subject
    /// Everything that the asking node remembers of others, so that a node that was away learns what it has missed.
    public let records: [BootRecord]

    public init(subject: Subject, records: [BootRecord]) {
        self.subject = subject
        self.records = records
    }
}

public struct BootAnswer: Equatable, Sendable {
    public enum Verdict: Equatable, Sendable {
        /// The answering node has an empty directory as well, and can confirm nothing.
        case unborn
        /// To an empty directory: the cluster exists. `known` is the newest known life of the asking number;
        /// `isFounder` says that its life 0 is a member.
        case exists(known: NodeID?, isFounder: Bool)
        /// The claim is recorded, durably; `known` is what was recorded before.
        case welcome(known: BootRecord?)
        /// A later boot of the same life is known, or this one with another nonce.
        case stale(known: BootRecord)
        /// The claiming life is over: the number has another one.
        case otherLife(NodeID)
    }

    /// The nonce of the question, so that this is not mistaken for the answer to a later one.
    public let nonce: UInt64
    public let verdict: Verdict
    public let records: [BootRecord]

    public init(nonce: UInt64, verdict: Verdict, records: [BootRecord]) {
        self.nonce = nonce
        self.verdict = verdict
        self.records = records
    }
}

extension BootMessage {
    private enum Kind: UInt8, ByteCodable {
        case askUnborn = 1
        case askClaim, answerUnborn, answerExists, answerWelcome, answerStale, answerOtherLife
    }

    public func encode() -> [UInt8] {
        var writer = ByteWriter()
        switch self {
        case .ask(let ask):
            switch ask.subject {
            case .unborn(let number, let nonce):
                Kind.askUnborn.encode(into: &writer)
                writer.write(number)
                writer.write(nonce)
            case .claim(let record):
                Kind.askClaim.encode(into: &writer)
                record.encode(into: &writer)
            }
            writer.writeArray(ask.records)
        case .answer(let answer):
            func begin(_ kind: Kind) {
                kind.encode(into: &writer)
                writer.write(answer.nonce)
            }
            switch answer.verdict {
            case .unborn: begin(.answerUnborn)
            case .exists(let known, let isFounder):
                begin(.answerExists)
                writer.write(known?.rawValue ?? 0)
                isFounder.encode(into: &writer)
            case .welcome(let known):
                begin(.answerWelcome)
                writer.writeOptional(known)
            case .stale(let known):
                begin(.answerStale)
                known.encode(into: &writer)
            case .otherLife(let node):
                begin(.answerOtherLife)
                node.encode(into: &writer)
            }
            writer.writeArray(answer.records)
        }
        return writer.bytes
    }

    /// Takes any bytes: throws `MalformedBytes` for those that no writer would have written.
    public static func decode(_ bytes: UnsafeRawBufferPointer) throws(MalformedBytes) -> BootMessage {
        var reader = ByteReader(bytes)
        let kind = try Kind(from: &reader)
        let message: BootMessage
        if kind == .askUnborn || kind == .askClaim {
            let subject = try decodeSubject(kind, &reader)
            message = .ask(BootAsk(subject: subject, records: try decodeRecords(&reader)))
        } else {
            let nonce = try reader.read(UInt64.self)
            let verdict = try decodeVerdict(kind, &reader)
            message = .answer(BootAnswer(nonce: nonce, verdict: verdict, records: try decodeRecords(&reader)))
        }
        try reader.expectEnd()
        return message
    }

    private static func decodeSubject(
        _ kind: Kind, _ reader: inout ByteReader
    ) throws(MalformedBytes) -> BootAsk.Subject {
        guard kind == .askUnborn else { return .claim(try BootRecord(from: &reader)) }
        let number = try reader.read(UInt64.self)
        guard NodeID.numbers.contains(number) else {
            throw MalformedBytes(offset: reader.offset - 8, reason: "number \(number)")
        }
        return .unborn(number: number, nonce: try reader.read())
    }

    private static func decodeVerdict(
        _ kind: Kind, _ reader: inout ByteReader
    ) throws(MalformedBytes) -> BootAnswer.Verdict {
        switch kind {
        case .answerExists:
            let known = try reader.read(UInt64.self)
            let node = NodeID(validating: known)
            guard node != nil || known == 0 else {
                throw MalformedBytes(offset: reader.offset - 8, reason: "a node without a number")
            }
            return .exists(known: node, isFounder: try Bool(from: &reader))
        case .answerWelcome: return .welcome(known: try reader.readOptional())
        case .answerStale: return .stale(known: try BootRecord(from: &reader))
        case .answerOtherLife: return .otherLife(try NodeID(from: &reader))
        case .answerUnborn, .askUnborn, .askClaim: return .unborn
        }
    }

    private static func decodeRecords(_ reader: inout ByteReader) throws(MalformedBytes) -> [BootRecord] {
        try reader.readArray(atMost: BootRegister.maximumRecords)
    }
}
