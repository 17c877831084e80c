public import Basics
public import RecordStore

/// The part of the state that grows with the business: a map from keys to records, on disk, with the latest changes in
/// memory.
///
/// It is a value. What a key holds depends only on the changes that were made, never on where the record is. A read
/// searches these layers in order, and uses the first that has the key:
///
/// 1. The young layer, which receives all changes, and what was fetched for them.
/// 2. The sealed layer, which is on its way to the store.
/// 3. A view of the store, as it was after the last write.
///
/// A copy is cheap, and another thread can read or change it: see `RecordLayer`. Only one of the copies may go on
/// writing to the store. Without a `RecordStorage` all records stay in the young layer.
public struct Records: Sendable {
    private var young = RecordLayer.empty
    private var sealed: RecordLayer?
    private var fromStore: DecodedRecords
    public var stored: StoredRecords { fromStore.stored }
    /// The write of the sealed layer, until `finishWrite` has seen it succeed.
    public private(set) var pendingWrite: RecordWrite?
    /// `ShardSummary.erasures` of each shard.
    private var erasures: [UInt32]
    /// The log's time, which dates changes for `RecordShard.changedKeys`. With zero, no such journal is kept.
    public var clock: Int64 = 0

    /// Makes an empty map. The store is created when it is first needed.
    public init(in storage: RecordStorage? = nil) { self.init(StoredRecords(emptyIn: storage)) }

    /// Opens the records of an existing store.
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
    func read<Part>(_ key: RecordKey, _ part: (StateRecord) -> Part) -> Part {
        defer { withExtendedLifetime(young) {} }
        guard let cached = young[key] else { return readUnchanged(key, part) }
        return part(cached.value.record)
    }

    @inline(never)
    private func readUnchanged<Part>(_ key: RecordKey, _ part: (StateRecord) -> Part) -> Part {
        guard let sealed, let cached = sealed[key] else { return fromStore.read(key, part) }
        return withExtendedLifetime(sealed) { part(cached.value.record) }
    }

    /// Brings records that are about to change into the young layer, where each further use finds them at once. Those
    /// that are not in memory are read from the store together.
    ///
    /// A record in memory is three steps away: slot, entry, parts. Each step is taken for all keys before the next, so
    /// that they wait for the processor's cache together.
    ///
    /// - Parameter fetched: spares the reads of its keys, unless the store has changed since.
    public mutating func prefetch(_ keys: [RecordKey], from fetched: FetchedRecords? = nil) {
        ownYoungLayer()
        let ahead = fetched?.layer(of: stored)
        for key in keys {
            young.index(of: key.shard).prefetchSlot(of: key)
            sealed?.index(of: key.shard).prefetchSlot(of: key)
            ahead?.index(of: key.shard).prefetchSlot(of: key)
        }
        for key in keys {
            young.index(of: key.shard).prefetchRecord(of: key)
            ahead?.index(of: key.shard).prefetchRecord(of: key)
        }
        if let ahead {
            for key in keys { ahead[key]?.value.record.prefetch() }
        }
        var unread: [Arena.Box<CachedRecord>] = []
        for key in keys {
            if let cached = young[key] {
                cached.value.record.prefetch()
            } else if hasStorage {
                _ = addToYoung(key, ahead: ahead, unread: &unread)
            }
        }
        young.read(unread, from: stored)
        withExtendedLifetime(ahead) {}
    }

    /// Adds the key with what the sealed layer or the fetched one has. If only the store may have it, the record is
    /// left empty and is added to `unread`.
    private func addToYoung(
        _ key: RecordKey, ahead: RecordLayer?, unread: inout [Arena.Box<CachedRecord>]
    ) -> Arena.Box<CachedRecord> {
        let added = young.add(CachedRecord(key: key))
        if let earlier = sealed?[key] ?? ahead?[key] {
            added.value.record = StateRecord(copying: earlier.value.record, in: &young.arena)
            added.value.stored = earlier.value.isChanged ? nil : earlier.value.stored
        } else if stored.mayHave(key) {
            unread.append(added)
        }
        return added
    }

    /// Returns a view of one shard as it is now. The view keeps the layers in memory until it is first read.
    public subscript(shard index: Int) -> RecordShard {
        let layers = [young, sealed].compactMap { $0 }
        return RecordShard(index: index, erasures: erasures[index], stored: stored) { layers.changes(inShard: index) }
    }

    /// Equal records have equal summaries. The cost grows with the changes since the last write.
    public var summaries: [ShardSummary] { (0..<RecordKey.shardCount).map { self[shard: $0].summary } }

    // MARK: Changing

    /// - Parameter change: gets the arena for new parts.
    @inline(__always)
    mutating func update<Result>(_ key: RecordKey, _ change: (inout StateRecord, inout Arena) -> Result) -> Result {
        change(&changed(key).value.record, &young.arena)
    }

    /// The record in the young layer, marked as changed.
    private mutating func changed(_ key: RecordKey) -> Arena.Box<CachedRecord> {
        ownYoungLayer()
        let cached = young.writable(young[key] ?? fetch(key))
        cached.value.changedAt = clock
        cached.value.isChanged = true
        return cached
    }

