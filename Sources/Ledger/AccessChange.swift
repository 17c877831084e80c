public import Basics

/// A change of the revocations or of the approvals. From version 0.2 on.
public enum AccessChange: Sendable, Equatable {
    case revoke(Revocation)
    case lift(Revocation.Target)
    /// Turns four eyes on.
    case requireApprovals
    /// Asks for a change, or with nil for the end of four eyes.
    case request(RegistryChange?, if: Precondition?, summary: String)
    /// - Parameter making: what an approval changes. The leader adds it, because PostgreSQL knows no requests.
    case close(request: UInt64, ApprovalAction, note: String, making: ApprovedChange? = nil)
    /// Removes the revocations and closes the requests whose end has come.
    case expire

    /// Of a note, and of the reason for a revocation. In characters.
    public static let maximumNoteLength = 512
}

/// A change that an approval makes, and who has asked for it.
public struct ApprovedChange: Sendable, Equatable, ByteCodable {
    public let author: String
    public let change: RegistryChange

    public static let minimumByteCount = 4

    init(author: String, change: RegistryChange) {
        self.author = author
        self.change = change
    }

    public func encode(into writer: inout ByteWriter) {
        writer.writeString(author)
        change.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        author = try reader.readString(where: Command.isValid(author:))
        change = try RegistryChange(from: &reader)
    }
}

/// What a person does with a pending request.
public enum ApprovalAction: UInt8, ByteCodable, Sendable, CaseIterable {
    case approve
    /// Makes the change without a second person.
    case emergency
    case reject, withdraw

    var state: ChangeRequest.State {
        switch self {
        case .approve: .approved
        case .emergency: .emergency
        case .reject: .rejected
        case .withdraw: .withdrawn
        }
    }

    var makesChange: Bool { self == .approve || self == .emergency }
}

/// What became of an `AccessChange`. Final once the entry that carries it is committed.
public enum AccessOutcome: Sendable, Equatable {
    public enum Refusal: UInt8, ByteCodable, Sendable {
        case upgradeUnfinished, tooManyRevocations, tooManyRequests
        case unknownRequest, closed, stale, ownRequest, othersRequest
    }

    case changed
    /// It was so already.
    case unchanged
    /// The change waits for a second person.
    case held(request: UInt64, isNew: Bool)
    /// With the facts in words.
    case refused(Refusal, String)

    var hasChanged: Bool {
        switch self {
        case .changed, .held(_, true): true
        default: false
        }
    }
}

// MARK: - Between nodes and in the log

extension AccessChange: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case revoke = 1
        case lift, requireApprovals, request, close, expire
    }

    public static let minimumByteCount = 1

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .revoke(let revocation):
            writer.write(Tag.revoke.rawValue)
            revocation.encode(into: &writer)
        case .lift(let target):
            writer.write(Tag.lift.rawValue)
            target.encode(into: &writer)
        case .requireApprovals: writer.write(Tag.requireApprovals.rawValue)
        case .request(let change, let precondition, let summary):
            writer.write(Tag.request.rawValue)
            writer.writeOptional(change)
            writer.writeOptional(precondition)
            writer.writeString(summary)
        case .close(let id, let action, let note, let change):
            writer.write(Tag.close.rawValue)
            writer.write(id)
            action.encode(into: &writer)
            writer.writeString(note)
            writer.writeOptional(change)
        case .expire: writer.write(Tag.expire.rawValue)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .revoke: self = .revoke(try Revocation(from: &reader))
        case .lift: self = .lift(try Revocation.Target(from: &reader))
        case .requireApprovals: self = .requireApprovals
        case .request:
            let change = try reader.readOptional(RegistryChange.self)
            let precondition = try reader.readOptional(Precondition.self)
            self = .request(change, if: precondition, summary: try reader.readString())
        case .close:
            let id = try reader.read(UInt64.self)
            let action = try ApprovalAction(from: &reader)
            let note = try reader.readString()
            self = .close(request: id, action, note: note, making: try reader.readOptional(ApprovedChange.self))
        case .expire: self = .expire
        }
    }

    /// About as many as it encodes to.
    public var byteCount: Int {
        switch self {
        case .request(let change?, _, _): change.byteCount + 4_096
        case .close(_, _, _, let made?): made.change.byteCount + 4_096
        default: 4_096
        }
    }
}

extension AccessOutcome: ByteCodable {
    private enum Tag: UInt8, ByteCodable { case changed, unchanged, held, refused }

    public static let minimumByteCount = 1

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .changed: writer.write(Tag.changed.rawValue)
        case .unchanged: writer.write(Tag.unchanged.rawValue)
        case .held(let id, let isNew):
            writer.write(Tag.held.rawValue)
            writer.write(id)
            isNew.encode(into: &writer)
        case .refused(let refusal, let detail):
            writer.write(Tag.refused.rawValue)
            refusal.encode(into: &writer)
            writer.writeString(detail.bounded(toBytes: 2_048))
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .changed: self = .changed
        case .unchanged: self = .unchanged
        case .held: self = .held(request: try reader.read(), isNew: try Bool(from: &reader))
        case .refused: self = .refused(try Refusal(from: &reader), try reader.readString())
        }
    }
}
