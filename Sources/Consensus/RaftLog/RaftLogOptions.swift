public import Basics
internal import Glibc
public import Logging
public import Raft

/// Where a log lives and how much it may take.
public struct RaftLogOptions: Sendable {
    /// Created (mode 0700) if its parent exists.
    public var directory: String
    public var identity: LogIdentity
    /// Size of a segment file: 8 KiB to 1 GiB, a multiple of 4 KiB. A longer record gets a longer segment.
    public var segmentBytes: Int
    /// Bound on the payload bytes of recent entries kept in memory. Entries that are not yet durable stay above it.
    public var cacheBytes: Int
    /// Of the cluster, where the log is to be made. See `RaftLog.upgrade`.
    public var firstVersion = ClusterVersion.previous
    /// How often a segment that could not be made is tried again. At least 1.
    public var segmentRetryMilliseconds = 1000
    public var logger: Logger

    public init(
        directory: String, identity: LogIdentity, segmentBytes: Int = 64 << 20, cacheBytes: Int = 64 << 20,
        logger: Logger = Logger(label: "redoubt.log")
    ) {
        self.directory = directory
        self.identity = identity
        self.segmentBytes = segmentBytes
        self.cacheBytes = cacheBytes
        self.logger = logger
    }

    func validate() throws(RaftLogError) {
        guard segmentBytes >= 8 << 10, segmentBytes <= 1 << 30, segmentBytes.isMultiple(of: SegmentHeader.blockBytes)
        else {
            throw .invalidOption(
                field: "segmentBytes", reason: "\(segmentBytes) is not a multiple of 4096 between 8192 and 1073741824")
        }
        guard cacheBytes >= 0 else { throw .invalidOption(field: "cacheBytes", reason: "\(cacheBytes) is negative") }
        guard segmentRetryMilliseconds >= 1 else {
            throw .invalidOption(
                field: "segmentRetryMilliseconds", reason: "\(segmentRetryMilliseconds) is not positive")
        }
        let name = identity.clusterID.utf8
        guard (1...SegmentHeader.maximumClusterIDBytes).contains(name.count),
            name.allSatisfy({ (0x20...0x7E).contains($0) })
        else {
            throw .invalidOption(
                field: "clusterID", reason: "\"\(identity.clusterID)\" is not 1 to 64 ASCII characters")
        }
    }
}

/// Why a log can't be opened, read or written.
public enum RaftLogError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Bytes that were durable are not what was written. Nothing is repaired: the node must not start from this log.
    case damaged(file: String, offset: Int, reason: String)
    case wrongIdentity(file: String, found: LogIdentity, expected: LogIdentity)
    case unsupportedVersion(file: String, version: UInt32)
    /// Another process (or another log in this one) has the directory open.
    case locked(directory: String)
    /// A system call failed with this `errno`.
    case system(call: String, file: String, code: Int32)
    /// The requested entry is compacted; `first` is the first one that is kept.
    case compacted(first: LogIndex)
    case invalidOption(field: String, reason: String)

    /// Whether the disk or this user's quota is full.
    var isLackOfSpace: Bool {
        if case .system(_, _, let code) = self { code == ENOSPC || code == EDQUOT } else { false }
    }

    public var description: String {
        switch self {
        case .damaged(let file, let offset, let reason): "\(file) is damaged at byte \(offset): \(reason)"
        case .wrongIdentity(let file, let found, let expected): "\(file) belongs to \(found), not to \(expected)"
        case .unsupportedVersion(let file, let version):
            "\(file) has format version \(version), this program knows versions up to "
                + "\(SegmentHeader.readableVersions.upperBound): it was written by a newer one"
        case .locked(let directory): "\(directory) is in use by another process"
        case .system(let call, let file, let code): "\(call) of \(file) failed: \(String(cString: strerror(code)))"
        case .compacted(let first): "the entry is compacted; the first kept entry is \(first)"
        case .invalidOption(let field, let reason): "\(field): \(reason)"
        }
    }
}
