public import Basics
import Events

/// What a checkpoint says of one shard, in the place of its records.
///
/// The digest is the sum of the records' hashes, so a change updates it without reading the others. It finds damage and
/// differences between nodes. It is no defence against forgery, which TLS and the backup's encryption are.
public struct ShardSummary: Sendable, Equatable, Codable {
    public private(set) var count: Int64 = 0
    /// The size of the encoded records.
    public private(set) var byteCount: Int64 = 0
    public private(set) var digest: UInt64 = 0
    /// Changes whenever an erasure changes the shard. Copies of the shard with another number must not be built on.
    public internal(set) var erasures: UInt32 = 0

    public init() {}

    public func hasSameRecords(as other: ShardSummary) -> Bool {
        count == other.count && byteCount == other.byteCount && digest == other.digest
    }

    /// Throws `FileError.damaged` unless the records that were read from the store are the expected ones.
    package func check(against expected: ShardSummary, shard: Int) throws {
        guard hasSameRecords(as: expected) else {
            throw FileError.damaged(path: "the state's store", reason: "shard \(shard) does not fit its digest")
        }
    }

    /// Counts an encoded record.
    public mutating func add(_ key: RecordKey, _ bytes: UnsafeRawBufferPointer) {
        replace(RecordChecksum(), by: RecordChecksum(key, bytes))
    }

    mutating func replace(_ old: RecordChecksum, by new: RecordChecksum) {
        count += Int64(new.byteCount.signum()) - Int64(old.byteCount.signum())
        byteCount += Int64(new.byteCount) - Int64(old.byteCount)
        digest &+= new.hash &- old.hash
    }

    /// Leaves out the shards that have nothing.
    public static func encode(_ all: [ShardSummary], into writer: inout ByteWriter) {
        let used = all.enumerated().filter { $0.element != ShardSummary() }
        writer.write(UInt16(used.count))
        for (index, summary) in used {
            writer.write(UInt8(index))
            writer.write(summary.count)
            writer.write(summary.byteCount)
            writer.write(summary.digest)
            writer.write(summary.erasures)
        }
    }

    public static func decodeAll(from reader: inout ByteReader) throws(MalformedBytes) -> [ShardSummary] {
        var all = [ShardSummary](repeating: ShardSummary(), count: RecordKey.shardCount)
        for _ in 0..<(try reader.read(UInt16.self)) {
            let index = Int(try reader.read(UInt8.self))
            all[index].count = try reader.read()
            all[index].byteCount = try reader.read()
            all[index].digest = try reader.read()
            all[index].erasures = try reader.read()
            guard Limits.count ~= all[index].count, Limits.count ~= all[index].byteCount else {
                throw MalformedBytes(offset: reader.offset, reason: "a shard of an impossible size")
            }
        }
        return all
    }
}
