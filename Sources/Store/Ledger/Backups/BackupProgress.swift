public import Basics

/// How far the cluster's backups have come. It is part of the replicated state, so any node can continue them.
public struct BackupProgress: Sendable, Equatable {
    public enum Job: UInt8, ByteCodable, CaseIterable, Sendable {
        /// Shipping entries, writing a full backup, and restoring into a scratch database.
        case log, full, test
    }

    /// A full backup or a test that has succeeded.
    public struct Success: Sendable, Equatable {
        public let chain: UInt64
        public let index: UInt64
        /// When the job ended: by the cluster's clock after `BackupNote.completed`, and by the log's time after
        /// `BackupNote.succeeded`.
        public let timeMicroseconds: Int64
    }

    public private(set) var log: ChainPosition?
    /// The number of the node that makes full backups and tests, or zero if none does.
    public private(set) var node: UInt64 = 0
    /// An operator wants a full backup that includes this entry.
    public private(set) var wantedIndex: UInt64 = 0
    public private(set) var successes: [Job: Success] = [:]
    /// Why the last attempt failed, if it did.
    public private(set) var failures: [Job: String] = [:]
    /// Why old files were not deleted the last time.
    public private(set) var pruneFailure: String?
    /// The end of the oldest full backup since which no second node has confirmed one.
    public internal(set) var unconfirmedSinceMicroseconds: Int64?

    public init() {}

    /// The progress of a recovered cluster. It needs a new chain, because the old one may have entries that it lacks.
    var afterRecovery: BackupProgress {
        var progress = BackupProgress()
        progress.successes[.log] = successes[.full] ?? successes[.log]
        return progress
    }

    /// The cluster had backups before its recovery, and no operator has asked for one since.
    public var expectsEarlierBackups: Bool { successes[.log] != nil && wantedIndex == 0 }

    /// Applies a note. Positions and indexes only rise, so a note that comes late moves nothing back.
    public mutating func apply(_ note: BackupNote, timeMicroseconds: Int64) {
        switch note {
        case .shipped(let position):
            if let log, (position.chain, position.last) <= (log.chain, log.last) { return }
            // The failure of a full backup in the old chain says nothing about a new chain.
            if position.chain != log?.chain { failures[.full] = nil }
            log = position
            failures[.log] = nil
        case .assigned(let number):
            node = number
            failures[.full] = nil
        case .wanted(let index):
            wantedIndex = max(wantedIndex, index)
            failures = failures.filter { $0.key == .test }
        case .succeeded(let job, let chain, let index):
            guard index > successes[job]?.index ?? 0 else { return }
            successes[job] = Success(chain: chain, index: index, timeMicroseconds: timeMicroseconds)
            failures[job] = nil
        case .completed(let job, let chain, let index, let time, let lacksWitness):
            guard index > successes[job]?.index ?? 0 else { return }
            apply(.succeeded(job, chain: chain, index: index), timeMicroseconds: time)
            guard job == .full else { return }
            unconfirmedSinceMicroseconds = lacksWitness ? min(time, unconfirmedSinceMicroseconds ?? time) : nil
        case .failed(let job, let reason): failures[job] = reason
        case .pruned(let failure): pruneFailure = failure
        case .ended: self = BackupProgress()
        case .resumed: break
        }
    }
}

/// The end of a chain of log files in a backup.
public struct ChainPosition: Codable, Sendable, Equatable {
    /// When the chain began, in microseconds since 1970. A new one begins where the log has a gap.
    public let chain: UInt64
    /// The id of the backup key.
    public let keyID: UInt32
    /// The first and the last entry of the last file. An empty chain has zero, and the entry that it begins after.
    public let first: UInt64
    public let last: UInt64
    /// The hash of that file, in hexadecimal digits.
    public let hash: String
    /// The time of the last entry that has one.
    public let timeMicroseconds: Int64

    public init(chain: UInt64, keyID: UInt32, first: UInt64, last: UInt64, hash: String, timeMicroseconds: Int64) {
        self.chain = chain
        self.keyID = keyID
        self.first = first
        self.last = last
        self.hash = hash
        self.timeMicroseconds = timeMicroseconds
    }

    public var isEmpty: Bool { first == 0 }
}

/// A change of the `BackupProgress`.
public enum BackupNote: Sendable, Equatable {
    case shipped(ChainPosition)
    case assigned(node: UInt64)
    case wanted(index: UInt64)
    /// Only stored logs have this case. Nodes write `completed`.
    case succeeded(BackupProgress.Job, chain: UInt64, index: UInt64)
    /// A job has succeeded. `lacksWitness` says that the cluster has other voters, but none has confirmed the backup.
    case completed(BackupProgress.Job, chain: UInt64, index: UInt64, clockMicroseconds: Int64, lacksWitness: Bool)
    /// The reason has at most `maximumReasonBytes`.
    case failed(BackupProgress.Job, reason: String)
    /// No member has a target any more.
    case ended
    /// Old files were deleted, or `failure` says why not, in at most `maximumReasonBytes`.
    case pruned(failure: String?)
    /// Ends the pause of a restored cluster.
    case resumed

