public import Basics

/// Says how far one of the leader's passes has come, so that the next leader does not begin it again.
///
/// Most jobs need no bookmark, because each of their steps is an entry that moves a position in the state. These two
/// mostly search, and may find nothing to propose for hours. A bookmark that is old or late does no harm: the job then
/// repeats work, or leaves rows to its next pass.
public enum JobBookmark: Change {
    public static let kind = ChangeKind("bookmarks of jobs", tag: 30)

    /// In both cases, the position is nil between two passes.
    case retention(RetentionPosition?)
    case erasureSweep(ErasureSweepPosition?)

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard !state.bookmarks.contains(self) else { return .unchanged }
        switch self {
        case .retention(let position): state.bookmarks.retention = position
        case .erasureSweep(let position): state.bookmarks.erasureSweep = position
        }
        return .changed
    }
}

/// The newest bookmark of each job.
public struct JobBookmarks: Sendable, Equatable {
    public fileprivate(set) var retention: RetentionPosition?
    public fileprivate(set) var erasureSweep: ErasureSweepPosition?

    public func contains(_ bookmark: JobBookmark) -> Bool {
        bookmark == .retention(retention) || bookmark == .erasureSweep(erasureSweep)
    }
}

/// How far a pass of retention has come. It names no payment, because an erasure would have to find that here.
public struct RetentionPosition: Sendable, Equatable {
    /// The pass is void under another policy.
    public let policy: RetentionPolicy
    /// The most legal holds that the pass has seen. With fewer, another pass follows at once.
    public let holds: UInt32
    /// The payments that occurred before this time are done.
    public let occurredAtMicroseconds: Int64
    /// False while the pass only finds payments that stay, however old those are.
    public let isDeleting: Bool

    public init(policy: RetentionPolicy, holds: UInt32, occurredAtMicroseconds: Int64, isDeleting: Bool) {
        self.policy = policy
        self.holds = holds
        self.occurredAtMicroseconds = occurredAtMicroseconds
        self.isDeleting = isDeleting
    }
}

public struct ErasureSweepPosition: Sendable, Equatable {
    /// The number of the newest erasure that the pass searches for.
    public let lastErasure: UInt64
    /// The shards before this one are done.
    public let shard: UInt32

    public init(lastErasure: UInt64, shard: UInt32) {
        self.lastErasure = lastErasure
        self.shard = shard
    }
}

// MARK: - Bytes

extension JobBookmark {
    private enum Tag: UInt8, ByteCodable {
        case retention, erasureSweep
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .retention(let position): writer.put(Tag.retention, position)
        case .erasureSweep(let position): writer.put(Tag.erasureSweep, position)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .retention: self = try .retention(reader.next())
        case .erasureSweep: self = try .erasureSweep(reader.next())
        }
    }
}

extension JobBookmarks: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(retention, erasureSweep) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        retention = try reader.next()
        erasureSweep = try reader.next()
    }
}

extension RetentionPosition: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(policy, holds, occurredAtMicroseconds, isDeleting) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(
            policy: reader.next(), holds: reader.next(), occurredAtMicroseconds: reader.next(),
            isDeleting: reader.next())
    }
}

extension ErasureSweepPosition: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(lastErasure, shard) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(lastErasure: reader.next(), shard: reader.next())
    }
}
