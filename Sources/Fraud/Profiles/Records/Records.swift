public import Basics
public import RecordStore

/// The part of the state that grows with the business: a map from keys to records, on disk, with memory as a cache.
///
/// It is a value. What a key holds depends only on the changes that were made, never on where the record is. A read
/// looks into these places, and takes the first that has the key:
///
/// 1. The young layer, which takes all changes, and what was fetched for them.
/// 2. Sealed layers. The newest may be on its way to the store. The others stay while the cache has room.
/// 3. A view of the store, as it was after the last write.
///
/// Sealed layers and views never change, so a copy is cheap, and another thread can read or change it. Only one of the
/// copies may go on writing to the store. Without a `RecordStorage` all records stay in the young layer.
public struct Records: Sendable {
    /// A key that is not in memory is searched in each layer.
    private static let maximumSealedLayers = 3

    private var young = RecordLayer()
    /// Newest first.
    private var sealed: [RecordLayer] = []
    private var fromStore: DecodedRecords
    public var stored: StoredRecords { fromStore.stored }
    /// The write of the newest sealed layer, until `settle` has seen it succeed.
    public private(set) var pendingWrite: RecordWrite?
    /// `ShardSummary.erasures` of each shard.
    private var erasures: [UInt32]
    /// The log's time, which dates changes for `RecordShard.changedKeys`. With zero, no such journal is kept.
    public var clock: Int64 = 0

    /// What the young layer had before each change.
    private typealias UndoLog = [(key: RecordKey, before: CachedRecord?)]

    /// Nil without a savepoint.
    private var undoLog: UndoLog?
    private var savepoint: UInt64 = 0

    /// No records. The store is made when it is first needed.
    public init(in storage: RecordStorage? = nil) { self.init(StoredRecords(emptyIn: storage)) }

    /// The records of a store that others have written.
    public init(opening store: any KeyValueStore, in storage: RecordStorage) throws {
        self.init(try StoredRecords(opening: store, in: storage))
    }

    private init(_ stored: StoredRecords) {
        fromStore = DecodedRecords(stored)
        erasures = stored.summaries.map(\.erasures)
    }

    // MARK: Reading

    /// Waits for the disk unless the record is in memory or was prefetched.
    @inline(__always)
    func read<Part>(_ key: RecordKey, _ part: (borrowing StateRecord) -> Part) -> Part {
        let shard = key.shard
        guard let position = young.tables[shard].find(key).position else { return part(unchanged(key).record) }
        return part(young.tables[shard].values[position].record)
    }

    @inline(never)
    private func unchanged(_ key: RecordKey) -> CachedRecord {
        let shard = key.shard
        for layer in sealed.indices {
            guard let position = sealed[layer].tables[shard].find(key).position else { continue }
            return sealed[layer].unchanged(inShard: shard, at: position)
        }
        return fromStore[key]
    }

    /// Brings records that are about to change into the young layer, where each further use finds them at once. Those
    /// that are not in memory are read from the store together.
    public mutating func prefetch(_ keys: [RecordKey]) {
        var missing = keys
        young.prefetch(removingFrom: &missing) { _, _ in }
        guard hasStorage else { return }
        var cached: [(key: RecordKey, layer: Int, position: Int)] = []
        for layer in sealed.indices {
            sealed[layer].prefetch(removingFrom: &missing) { cached.append(($0, layer, $1)) }
        }
        for (key, layer, position) in cached where young.tables[key.shard].find(key).position == nil {
            addToYoung(key, sealed[layer].unchanged(inShard: key.shard, at: position))
        }
        fromStore.fetch(missing) { addToYoung($0, $1) }
    }

    /// One shard as it is now. It keeps none of the others in memory.
    public subscript(shard index: Int) -> RecordShard {
        let unwritten = [young.tables[index]] + (pendingWrite == nil ? [] : [sealed[0].tables[index]])
        return RecordShard(
            index: index, unwritten: unwritten.map(\.unwritten), erasures: erasures[index], stored: stored)
    }

    /// Equal for equal records. Costs as much as has changed since the last write.
    public var summaries: [ShardSummary] { (0..<RecordKey.shardCount).map { self[shard: $0].summary } }

    // MARK: Changing

    @inline(__always)
    mutating func update<Result>(_ key: RecordKey, _ change: (inout StateRecord) -> Result) -> Result {
        func measure(_ record: inout StateRecord) -> (result: Result, growth: Int) {
            let before = record.memoryBytes
            let result = change(&record)
            return (result, record.memoryBytes - before)
        }
        let position = positionForChange(of: key)
        let (result, growth) = measure(&young.tables[key.shard].values[position].record)
        young.size.bytes += growth
        return result
    }

    /// Brings the record into the young layer, and keeps what undoes the change.
    private mutating func positionForChange(of key: RecordKey) -> Int {
        let position = young.tables[key.shard].find(key).position ?? addToYoung(key, unchanged(key))
        let savepoint = savepoint
        let clock = clock
        func markAsChanged(_ cached: inout CachedRecord, _ undoLog: inout UndoLog?) {
            if cached.savepoint != savepoint { undoLog?.append((key, cached)) }
            cached.savepoint = savepoint
            cached.changedAt = clock
            cached.isChanged = true
        }
        markAsChanged(&young.tables[key.shard].values[position], &undoLog)
        return position
    }

