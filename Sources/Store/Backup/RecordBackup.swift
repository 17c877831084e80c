import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import Security

/// Stores the state's records for one full backup. Blocks.
///
/// A few payments change every shard, so sharing equal pieces would save nothing. Instead each `ShardGroup` of the last
/// backup gets one more run, with the keys that this node's journal names. All else that it needs is in the target, so any
/// node can go on from any other's backup. Where that is impossible or too costly, the group gets a new base.
struct RecordBackup {
    private let source: RecordSource
    private let pieces: PieceWriter
    private let stock: PieceStock
    private let pace: Pace
    private let summaries: [ShardSummary]

    init(_ source: RecordSource, to pieces: PieceWriter, pace: Pace) throws {
        self.source = source
        self.pieces = pieces
        self.pace = pace
        stock = try pieces.stock()
        summaries = try source.summaries()
    }

    func write() throws -> RecordCatalog {
        var catalog = RecordCatalog(timeMicroseconds: source.timeMicroseconds, summaries: summaries)
        guard let last = stock.lastBackup, last.timeline?.id == pieces.archive.ownTimeline()?.id,
            last.index <= source.index.rawValue, let earlier = try last.records()
        else {
            catalog.groups = try writeBases(of: summaries.indices)
            return catalog
        }
        // A note on a sound file says that its group does not add up to its digests.
        let usable = try stock.usable(among: earlier.tags).filter { !stock.isNoted($0) }
        for group in earlier.groups {
            if usable.isSuperset(of: group.runs.flatMap(\.tags)), let extended = try extend(group, of: earlier) {
                catalog.groups.append(extended)
                source.release(group.shards)
            } else {
                catalog.groups += try writeBases(of: group.shards)
            }
        }
        return catalog
    }

    private func byteCount(of shards: Range<Int>) -> Int { summaries[shards].reduce(0) { $0 + Int($1.byteCount) } }

    /// Nil if the group needs a new base.
    private func extend(_ group: ShardGroup, of earlier: RecordCatalog) throws -> ShardGroup? {
        guard !group.hasOutgrown(bytes: byteCount(of: group.shards)) else { return nil }
        var keys: [RecordKey] = []
        for shard in group.shards where summaries[shard] != earlier.summaries[shard] {
            let before = EarlierShard(earlier.summaries[shard], timeMicroseconds: earlier.timeMicroseconds)
            guard let changed = try source.changedKeys(inShard: shard, since: before), !changed.isEmpty else {
                return nil
            }
            keys += changed
        }
        let records = summaries[group.shards].reduce(0) { $0 + Int($1.count) }
        if group.needsBase(changedKeys: keys.count, records: records, nowMicroseconds: Int64(pieces.time)) {
            return nil
        }
        guard !keys.isEmpty else { return group }

        let merged = group.mergeCount(changedKeys: keys.count)
        for tag in group.changes.suffix(merged).flatMap(\.tags) {
            guard let piece = try stock.soundContent(of: tag) else { return nil }
            keys += try RecordPiece.keys(of: piece)
            pace.spend(piece.count)
        }
        var run = ShardGroup.Run()
        try source.forEachPiece(ofKeys: keys) { try add($0, to: &run) }
        var extended = group
        extended.changes = group.changes.dropLast(merged) + [run]
        return extended
    }

    private func writeBases(of shards: Range<Int>) throws -> [ShardGroup] {
        if shards.count > 1, byteCount(of: shards) > ShardGroup.usualBytes {
            let half = shards.count / 2
            return try writeBases(of: shards.prefix(half)) + writeBases(of: shards.dropFirst(half))
        }
        var base = ShardGroup.Run()
        try source.forEachPiece(ofShards: shards) { try add($0, to: &base) }
        source.release(shards)
        return [ShardGroup(shards: shards, baseMicroseconds: Int64(pieces.time), base: base)]
    }

    private func add(_ piece: [UInt8], to run: inout ShardGroup.Run) throws {
        let tag = pieces.archive.tag(of: "\(SHA256Digest(of: piece))")
        let isStored = try stock.isSpared(tag) && !stock.isNoted(tag) && stock.soundContent(of: tag) != nil
        if !isStored { try pieces.add(piece, tag: tag) }
        run.tags.append(tag)
        run.byteCount += piece.count
        run.keyCount += try RecordPiece.keys(of: piece).count
        pace.spend(piece.count)
    }
}
