public import Basics

/// How far the ledger has come in one partition.
public struct StreamPosition: Sendable, Equatable {
    /// As in `StreamRange`.
    public let clusterID: String
    /// Everything before it has been taken.
    public let nextOffset: Int64
    /// The last record that was taken. Nil before version 0.2, and after an operator has set the offset.
    public fileprivate(set) var lastRecord: RecordMark?

    public init(clusterID: String, nextOffset: Int64) {
        precondition(StreamRange.isValid(clusterID: clusterID) && nextOffset >= 0, "no place in a stream")
        self.clusterID = clusterID
        self.nextOffset = nextOffset
    }
}

/// Why a stretch of a stream was not taken. Nothing has changed.
public enum StreamRefusal: Error, Sendable, Equatable, CustomStringConvertible {
    /// The ledger goes on elsewhere: what lies before `next` has been taken, what lies at and after it has not.
    case offsetConflict(next: Int64)
    /// The ledger knows another stream under this name: the topic is in another cluster now, or is another one. Only an
    /// operator can say what that means.
    case streamChanged(clusterID: String, next: Int64)
    /// So many partitions are known, which is the limit.
    case tooManyStreams(limit: Int)

    public var description: String {
        switch self {
        case .offsetConflict(let next): "the ledger goes on at offset \(next)"
        case .streamChanged(let clusterID, let next):
            "the ledger has taken the stream of cluster \"\(clusterID)\" up to offset \(next)"
        case .tooManyStreams(let limit): "\(limit) partitions are known, which is the limit"
        }
    }
}

/// How far the ledger has come in each partition. Part of the replicated fold: offsets move in the entry that brings
/// the records, so a record counts once, however often and by however many nodes it is brought.
public struct StreamOffsets: Sendable, Equatable {
    public static let partitionsKept = 4_096

    private var positions: [StreamPartition: StreamPosition] = [:]

    /// How to take back one step.
    struct Undo: Sendable {
        let partition: StreamPartition
        let previous: StreamPosition?
    }

    init() {}

    public var count: Int { positions.count }

    public subscript(partition: StreamPartition) -> StreamPosition? { positions[partition] }

    /// In order of topic and partition.
    public var all: [(partition: StreamPartition, position: StreamPosition)] {
        positions.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Why this stretch can't be taken next; nil: it can. A partition that is not known begins where its first stretch
    /// says.
    func refusal(of range: StreamRange) -> StreamRefusal? {
        guard let known = positions[range.partition] else {
            return positions.count < Self.partitionsKept ? nil : .tooManyStreams(limit: Self.partitionsKept)
        }
        guard known.clusterID == range.clusterID else {
            return .streamChanged(clusterID: known.clusterID, next: known.nextOffset)
        }
        return known.nextOffset == range.expectedOffset ? nil : .offsetConflict(next: known.nextOffset)
    }

    /// Moves behind a stretch that nothing speaks against.
    mutating func advance(_ range: StreamRange) -> Undo {
        precondition(refusal(of: range) == nil, "a stretch of \(range.partition) out of place")
        var position = StreamPosition(clusterID: range.clusterID, nextOffset: range.nextOffset)
        position.lastRecord = range.lastRecord ?? positions[range.partition]?.lastRecord
        return set(range.partition, position)
    }

    /// Makes an operator's change; the undo is nil if nothing has changed.
    mutating func make(_ change: StreamChange) -> (outcome: StreamChangeOutcome, undo: Undo?) {
        let previous = positions[change.partition]
        guard previous != change.position else { return (.unchanged, nil) }
        if previous == nil, positions.count >= Self.partitionsKept {
            return (.refused(.tooManyStreams(limit: Self.partitionsKept)), nil)
        }
        return (.changed(previous: previous), set(change.partition, change.position))
    }

    mutating func undo(_ undo: Undo) { positions[undo.partition] = undo.previous }

    private mutating func set(_ partition: StreamPartition, _ position: StreamPosition?) -> Undo {
        let previous = positions[partition]
        positions[partition] = position
        return Undo(partition: partition, previous: previous)
    }
}

extension StreamOffsets {
    /// Equal content gives equal bytes.
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(positions.count))
        for (partition, position) in all {
            partition.encode(into: &writer)
            position.encode(into: &writer)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        let count = try reader.readCount(elementsOfAtLeast: 18)
        guard count <= Self.partitionsKept else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) partitions")
        }
        for _ in 0..<count {
            let partition = try StreamPartition(from: &reader)
            positions[partition] = try StreamPosition(from: &reader)
        }
        guard positions.count == count else { throw MalformedBytes(offset: reader.offset, reason: "a partition twice") }
    }

    /// The part of the state that version 0.2 added.
    func encodeLastRecords(into writer: inout ByteWriter) {
        for (_, position) in all { writer.writeOptional(position.lastRecord) }
    }

    mutating func decodeLastRecords(from reader: inout ByteReader) throws(MalformedBytes) {
        for (partition, _) in all { positions[partition]!.lastRecord = try reader.readOptional() }
    }
}

