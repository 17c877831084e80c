public import Basics

/// Where a partition of a stream ended at some moment.
public struct StreamEnd: Sendable, Equatable {
    public let partition: StreamPartition
    /// The position's `nextOffset` follows the partition's last record.
    public let position: StreamPosition

    public init(_ partition: StreamPartition, _ position: StreamPosition) {
        self.partition = partition
        self.position = position
    }
}

/// Erased customers whose records may still wait in a stream. Those records are dropped when they are read.
struct UnreadErasures: Sendable, Equatable, ByteCodable {
    private struct Item: Sendable, Equatable {
        let userKeys: [UInt64]
        let end: StreamPosition
    }

    /// Lower bounds for encoded parts, which let the decoder refuse an impossible count.
    private static let minimumPartitionBytes = 10
    private static let minimumItemBytes = 22

    /// The erasures that wait for each partition, oldest first. No array is empty.
    private var items: [StreamPartition: [Item]] = [:]

    /// The users whose records in this range are dropped, each with the offset from which on they count again.
    func ends(in range: StreamRange) -> [UInt64: Int64] {
        var ends: [UInt64: Int64] = [:]
        for item in items[range.partition] ?? []
        where item.end.clusterID == range.clusterID && item.end.nextOffset > range.earliestOffset {
            for key in item.userKeys { ends[key] = max(ends[key] ?? 0, item.end.nextOffset) }
        }
        return ends
    }

    /// The most erasures that wait for one partition.
    func count(given streams: StreamOffsets) -> Int {
        items.map { partition, items in items.count { !streams.hasPassed($0.end, of: partition) } }.max() ?? 0
    }

    /// Adds an erasure, and forgets those whose ends the ledger has passed by now.
    mutating func add(_ userKeys: [UInt64], before ends: [StreamEnd], given streams: StreamOffsets) {
        for end in ends { items[end.partition, default: []].append(Item(userKeys: userKeys, end: end.position)) }
        for (partition, own) in items {
            let unread = own.filter { !streams.hasPassed($0.end, of: partition) }
            items[partition] = unread.isEmpty ? nil : unread
        }
    }

    /// Follows an operator's change of a partition's offset. After a move back or to another stream, the offsets may be
    /// those of new records, so the partition's erasures are forgotten.
    mutating func apply(_ change: StreamChange, from previous: StreamPosition?) {
        guard let previous else { return }
        if change.position?.clusterID != previous.clusterID || change.position?.nextOffset ?? 0 < previous.nextOffset {
            items[change.partition] = nil
        }
    }

    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(items.count))
        for (partition, own) in items.sorted(by: { $0.key < $1.key }) {
            writer.put(partition, UInt32(own.count))
            for item in own {
                writer.put(item.userKeys, item.end)
            }
        }
    }

    init() {}

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.minimumPartitionBytes)) {
            let partition = try StreamPartition(from: &reader)
            for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.minimumItemBytes)) {
                let item = Item(userKeys: try reader.readUserKeys(), end: try StreamPosition(from: &reader))
                items[partition, default: []].append(item)
            }
        }
    }
}

extension StreamOffsets {
    /// Whether the ledger has consumed every record before this end, and none of them still waits.
    fileprivate func hasPassed(_ end: StreamPosition, of partition: StreamPartition) -> Bool {
        guard let position = self[partition], position.clusterID == end.clusterID else { return false }
        let firstUnfinished = position.waiting.first ?? position.nextOffset
        return firstUnfinished >= end.nextOffset
    }
}

extension StreamEnd: ByteCodable {
    public static let minimumByteCount = 16

    public func encode(into writer: inout ByteWriter) { writer.put(partition, position) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(try StreamPartition(from: &reader), try StreamPosition(from: &reader))
    }
}
