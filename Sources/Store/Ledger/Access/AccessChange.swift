public import Basics

/// A change of the revocations or of the approvals.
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

    /// The longest note, and the longest reason for a revocation, in characters.
    public static let maximumNoteLength = 512
}

/// A change that an approval makes, and who has asked for it.
public struct ApprovedChange: Sendable, Equatable {
    public let author: String
    public let change: RegistryChange
}

extension ApprovedChange: ByteCodable {
    public static let minimumByteCount = 4

    public func encode(into writer: inout ByteWriter) { writer.put(author, change) }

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

public enum AccessOutcome: ChangeOutcome {
    public enum Refusal: UInt8, ByteCodable, Sendable {
        case upgradeUnfinished, tooManyRevocations, tooManyRequests
        case unknownRequest, closed, stale, ownRequest, othersRequest
    }

    case changed
    /// The state already was as the change asks.
    case unchanged
    /// The change waits for a second person.
    case held(request: UInt64, isNew: Bool)
    /// The text explains the refusal to people.
    case refused(Refusal, String)

    public var effect: ChangeEffect {
        switch self {
        case .changed, .held(_, true): .changed
        case .unchanged, .held(_, false): .unchanged
        case .refused: .refused
        }
    }
}

// MARK: - Between nodes and in the log

extension AccessChange: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case revoke = 1
        case lift, requireApprovals, request, close, expire
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .revoke(let revocation): writer.put(Tag.revoke, revocation)
        case .lift(let target): writer.put(Tag.lift, target)
        case .requireApprovals: writer.write(Tag.requireApprovals.rawValue)
        case .request(let change, let precondition, let summary):
            writer.put(Tag.request, change, precondition, summary)
        case .close(let id, let action, let note, let change): writer.put(Tag.close, id, action, note, change)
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

    /// A generous size in bytes for all of a change but the `RegistryChange` that it carries.
    private static let ownBytes = 4_096

    public var byteCount: Int {
        switch self {
        case .request(let change?, _, _): change.byteCount + Self.ownBytes
        case .close(_, _, _, let made?): made.change.byteCount + Self.ownBytes
        default: Self.ownBytes
        }
    }
}

extension AccessOutcome {
    private enum Tag: UInt8, ByteCodable { case changed, unchanged, held, refused }
    private static let maximumDetailBytes = 2_048

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .changed: writer.write(Tag.changed.rawValue)
        case .unchanged: writer.write(Tag.unchanged.rawValue)
        case .held(let id, let isNew): writer.put(Tag.held, id, isNew)
        case .refused(let refusal, let detail):
            writer.put(Tag.refused, refusal, detail.bounded(toBytes: Self.maximumDetailBytes))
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