extension StreamPosition: ByteCodable {
    public static let minimumByteCount = 10

    public func encode(into writer: inout ByteWriter) {
        writer.writeString(clusterID)
        writer.write(nextOffset)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        clusterID = try reader.readString(where: StreamRange.isValid(clusterID:))
        nextOffset = try reader.read()
        guard nextOffset >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "offset \(nextOffset)") }
    }
}

/// An operator's change of how far a partition has come, for when the stream under it has been replaced.
public struct StreamChange: Sendable, Equatable {
    public let partition: StreamPartition
    /// The ledger goes on there; nil: it forgets the partition, and takes whatever comes of it next.
    public let position: StreamPosition?

    public init(partition: StreamPartition, position: StreamPosition?) {
        self.partition = partition
        self.position = position
    }
}

/// What became of such a change. Final once the entry that carries it is committed.
public enum StreamChangeOutcome: Sendable, Equatable {
    /// Nil: the partition was not known.
    case changed(previous: StreamPosition?)
    /// It was so already.
    case unchanged
    case refused(StreamRefusal)
}

// MARK: - Between nodes, and in the log

extension StreamChange {
    public func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.writeOptional(position)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        partition = try StreamPartition(from: &reader)
        position = try reader.readOptional()
    }
}

extension StreamChangeOutcome {
    private enum Tag: UInt8, ByteCodable {
        case changed = 0
        case unchanged = 1
        case refused = 2
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .changed(let previous):
            writer.write(Tag.changed.rawValue)
            writer.writeOptional(previous)
        case .unchanged: writer.write(Tag.unchanged.rawValue)
        case .refused(let refusal):
            writer.write(Tag.refused.rawValue)
            refusal.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .changed: self = .changed(previous: try reader.readOptional())
        case .unchanged: self = .unchanged
        case .refused: self = .refused(try StreamRefusal(from: &reader))
        }
    }
}

extension StreamRefusal {
    private enum Tag: UInt8, ByteCodable {
        case offsetConflict = 0
        case streamChanged = 1
        case tooManyStreams = 2
    }

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .offsetConflict(let next):
            writer.write(Tag.offsetConflict.rawValue)
            writer.write(next)
        case .streamChanged(let clusterID, let next):
            writer.write(Tag.streamChanged.rawValue)
            writer.writeString(clusterID)
            writer.write(next)
        case .tooManyStreams(let limit):
            writer.write(Tag.tooManyStreams.rawValue)
            writer.write(UInt32(limit))
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .offsetConflict: self = .offsetConflict(next: try reader.read())
        case .streamChanged:
            let clusterID = try reader.readString(where: StreamRange.isValid(clusterID:))
            self = .streamChanged(clusterID: clusterID, next: try reader.read())
        case .tooManyStreams: self = .tooManyStreams(limit: Int(try reader.read(UInt32.self)))
        }
    }
}
