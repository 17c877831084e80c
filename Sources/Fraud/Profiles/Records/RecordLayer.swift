import Basics
import Dispatch
import RecordStore

/// The records that were changed or fetched between two writes to the store.
///
/// Each shard has a table of its own. So neither growth nor the first change after a copy touches all of them at once.
struct RecordLayer: Sendable {
    private static let noTables = [RecordTable](repeating: RecordTable(), count: RecordKey.shardCount)

    var tables = noTables
    var size = CacheSize()
    /// `CachedRecord.stored` by shard and position. Nil until the layer is in the store.
    var checksums: [[RecordChecksum?]]?

    var isEmpty: Bool { size.bytes == 0 }

    /// A record of a sealed layer, as the young layer begins with it.
    @inline(__always)
    func unchanged(inShard shard: Int, at position: Int) -> CachedRecord {
        CachedRecord(record: tables[shard].values[position].record, stored: checksums?[shard][position])
    }

    /// Has the processor fetch the records that this layer has, and removes their keys.
    ///
    /// A record is three steps away: slot, entry, parts. Each step is taken for all keys before the next, so that they
    /// wait for memory together.
    func prefetch(removingFrom keys: inout [RecordKey], found: (RecordKey, _ position: Int) -> Void) {
        tables.withUnsafeBufferPointer { tables in
            for key in keys { tables[key.shard].prefetch(key) }
            for key in keys { tables[key.shard].prefetchEntry(key) }
            keys.removeAll { key in
                guard let position = tables[key.shard].find(key).position else { return false }
                tables[key.shard].prefetchRecord(at: position)
                found(key, position)
                return true
            }
        }
    }

    /// Freeing a large layer takes a third of a second, for which no payment should wait.
    consuming func freeInBackground(_ share: BackgroundShare) {
        guard size.bytes > 4 << 20 else { return }
        let rest = Monitor(tables)
        DispatchQueue.global(qos: .utility).asyncAfter(deadline: .now() + .milliseconds(10)) {
            // The memory is needed again soon.
            let deadline = ContinuousClock.now + .seconds(5)
            while rest.withLock({ $0.popLast() != nil }) {
                if .now < deadline { share.giveWay() }
            }
        }
    }
}
