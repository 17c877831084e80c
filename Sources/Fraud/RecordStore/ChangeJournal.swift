import Basics

/// Remembers which keys have changed when, so that a snapshot or a backup can send only those.
///
/// Each write to the store adds one page to each shard that it changes. This value lists the writes. The journal is no
/// part of the replicated state: each node has its own, and reaches back as far as that is cheaper than a whole copy.
struct ChangeJournal: Sendable {
    /// In the place of a `RecordKey.Kind`, so a shard's pages follow its records.
    static let kind: UInt16 = 255
    private static let maximumWrites = 1_000

    /// The number of the first of `writes`.
    private var first: UInt64 = 0
    private var writes: [(clock: Int64, keyCount: Int64)] = []
    /// For each shard, the time up to which changes may be missing. The largest number if that time is unknown.
    private var missingThrough = [Int64](repeating: -1, count: RecordKey.shardCount)

    init() {}

    /// The numbers of the writes whose pages may exist.
    var numbers: Range<UInt64> { first..<first + UInt64(writes.count) }

    static func key(ofPage number: UInt64, inShard shard: Int) -> StoreKey {
        StoreKey(prefix: UInt16(shard) << 8 | kind, high: number)
    }

    /// Adds a write, and drops the oldest ones beyond half of all records.
    mutating func addWrite(at clock: Int64, keyCount: Int, recordCount: Int64) {
        var total = writes.reduce(0) { $0 + $1.keyCount }
        while writes.count >= Self.maximumWrites || total > max(recordCount / 2, 1_000_000) {
            let oldest = writes.removeFirst()
            first += 1
            total -= oldest.keyCount
            missingThrough = missingThrough.map { max($0, oldest.clock) }
        }
        missingThrough = missingThrough.map { $0 == .max ? clock : $0 }
        writes.append((clock, Int64(keyCount)))
    }

    /// The shard has lost its pages. `clock` is zero if the time is unknown.
    mutating func restart(shard: Int, at clock: Int64) { missingThrough[shard] = clock > 0 ? clock : .max }

    /// Each key with the milliseconds from its change to the write.
    static func page(of changes: [RecordChange], at clock: Int64) -> [UInt8] {
        var page = ByteWriter()
        ProfileWriter.append(to: &page, atMost: changes.count * (RecordKey.maximumByteCount + 10)) { writer in
            for change in changes {
                let key = change.isErased ? ErasedReferences(around: change.key).marker : change.key
                key.encode(into: &writer)
                writer.writeVarint(UInt64(clamping: (clock - change.changedAt) / 1_000))
            }
        }
        return page.bytes
    }

    /// Rewrites the stored pages that name these references, with their markers instead.
    func replace(_ erased: Set<RecordKey>, inShard shard: Int, _ stored: StoredRecords, _ put: KeyValueStore.Put) throws
    {
        let pages = Self.key(ofPage: first, inShard: shard)...Self.key(ofPage: numbers.upperBound - 1, inShard: shard)
        try stored.scan(pages) { page, bytes in
            var reader = ByteReader(bytes)
            var isChanged = false
            var writer = ByteWriter()
            while !reader.isAtEnd {
                var key = try RecordKey(from: &reader)
                if erased.contains(key) {
                    key = ErasedReferences(around: key).marker
                    isChanged = true
                }
                let milliseconds = try reader.readVarint()
                key.encode(into: &writer)
                ProfileWriter.append(to: &writer, atMost: 10) { $0.writeVarint(milliseconds) }
            }
            if isChanged { try writer.bytes.withUnsafeBytes { try put(page, $0) } }
            return true
        }
    }

    /// Nil if some may be missing.
    func keys(inShard shard: Int, since time: Int64, _ stored: StoredRecords) throws -> Set<RecordKey>? {
        guard time > missingThrough[shard] else { return nil }
        guard let oldest = writes.firstIndex(where: { $0.clock >= time }) else { return [] }
        let start = Self.key(ofPage: first + UInt64(oldest), inShard: shard)
        var keys = Set<RecordKey>()
        try stored.scan(start...Self.key(ofPage: numbers.upperBound - 1, inShard: shard)) { page, bytes in
            let milliseconds = (writes[Int(page.high - first)].clock - time) / 1_000
            var reader = ByteReader(bytes)
            while !reader.isAtEnd {
                let key = try RecordKey(from: &reader)
                if try reader.readVarint() <= milliseconds { keys.insert(key) }
            }
            return true
        }
        return keys
    }
}

extension ChangeJournal: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.write(first)
        writer.write(UInt32(writes.count))
        for write in writes {
            writer.write(write.clock)
            writer.write(write.keyCount)
        }
        for time in missingThrough { writer.write(time) }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        first = try reader.read()
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: 16)) { try writes.append((reader.read(), reader.read())) }
        for shard in missingThrough.indices { missingThrough[shard] = try reader.read() }
    }
}
