import Basics
import RecordStore

extension [RecordLayer] {
    /// While one record is encoded, the one that is this many records ahead is prefetched.
    private static var prefetchDistance: Int { 2 }

    /// Encodes the newest change of each key of one shard. The newest layer comes first.
    func changes(inShard shard: Int) -> ShardChanges {
        var changed: [(key: RecordKey, record: Arena.Box<CachedRecord>)] = []
        for (position, layer) in enumerated() {
            layer.index(of: shard).forEach { cached in
                let key = cached.value.key
                guard cached.value.isChanged, !self[..<position].contains(where: { $0[key]?.value.isChanged == true })
                else { return }
                changed.append((key, cached))
            }
        }
        changed.sort {
            ($0.key.kind.rawValue, $0.key.high, $0.key.low) < ($1.key.kind.rawValue, $1.key.high, $1.key.low)
        }

        var changes: [RecordChange] = []
        changes.reserveCapacity(changed.count)
        let maximumByteCount = changed.reduce(0) { $0 + $1.record.value.record.maximumByteCount }
        let bytes = ProfileWriter.bytes(atMost: maximumByteCount) { writer in
            for position in changed.indices {
                let ahead = Swift.min(position + Self.prefetchDistance, changed.count - 1)
                changed[ahead].record.value.record.prefetch()
                let cached = changed[position].record.value
                let start = writer.count
                cached.record.encode(into: &writer)
                changes.append(
                    RecordChange(
                        key: cached.key, bytes: start..<writer.count, changedAt: cached.changedAt,
                        stored: cached.stored, isErased: cached.isErased))
            }
        }
        return withExtendedLifetime(self) { ShardChanges(changes, bytes: bytes) }
    }
}
