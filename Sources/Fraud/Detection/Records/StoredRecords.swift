public import Basics
import Dispatch
import Synchronization

/// Where records go that have no room in memory.
///
/// Features and counters read records in many places, and none could go on without one. So a read does not throw. It
/// calls `onFailure`, in which a node ends. If that returns, the read finds nothing, and `check` and all later writes
/// throw.
public final class RecordStorage: Sendable {
    let cacheSize: CacheSize
    /// `Records.flush` keeps to this. Only replays have one.
    let share: BackgroundShare
    let makeStore: @Sendable () throws -> any KeyValueStore
    private let onFailure: @Sendable (any Error) -> Void
    private let failure = Mutex<(any Error)?>(nil)

    /// - Parameter makeStore: makes an empty one.
    package init(
        cacheSize: CacheSize, share: BackgroundShare = .unlimited,
        onFailure: @escaping @Sendable (any Error) -> Void = { _ in },
        makeStore: @escaping @Sendable () throws -> any KeyValueStore
    ) {
        self.cacheSize = cacheSize
        self.share = share
        self.onFailure = onFailure
        self.makeStore = makeStore
    }

    /// Throws the error of the first read that has failed.
    public func check() throws { if let error = failure.withLock({ $0 }) { throw error } }

    func fail(_ error: any Error) {
        failure.withLock { $0 = $0 ?? error }
        onFailure(error)
    }
}

/// The records in a store after one write. They never change, so all threads share what was read of them lately.
public final class StoredRecords: Sendable {
    /// The key under which the store has its summaries, its journal's table of contents and `highestID`.
    static let contentsKey = StoreKey(prefix: .max, high: .max)
    /// So many keys are worth a thread.
    private static let keysOfReader = 256

    public let storage: RecordStorage?
    /// Nil before the first write.
    public let store: (any KeyValueStore)?
    public let summaries: [ShardSummary]
    let journal: ChangeJournal
    /// No transaction id in the store begins with more. Ids begin with their time, so a new one needs no read.
    let highestID: UInt64
    private let view: (any KeyValueView)?
    private let fetched = Mutex(FetchedRecords())

    init(
        _ storage: RecordStorage?, _ store: (any KeyValueStore)?, _ summaries: [ShardSummary], _ journal: ChangeJournal,
        highestID: UInt64
    ) {
        self.storage = storage
        self.store = store
        self.summaries = summaries
        self.journal = journal
        self.highestID = highestID
        view = store?.view()
    }

    convenience init(emptyIn storage: RecordStorage?) {
        self.init(
            storage, nil, Array(repeating: ShardSummary(), count: Records.shardCount), ChangeJournal(), highestID: 0)
    }

    convenience init(opening store: any KeyValueStore, in storage: RecordStorage) throws {
        var contents: [UInt8] = []
        try store.view().read([Self.contentsKey]) { contents = Array($1) }
        let (summaries, journal, highestID) = try contents.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return (
                try ShardSummary.decodeAll(from: &reader), try ChangeJournal(from: &reader),
                try reader.read(UInt64.self)
            )
        }
        self.init(storage, store, summaries, journal, highestID: highestID)
    }

    /// Removes all that these records have replaced from the store's files. False while older ones are still being read.
    public func compact() throws -> Bool {
        guard let store, let view else { return true }
        return try reportingDamage { try store.compact(through: view) }
    }

    /// Reads a whole shard, and treats a difference from its summary as damage.
    package func scrub(shard index: Int, pace: Pace = .unlimited) throws {
        var found = ShardSummary()
        var unpaid = 0
        try RecordShard(index: index, unwritten: [], erasures: 0, stored: self).scan { key, bytes in
            found.add(key, bytes)
            unpaid += bytes.count
            if unpaid >= 256 << 10 { pace.spend(exchange(&unpaid, with: 0)) }
            return true
        }
        pace.spend(unpaid)
        try reportingDamage { try found.check(against: summaries[index], shard: index) }
    }

    // MARK: Reading

    private func mayHave(_ key: RecordKey) -> Bool { view != nil && (key.kind != .id || key.high <= highestID) }

    subscript(key: RecordKey) -> CachedRecord {
        guard mayHave(key) else { return CachedRecord() }
        if let known = fetched.withLock({ $0.use(key, limit: fetchedBytes) }) { return known }
        let found = decode([key])[0]
        fetched.withLock { $0.add(key, found, limit: fetchedBytes) }
        return found
    }

    /// Shows each key that may have a record once. Threads share many keys, so that they wait for the disk together.
    func fetch(_ keys: [RecordKey], found: (RecordKey, CachedRecord) -> Void) {
        let sorted = keys.filter(mayHave).map(\.storeKey).sorted()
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

    private var fetchedBytes: Int { min((storage?.cacheSize.bytes ?? 0) / 16, 8 << 20) }

    private func decode(_ keys: [RecordKey]) -> [CachedRecord] {
        var records = [CachedRecord](repeating: CachedRecord(), count: keys.count)
        read(keys) { index, bytes in
            records[index] = CachedRecord(
                record: try StateRecord(decoding: bytes), stored: RecordChecksum(keys[index], bytes))
        }
        return records
    }

    /// The keys must ascend.
    func read(_ keys: [RecordKey], found: (Int, UnsafeRawBufferPointer) throws -> Void) {
        guard !keys.isEmpty else { return }
        do { try view?.read(keys.map(\.storeKey)[...], found: found) } catch { storage?.fail(error) }
    }

    func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws {
        // The caller's errors say nothing about the store.
        var last: Result<Bool, any Error> = .success(true)
        try reportingDamage {
            try view?.scan(keys) { key, bytes in
                last = Result { try next(key, bytes) }
                return (try? last.get()) ?? false
            }
        }
        _ = try last.get()
    }

    /// Other errors, such as a full disk, may pass.
    func reportingDamage<Value>(_ work: () throws -> Value) throws -> Value {
        do {
            return try work()
        } catch {
            if case FileError.damaged = error { storage?.fail(error) }
            throw error
        }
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