    @inline(never)
    private func fetch(_ key: RecordKey) -> Arena.Box<CachedRecord> {
        var unread: [Arena.Box<CachedRecord>] = []
        let added = addToYoung(key, ahead: nil, unread: &unread)
        if !unread.isEmpty { young.read(unread, from: stored) }
        return added
    }

    @inline(__always)
    private mutating func ownYoungLayer() {
        if !isKnownUniquelyReferenced(&young) || young.isForked { young = RecordLayer(forking: young) }
    }

    /// The content of a record whose kind has a format of its own. An absent record reads as empty, and empty content
    /// removes the record.
    public subscript(bytes key: RecordKey) -> [UInt8] {
        get { read(key) { $0.bytes.withUnsafeBytes { Array($0) } } }
        set { update(key) { record, arena in newValue.withUnsafeBytes { record.bytes.replace(by: $0, in: &arena) } } }
    }

    /// Returns nil if there is no record. Malformed bytes count as a failed read of the store.
    public func decoded<Value: ByteCodable>(_ key: RecordKey) -> Value? {
        let bytes = self[bytes: key]
        do {
            return bytes.isEmpty ? nil : try Value(decoding: bytes)
        } catch {
            stored.storage?.fail(error)
            return nil
        }
    }

    /// Replaces a whole record by bytes from `RecordShard.scan`. Empty bytes remove the record.
    public mutating func replace(_ key: RecordKey, by encoded: UnsafeRawBufferPointer) throws(MalformedBytes) {
        ownYoungLayer()
        let record = try StateRecord(decoding: encoded, in: &young.arena)
        changed(key).value.record = record
    }

    /// Removes an erased payment's reference. Copies of its shard's past may stay, but the journal loses the key: see
    /// `ErasedReferences`.
    public mutating func eraseReference(_ key: RecordKey) {
        let cached = changed(key)
        cached.value.record = StateRecord()
        cached.value.isErased = true
    }

    /// Records that an erasure has changed this record, so that no copy of its shard's past is kept.
    public mutating func recordErasure(of key: RecordKey) { erasures[key.shard] &+= 1 }

    /// Checks copied records against the summaries of their source, and takes over its counts of erasures. Returns
    /// false, without a change, if the records differ.
    public mutating func adopt(_ expected: [ShardSummary]) -> Bool {
        guard summaries.elementsEqual(expected, by: { $0.hasSameRecords(as: $1) }) else { return false }
        erasures = expected.map(\.erasures)
        return true
    }

    // MARK: Undo

    public struct Savepoint: Sendable {
        fileprivate let layer: RecordLayer.Savepoint
        fileprivate let erasures: [UInt32]
    }

    /// Later changes can be undone until `releaseSavepoints`. Savepoints may be nested.
    public mutating func makeSavepoint() -> Savepoint {
        ownYoungLayer()
        return Savepoint(layer: young.makeSavepoint(), erasures: erasures)
    }

    public mutating func rollBack(to point: Savepoint) {
        ownYoungLayer()
        young.rollBack(to: point.layer)
        erasures = point.erasures
    }

    public mutating func releaseSavepoints() {
        guard young.hasSavepoints else { return }
        ownYoungLayer()
        young.releaseSavepoints()
    }

    // MARK: Writing

    public var hasStorage: Bool { stored.storage != nil }
    public var cachedBytes: Int { young.size.bytes + (sealed?.size.bytes ?? 0) }

    /// Whether the young layer must be sealed. It has half of the cache, and the one that is being written has the
    /// rest.
    public var isFull: Bool { stored.storage.map { (young.size + young.size).exceeds($0.cacheSize) } ?? false }

    package var isHalfFull: Bool {
        let twice = young.size + young.size
        return stored.storage.map { (twice + twice).exceeds($0.cacheSize) } ?? false
    }

    /// Makes the changes so far the `pendingWrite`, which any thread may run. None may be pending yet.
    package mutating func seal(share: BackgroundShare = .unlimited) {
        precondition(
            pendingWrite == nil && !young.hasSavepoints, "only one layer is written at a time, and none is undone")
        guard hasStorage, !young.isEmpty || erasures != stored.summaries.map(\.erasures) else { return }
        let layer = exchange(&young, with: .empty)
        sealed = layer
        pendingWrite = RecordWrite(
            erasures: erasures, clock: clock, onto: stored, share: share,
            changeCount: layer.size.count
        ) { [layer].changes(inShard: $0) }
    }

    /// Drops the sealed layer once its write has succeeded, and reads from the new view of the store. Call it
    /// regularly.
    package mutating func finishWrite() {
        guard let written = pendingWrite?.result else { return }
        fromStore = DecodedRecords(written)
        sealed = nil
        pendingWrite = nil
    }

    /// Writes all changes to the store on this thread.
    public mutating func flush() throws {
        try pendingWrite?.run()
        finishWrite()
        seal(share: stored.storage?.share ?? .unlimited)
        try pendingWrite?.run()
        finishWrite()
    }

    /// Keeps a replay within its cache. Call it between events. It also throws if a record could not be read.
    public mutating func flushIfFull() throws {
        try stored.storage?.check()
        if isFull { try flush() } else { finishWrite() }
    }
}
