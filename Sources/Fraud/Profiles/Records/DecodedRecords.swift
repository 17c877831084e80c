import Basics
import Dispatch
import RecordStore
import Synchronization

/// Decodes `StoredRecords`. They never change, so all threads share what was read of them lately.
final class DecodedRecords: Sendable {
    /// So many keys are worth a thread.
    private static let keysOfReader = 256

    let stored: StoredRecords
    private let fetched = Mutex(FetchedRecords())

    init(_ stored: StoredRecords) { self.stored = stored }

    subscript(key: RecordKey) -> CachedRecord {
        guard stored.mayHave(key) else { return CachedRecord() }
        if let known = fetched.withLock({ $0.use(key, limit: fetchedBytes) }) { return known }
        let found = decode([key])[0]
        fetched.withLock { $0.add(key, found, limit: fetchedBytes) }
        return found
    }

    /// Shows each key that may have a record once. Threads share many keys, so that they wait for the disk together.
    func fetch(_ keys: [RecordKey], found: (RecordKey, CachedRecord) -> Void) {
        let sorted = keys.filter(stored.mayHave).map(\.storeKey).sorted()
        let distinct = sorted.indices.compactMap {
            $0 > 0 && sorted[$0 - 1] == sorted[$0] ? nil : RecordKey(sorted[$0])
        }
        guard distinct.count > Self.keysOfReader else {
            for (key, record) in zip(distinct, decode(distinct)) { found(key, record) }
            return
        }
        let readers = (distinct.count + Self.keysOfReader - 1) / Self.keysOfReader
        let parts = Mutex([[CachedRecord]](repeating: [], count: readers))
        DispatchQueue.concurrentPerform(iterations: readers) { reader in
            let part = decode(Array(distinct[(reader * Self.keysOfReader)...].prefix(Self.keysOfReader)))
            parts.withLock { $0[reader] = part }
        }
        for (key, record) in zip(distinct, parts.withLock { $0 }.joined()) { found(key, record) }
    }

    private var fetchedBytes: Int { min((stored.storage?.cacheSize.bytes ?? 0) / 16, 8 << 20) }

    private func decode(_ keys: [RecordKey]) -> [CachedRecord] {
        var records = [CachedRecord](repeating: CachedRecord(), count: keys.count)
        stored.read(keys) { index, bytes in
            records[index] = CachedRecord(
                record: try StateRecord(decoding: bytes), stored: RecordChecksum(keys[index], bytes))
        }
        return records
    }
}

/// The results of the latest single reads, absent keys included, in two generations of at most `limit` bytes.
private struct FetchedRecords {
    private var young = RecordTable()
    private var old = RecordTable()
    private var youngBytes = 0

    mutating func use(_ key: RecordKey, limit: Int) -> CachedRecord? {
        if let found = young[key] { return found }
        guard let found = old[key] else { return nil }
        add(key, found, limit: limit)
        return found
    }

    mutating func add(_ key: RecordKey, _ cached: CachedRecord, limit: Int) {
        guard young.find(key).position == nil else { return }
        if youngBytes > limit {
            old = exchange(&young, with: RecordTable(reserving: young.count))
            youngBytes = 0
        }
        young.append(key, cached)
        youngBytes += cached.record.memoryBytes
    }
}
