public import Basics

/// How far the ledger has come in one partition.
public struct StreamPosition: Sendable, Equatable {
    /// See `StreamRange.clusterID`.
    public let clusterID: String
    /// Every record before this offset is consumed, or is in `waiting`.
    public let nextOffset: Int64
    /// The last record that was consumed. Nil after an operator has set the offset.
    public fileprivate(set) var lastRecord: RecordMark?
    /// The rising offsets of the records that wait: see `StreamWaits`. An operator who sets the offset ends their wait.
    public fileprivate(set) var waiting: [Int64] = []

    public init(clusterID: String, nextOffset: Int64) {
        precondition(StreamRange.isValid(clusterID: clusterID) && nextOffset >= 0, "no position in a stream")
        self.clusterID = clusterID
        self.nextOffset = nextOffset
    }
}

/// Why a range of a stream was refused. Nothing has changed.
public enum StreamRefusal: Error, Sendable, Equatable, CustomStringConvertible {
    /// The ledger continues elsewhere: it has consumed the records before `next`, and none from there on.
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
            "the ledger has applied the stream of cluster \"\(clusterID)\" up to offset \(next)"
        case .tooManyStreams(let limit): "\(limit) partitions are known, which is the limit"
        }
    }
}

/// How far the ledger has come in each partition.
///
/// The offsets are part of the replicated state, and move in the same entry that brings the records. A range is
/// accepted only if it continues exactly where the previous one ended. So a record counts once, however often and by
/// however many nodes it is proposed.
public struct StreamOffsets: Sendable, Equatable {
    public static let partitionsKept = 4_096
    /// A lower bound for a partition and its position, which lets the decoder refuse an impossible count.
    private static let minimumPartitionBytes = 18

    var positions: [StreamPartition: StreamPosition] = [:]

    public var count: Int { positions.count }

    public subscript(partition: StreamPartition) -> StreamPosition? { positions[partition] }

    /// All positions, in the order of topic and partition.
    public var all: [(partition: StreamPartition, position: StreamPosition)] {
        positions.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Why this range can't be accepted next; nil if it can. A partition that is not known begins where its first range
    /// says.
    func refusal(of range: StreamRange) -> StreamRefusal? {
        guard let known = positions[range.partition] else {
            guard range.waits.ended.isEmpty else { return .offsetConflict(next: range.expectedOffset) }
            return positions.count < Self.partitionsKept ? nil : .tooManyStreams(limit: Self.partitionsKept)
        }
        guard known.clusterID == range.clusterID else {
            return .streamChanged(clusterID: known.clusterID, next: known.nextOffset)
        }
        let fits = known.nextOffset == range.expectedOffset && range.waits.applied(to: known.waiting) != nil
        return fits ? nil : .offsetConflict(next: known.nextOffset)
    }

    /// The same for ranges of different partitions, which are accepted together.
    func refusal(of origins: [StreamOrigin]) -> StreamRefusal? {
        let unknown = origins.count { positions[$0.range.partition] == nil }
        guard count + unknown <= Self.partitionsKept else { return .tooManyStreams(limit: Self.partitionsKept) }
        return origins.lazy.compactMap { refusal(of: $0.range) }.first
    }

    /// Moves the partition's position behind a range, for which `refusal` must be nil.
    mutating func advance(_ range: StreamRange) {
        precondition(refusal(of: range) == nil, "a range of \(range.partition) does not fit")
        var position = StreamPosition(clusterID: range.clusterID, nextOffset: range.nextOffset)
        position.lastRecord = range.lastRecord ?? positions[range.partition]?.lastRecord
        position.waiting = range.waits.applied(to: positions[range.partition]?.waiting ?? [])!
        positions[range.partition] = position
    }
}

extension StreamOffsets {
    /// Equal content gives equal bytes.
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(positions.count))
        for (partition, position) in all {
            writer.put(partition, position)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        let count = try reader.readCount(elementsOfAtLeast: Self.minimumPartitionBytes)
        guard count <= Self.partitionsKept else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) partitions")
        }
        for _ in 0..<count {
            let partition = try StreamPartition(from: &reader)
            positions[partition] = try StreamPosition(from: &reader)
        }
        guard positions.count == count else { throw MalformedBytes(offset: reader.offset, reason: "a partition twice") }
    }

    /// The last records are a part of their own in `ControlState.parts`, in the order of `all`.
    func encodeLastRecords(into writer: inout ByteWriter) {
        for (_, position) in all { writer.writeOptional(position.lastRecord) }
    }

    mutating func decodeLastRecords(from reader: inout ByteReader) throws(MalformedBytes) {
        for (partition, _) in all { positions[partition]!.lastRecord = try reader.readOptional() }
    }

    /// The waiting offsets are another such part.
    func encodeWaiting(into writer: inout ByteWriter) {
        for (_, position) in all { writer.writeArray(position.waiting) }
    }

    mutating func decodeWaiting(from reader: inout ByteReader) throws(MalformedBytes) {
        for (partition, position) in all {
            let waiting: [Int64] = try reader.readArray()
            guard waiting.areAscending(from: 0, through: position.nextOffset - 1) else {
                throw MalformedBytes(offset: reader.offset, reason: "records of \(partition) wait out of place")
            }
            positions[partition]!.waiting = waiting
        }
    }
}

extension StreamPosition: ByteCodable {
    public static let minimumByteCount = 10

    public func encode(into writer: inout ByteWriter) { writer.put(clusterID, nextOffset) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        clusterID = try reader.readString(where: StreamRange.isValid(clusterID:))
        nextOffset = try reader.read()
        guard nextOffset >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "offset \(nextOffset)") }
    }
}

// MARK: - Between nodes, and in the log

extension StreamRefusal: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case offsetConflict = 0
        case streamChanged = 1
        case tooManyStreams = 2
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .offsetConflict(let next): writer.put(Tag.offsetConflict, next)
        case .streamChanged(let clusterID, let next): writer.put(Tag.streamChanged, clusterID, next)
        case .tooManyStreams(let limit): writer.put(Tag.tooManyStreams, UInt32(limit))
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .offsetConflict: self = .offsetConflict(next: try reader.read())
        case .streamChanged:
            let clusterID = try reader.readString(where: StreamRange.isValid(clusterID:))
            self = .streamChanged(clusterID: clusterID, next: try reader.read())
        case .tooManyStreams: self = .tooManyStreams(limit: Int(try reader.read(UInt32.self)))
        }
    }
}
