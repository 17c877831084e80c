import Basics
package import Detection
package import Ledger
package import Raft
import Synchronization

/// Gives the records of one state in pieces. All calls block.
///
/// Once it has read each shard, it holds only a view of the store and the encoded changes that the store lacks. A purge
/// waits for that view, so a reader releases the shards that it is done with.
package final class RecordSource: Sendable {
    /// So many records are read from the store at once.
    private static let keysOfRead = 256

    package let index: LogIndex
    package let timeMicroseconds: Int64
    /// The number of erasures whose customers may still be in these records.
    package let unsweptErasures: Int
    private let pieceBytes: Int
    private let shards: Mutex<[RecordShard?]>

    package init(_ state: LedgerState, pieceBytes: Int = RecordPiece.usualBytes) {
        index = state.applied
        timeMicroseconds = state.timeMicroseconds
        unsweptErasures = state.privacy.unswept.count
        self.pieceBytes = pieceBytes
        shards = Mutex((0..<RecordKey.shardCount).map { state.records[shard: $0] })
    }

    /// Reading these shards fails from now on.
    package func release(_ range: Range<Int> = 0..<RecordKey.shardCount) {
        shards.withLock { for index in range { $0[index] = nil } }
    }

    private func shard(_ index: Int) throws -> RecordShard {
        guard let shard = shards.withLock({ $0[index] }) else { throw LedgerSnapshotError.unwanted }
        return shard
    }

    package func summaries() throws -> [ShardSummary] { try (0..<RecordKey.shardCount).map { try shard($0).summary } }

    /// Nil if that is not known, or if an erasure has changed the shard.
    package func changedKeys(inShard index: Int, since earlier: EarlierShard) throws -> [RecordKey]? {
        try shard(index).changedKeys(since: earlier.summary, at: earlier.timeMicroseconds)
    }

    package func answer(_ request: RecordRequest) throws -> RecordAnswer {
        var piece = ByteWriter()
        guard let earlier = request.earlier else {
            let next = try fill(&piece, fromShard: request.shard, at: request.first) { _, _ in }
            return RecordAnswer(piece: piece.bytes, next: next)
        }
        guard let keys = try changedKeys(inShard: request.shard, since: earlier) else { return RecordAnswer() }
        var rest = try completed(keys).drop { $0 < request.first ?? $0 }
        try fill(&piece, taking: &rest)
        return RecordAnswer(piece: piece.bytes, next: rest.first)
    }

    /// All records of these shards. Throws if they do not fit their digests, so that damage does not spread.
    package func forEachPiece(
        ofShards range: Range<Int> = 0..<RecordKey.shardCount, _ take: ([UInt8]) throws -> Void
    ) throws {
        var piece = ByteWriter()
        for index in range {
            var found = ShardSummary()
            var first: RecordKey?
            while let next = try fill(&piece, fromShard: index, at: first, visit: { found.add($0, $1) }) {
                try take(piece.bytes)
                piece.removeAll()
                first = next
            }
            try found.check(against: shard(index).summary, shard: index)
        }
        if piece.count > 0 { try take(piece.bytes) }
    }

    /// The records or removals of these keys, which may repeat and come in any order.
    package func forEachPiece(ofKeys keys: [RecordKey], _ take: ([UInt8]) throws -> Void) throws {
        var rest = try completed(keys)[...]
        while !rest.isEmpty {
            var piece = ByteWriter()
            try fill(&piece, taking: &rest)
            try take(piece.bytes)
        }
    }

    /// The keys in their order, and after each marker of `ErasedReferences` the references that are left in its range.
    private func completed(_ keys: [RecordKey]) throws -> [RecordKey] {
        var all = Set(keys)
        for range in Set(keys.compactMap(ErasedReferences.init(marker:))) {
            all.formUnion(try range.keys(in: shard(range.marker.shard)))
        }
        return all.sorted()
    }

    /// Returns the first key that had no room.
    private func fill(
        _ piece: inout ByteWriter, fromShard index: Int, at first: RecordKey?,
        visit: (RecordKey, UnsafeRawBufferPointer) -> Void
    ) throws -> RecordKey? {
        var next: RecordKey?
        try shard(index).scan(from: first) { key, bytes in
            guard piece.count < pieceBytes else {
                next = key
                return false
            }
            key.encode(into: &piece)
            piece.writeBlock(bytes)
            visit(key, bytes)
            return true
        }
        return next
    }

    private func fill(_ piece: inout ByteWriter, taking rest: inout ArraySlice<RecordKey>) throws {
        while piece.count < pieceBytes, let index = rest.first?.shard {
            let keys = Array(rest.prefix(Self.keysOfRead).prefix { $0.shard == index })
            for (key, bytes) in zip(keys, try shard(index).read(keys)) where piece.count < pieceBytes {
                key.encode(into: &piece)
                piece.writeBlock(bytes)
                rest.removeFirst()
            }
        }
    }
}

extension LedgerCheckpoint {
    /// Whether `state` is a head, as it is from format 5 on. It begins with the number of its format.
    package var hasRecords: Bool { Int(state.first ?? 0) >= ClusterVersion.v0_4.version(of: .state) }
}