    public static let maximumReasonBytes = 480
}

extension BackupNote: ListedChange {
    /// Backup notes share their tag with `DeliveryChange`.
    public static let kind = ChangeKind("backups", tag: 9, plain: 14, reply: 15)

    /// A rough size that covers the longest reason.
    private static let estimatedBytes = 512

    public var byteCount: Int { Self.estimatedBytes }

    public func resealed(by resealer: Resealer) -> Self { self }
    public func refusal(in state: ControlState, if precondition: Precondition) -> ChangeEffect? { nil }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        let backupsBefore = state.backups
        let wasPaused = state.isPaused
        state.backups.apply(self, timeMicroseconds: entry.timeMicroseconds)
        if self == .resumed { state.isPaused = false }
        return state.backups == backupsBefore && state.isPaused == wasPaused ? .unchanged : .changed
    }
}

// MARK: - Bytes

extension BackupProgress: ByteCodable {
    /// Announces a `pruneFailure`. Without one, the bytes begin with the 0 or 1 of the optional `log`.
    private static let pruneMark: UInt8 = 2

    public func encode(into writer: inout ByteWriter) {
        if let pruneFailure { writer.put(Self.pruneMark, pruneFailure) }
        writer.put(log, node, wantedIndex)
        for job in Job.allCases {
            writer.put(successes[job], failures[job])
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        if reader.peek() == Self.pruneMark {
            _ = try reader.take(1)
            pruneFailure = try reader.readString()
        }
        log = try reader.readOptional()
        node = try reader.read()
        wantedIndex = try reader.read()
        for job in Job.allCases {
            successes[job] = try reader.readOptional(Success.self)
            failures[job] = try reader.readOptional(String.self)
        }
    }
}

extension BackupProgress.Success: ByteCodable {
    public static let minimumByteCount = 24

    public func encode(into writer: inout ByteWriter) { writer.put(chain, index, timeMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(chain: try reader.read(), index: try reader.read(), timeMicroseconds: try reader.read())
    }
}

extension ChainPosition: ByteCodable {
    public static let minimumByteCount = 38
    private static let maximumHashDigits = 64

    public func encode(into writer: inout ByteWriter) { writer.put(chain, keyID, first, last, hash, timeMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            chain: try reader.read(), keyID: try reader.read(), first: try reader.read(), last: try reader.read(),
            hash: try reader.readString { $0.utf8.count <= Self.maximumHashDigits },
            timeMicroseconds: try reader.read())
    }
}

extension BackupNote {
    private enum Tag: UInt8, ByteCodable {
        case shipped = 1
        case assigned, wanted, succeeded, failed, ended, pruned, completed
    }

    /// This byte comes before the tag. Its values follow the tags of `DeliveryChange`, so the first byte shows the
    /// kind.
    private enum Group: UInt8, ByteCodable {
        case progress = 6
        case resumed
    }

    public func encode(into writer: inout ByteWriter) {
        writer.put(self == .resumed ? Group.resumed : .progress)
        switch self {
        case .resumed: break
        case .shipped(let position): writer.put(Tag.shipped, position)
        case .assigned(let node): writer.put(Tag.assigned, node)
        case .wanted(let index): writer.put(Tag.wanted, index)
        case .succeeded(let job, let chain, let index): writer.put(Tag.succeeded, job, chain, index)
        case .completed(let job, let chain, let index, let time, let lacksWitness):
            writer.put(Tag.completed, job, chain, index, time, lacksWitness)
        case .failed(let job, let reason): writer.put(Tag.failed, job, reason)
        case .pruned(let failure): writer.put(Tag.pruned, failure ?? "")
        case .ended: writer.write(Tag.ended.rawValue)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Group(from: &reader) == .progress ? Tag(from: &reader) : nil {
        case nil: self = .resumed
        case .shipped: self = .shipped(try ChainPosition(from: &reader))
        case .assigned: self = .assigned(node: try reader.read())
        case .ended: self = .ended
        case .pruned:
            let failure = try reader.readString { $0.utf8.count <= Self.maximumReasonBytes }
            self = .pruned(failure: failure.isEmpty ? nil : failure)
        case .wanted: self = .wanted(index: try reader.read())
        case .succeeded:
            self = .succeeded(try BackupProgress.Job(from: &reader), chain: try reader.read(), index: try reader.read())
        case .completed:
            self = .completed(
                try reader.next(), chain: try reader.read(), index: try reader.read(),
                clockMicroseconds: try reader.read(), lacksWitness: try reader.next())
        case .failed:
            let job = try BackupProgress.Job(from: &reader)
            self = .failed(job, reason: try reader.readString { $0.utf8.count <= Self.maximumReasonBytes })
        }
    }
}