    /// Returns its position.
    @discardableResult
    private mutating func addToYoung(_ key: RecordKey, _ cached: consuming CachedRecord) -> Int {
        cached.savepoint = savepoint
        undoLog?.append((key, nil))
        young.size.bytes += cached.record.memoryBytes
        young.size.counts[Int(key.kind.rawValue)] += 1
        young.tables[key.shard].append(key, cached)
        return young.tables[key.shard].count - 1
    }

    /// The content of a record whose kind has a format of its own. No bytes are no record.
    public subscript(bytes key: RecordKey) -> [UInt8] {
        get { read(key) { $0.bytes } }
        set { update(key) { $0.bytes = newValue } }
    }

    /// Nil without a record. Malformed bytes are a failed read.
    public func decoded<Value: ByteCodable>(_ key: RecordKey) -> Value? {
        let bytes = self[bytes: key]
        do {
            return bytes.isEmpty ? nil : try Value(decoding: bytes)
        } catch {
            stored.storage?.fail(error)
            return nil
        }
    }

    /// Replaces a whole record by bytes from `RecordShard.scan`. No bytes remove it.
    public mutating func replace(_ key: RecordKey, by encoded: UnsafeRawBufferPointer) throws(MalformedBytes) {
        let record = try StateRecord(decoding: encoded)
        update(key) { $0 = record }
    }

    /// An erasure has changed this record, so no copy of its shard's past may stay.
    public mutating func noteErasure(of key: RecordKey) { erasures[key.shard] &+= 1 }

    /// For records that were copied from those with these summaries. False, without a change, if they differ.
    public mutating func adopt(_ expected: [ShardSummary]) -> Bool {
        guard summaries.elementsEqual(expected, by: { $0.hasSameRecords(as: $1) }) else { return false }
        erasures = expected.map(\.erasures)
        return true
    }

    // MARK: Undo

    public struct Savepoint: Sendable {
        fileprivate let changes: Int
        fileprivate let size: CacheSize
        fileprivate let erasures: [UInt32]
    }

    /// Later changes can be undone until `releaseSavepoints`. Savepoints may be nested.
    public mutating func makeSavepoint() -> Savepoint {
        if undoLog == nil { undoLog = [] }
        savepoint += 1
        return Savepoint(changes: undoLog?.count ?? 0, size: young.size, erasures: erasures)
    }

    public mutating func rollBack(to point: Savepoint) {
        precondition(undoLog != nil, "the savepoint was released")
        while undoLog?.count ?? 0 > point.changes, let (key, before) = undoLog?.popLast() {
            if let before, let position = young.tables[key.shard].find(key).position {
                young.tables[key.shard].values[position] = before
            } else {
                young.tables[key.shard].removeLast()
            }
        }
        young.size = point.size
        erasures = point.erasures
    }

    public mutating func releaseSavepoints() { undoLog = nil }

    // MARK: Writing

    public var hasStorage: Bool { stored.storage != nil }
    public var cachedBytes: Int { sealed.reduce(young.size.bytes) { $0 + $1.size.bytes } }

    /// Whether the young layer must be sealed. It has half of the cache, and the one that is being written has the rest.
    public var isFull: Bool { stored.storage.map { (young.size + young.size).exceeds($0.cacheSize) } ?? false }

    package var isHalfFull: Bool {
        let twice = young.size + young.size
        return stored.storage.map { (twice + twice).exceeds($0.cacheSize) } ?? false
    }

    /// What the first changes after a copy must copy.
    package var unsealedBytes: Int { young.size.bytes }

    /// Makes the changes so far the `pendingWrite`, which any thread may run. None may be pending yet.
    package mutating func seal(share: BackgroundShare = .unlimited) {
        precondition(pendingWrite == nil && undoLog == nil, "only one layer is written at a time, and none is undone")
        guard hasStorage, !young.isEmpty || erasures != stored.summaries.map(\.erasures) else { return }
        pendingWrite = RecordWrite(
            young.tables.map(\.unwritten), erasures: erasures, clock: clock, onto: stored, share: share)
        sealed.insert(exchange(&young, with: RecordLayer()), at: 0)
    }

    /// Goes on from a write that has succeeded, and drops the layers that have no room. To be called regularly.
    package mutating func settle(share: BackgroundShare = .unlimited) {
        if let written = pendingWrite?.result {
            fromStore = DecodedRecords(written.stored)
            sealed[0].checksums = written.checksums
            pendingWrite = nil
        }
        while sealed.last?.checksums != nil, let limit = stored.storage?.cacheSize,
            sealed.count > Self.maximumSealedLayers || sealed.reduce(young.size, { $0 + $1.size }).exceeds(limit)
        {
            sealed.removeLast().freeInBackground(share)
        }
    }

    /// Writes all changes to the store on this thread.
    public mutating func flush() throws {
        try pendingWrite?.run()
        settle()
        seal(share: stored.storage?.share ?? .unlimited)
        try pendingWrite?.run()
        settle()
    }

    /// Keeps a replay within its cache. To be called between events. Also throws if a record could not be read.
    public mutating func flushIfFull() throws {
        try stored.storage?.check()
        if isFull { try flush() } else { settle() }
    }
}
