import Basics
import Detection

/// Says which pieces have the state's records in a full backup.
struct RecordCatalog: Sendable {
    /// The log's time in the state.
    let timeMicroseconds: Int64
    let summaries: [ShardSummary]
    /// They cover all shards, in order.
    var groups: [ShardGroup] = []

    var runs: [ShardGroup.Run] { groups.flatMap(\.runs) }
    var tags: [UInt128] { runs.flatMap(\.tags) }
    var byteCount: Int { runs.reduce(0) { $0 + $1.byteCount } }
}

/// Adjacent shards in a backup: all their records at one moment, and the changes since.
///
/// Payments change all shards evenly, so all groups would reach a common limit in the same backup. Therefore each limit
/// is between one and two times its constant, depending on the group.
struct ShardGroup: Sendable {
    /// Pieces whose keys ascend.
    struct Run: Sendable {
        var tags: [UInt128] = []
        var byteCount = 0
        var keyCount = 0
    }

    /// A new group has at most this size, or one shard.
    static let usualBytes = 8 << 20
    private static let maximumChanges = 8
    private static let maximumAgeMicroseconds = 15 * 86_400_000_000

    let shards: Range<Int>
    /// By the cluster's clock.
    let baseMicroseconds: Int64
    let base: Run
    /// Oldest first.
    var changes: [Run] = []

    var runs: [Run] { [base] + changes }

    private func spread(_ limit: Int) -> Int { limit + limit * (shards.lowerBound * 159 % 257) / 257 }

    func hasOutgrown(bytes: Int) -> Bool { shards.count > 1 && bytes > spread(4 * Self.usualBytes) }

    /// A new base is due if it costs little more than these changes, if the superseded records have paid for it, or if
    /// they have stayed long enough.
    func needsBase(changedKeys: Int, records: Int, nowMicroseconds now: Int64) -> Bool {
        guard changedKeys > 0 || !changes.isEmpty else { return false }
        let superseded = runs.reduce(changedKeys) { $0 + $1.keyCount } - records
        return 2 * changedKeys > records || superseded > spread(records / 2)
            || abs(now - baseMicroseconds) >= spread(Self.maximumAgeMicroseconds)
    }

    /// The number of the last changes that a new run replaces: none while there is room. Otherwise the last one, and each
    /// before it that is no larger than all after it, so that a key is copied only a few times.
    func mergeCount(changedKeys: Int) -> Int {
        guard changes.count >= spread(Self.maximumChanges) else { return 0 }
        var count = 0
        var keys = changedKeys
        for run in changes.reversed() {
            guard count == 0 || run.keyCount <= keys else { break }
            count += 1
            keys += run.keyCount
        }
        return count
    }
}

// MARK: - Bytes

extension RecordCatalog: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        ShardSummary.encode(summaries, into: &writer)
        writer.put(timeMicroseconds, groups)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        summaries = try ShardSummary.decodeAll(from: &reader)
        timeMicroseconds = try reader.read()
        groups = try reader.readArray(atMost: RecordKey.shardCount)
        guard groups.flatMap(\.shards).elementsEqual(summaries.indices) else {
            throw MalformedBytes(offset: reader.offset, reason: "groups that do not cover the shards")
        }
    }
}

extension ShardGroup: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(UInt8(shards.lowerBound), UInt16(shards.count), baseMicroseconds, base, changes)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        let first = Int(try reader.read(UInt8.self))
        shards = first..<first + Int(try reader.read(UInt16.self))
        baseMicroseconds = try reader.read()
        base = try reader.next()
        changes = try reader.next()
    }
}

extension ShardGroup.Run: ByteCodable {
    func encode(into writer: inout ByteWriter) { writer.put(tags, Int64(byteCount), Int64(keyCount)) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        tags = try reader.next()
        byteCount = Int(try reader.read(Int64.self))
        keyCount = Int(try reader.read(Int64.self))
    }
}
