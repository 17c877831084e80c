public import Basics

/// An operator's change of how far a partition has come, for when the stream under it has been replaced.
public struct StreamChange: Change {
    public static let kind = ChangeKind("offsets of Kafka", tag: 7, plain: 10, reply: 11)

    public let partition: StreamPartition
    /// Where the ledger continues. With nil it forgets the partition, and accepts whichever range of it comes next.
    public let position: StreamPosition?

    public init(partition: StreamPartition, position: StreamPosition?) {
        self.partition = partition
        self.position = position
    }

    public var rowCount: Int { 1 }

    public func resealed(by resealer: Resealer) -> Self { self }

    /// A reader that sets where a partition starts has the condition that it is unknown.
    public func prepare(for state: ControlState, by leader: LeaderView) -> StreamChangeOutcome? {
        guard let precondition = leader.precondition else { return nil }
        return precondition.holds(for: nil, exists: state.streams[partition] != nil) ? nil : .unchanged
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> StreamChangeOutcome {
        let previous = state.streams[partition]
        guard previous != position else { return .unchanged }
        if previous == nil, state.streams.count >= StreamOffsets.partitionsKept {
            return .refused(.tooManyStreams(limit: StreamOffsets.partitionsKept))
        }
        state.streams.positions[partition] = position
        state.privacy.unread.apply(self, from: previous)
        return .changed(previous: previous)
    }
}

public enum StreamChangeOutcome: ChangeOutcome {
    /// `previous` is nil if the partition was not known.
    case changed(previous: StreamPosition?)
    /// The partition already had this position.
    case unchanged
    case refused(StreamRefusal)

    public var effect: ChangeEffect {
        switch self {
        case .changed: .changed
        case .unchanged: .unchanged
        case .refused: .refused
        }
    }
}

extension StreamChange {
    public func encode(into writer: inout ByteWriter) { writer.put(partition, position) }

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
        case .changed(let previous): writer.put(Tag.changed, previous)
        case .unchanged: writer.write(Tag.unchanged.rawValue)
        case .refused(let refusal): writer.put(Tag.refused, refusal)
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
