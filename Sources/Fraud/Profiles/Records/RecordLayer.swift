import RecordStore
import Synchronization

/// A record in memory.
struct CachedRecord: BitwiseCopyable, Sendable {
    let key: RecordKey
    var record = StateRecord()
    /// `RecordLayer.generation` when this copy was made.
    fileprivate var generation: UInt64 = 0
    /// `Records.clock` at its last change.
    var changedAt: Int64 = 0
    /// The checksum of the stored record. Nil if that was still being written when this one replaced it.
    var stored: RecordChecksum? = RecordChecksum()
    /// This is false if the record was only fetched into its layer. The layer's write then leaves it out.
    var isChanged = false
    /// See `Records.eraseReference`.
    var isErased = false

    init(key: RecordKey) { self.key = key }
}

/// The records that were changed or fetched between two writes to the store. They change in place, in an `Arena`.
///
/// Two things need a record as it was: a savepoint, and a copy of the state that another thread reads. Both begin a new
/// *generation*. The first change of an older record copies it to the arena's end, and points the index there.
///
/// - An undo points the index back, and restores the arena's length.
/// - A layer that several states share never changes again. Each state that wants to change it goes on in a `fork`,
///   which shares the records until it changes them.
final class RecordLayer: @unchecked Sendable {
    struct Savepoint: Sendable {
        fileprivate let changeCount: Int
        fileprivate let generation: UInt64
        fileprivate let mark: Arena.Mark
        fileprivate let counts: CacheSize
    }

    /// All states share this layer, so the first change forks it.
    static let empty = RecordLayer()

    @exclusivity(unchecked) var arena = Arena()
    /// An undo must not take back the growth of an index, so the indexes have their own arena.
    @exclusivity(unchecked) private var indexArena = Arena()
    /// Each shard has its own index, so neither growth nor the first change after a fork copies all of them at once.
    private let indexes: Arena.List<RecordIndex>
    /// This arena holds only the list `indexes`, which no fork needs.
    private let ownArena: Arena
    @exclusivity(unchecked) private var counts = CacheSize()

    @exclusivity(unchecked) private var generation: UInt64
    /// Records and indexes of earlier generations belong to other layers too.
    private let firstGeneration: UInt64
    /// Records from this generation on change in place.
    @exclusivity(unchecked) private var firstWritable: UInt64
    /// What the index had before each change. Nil without a savepoint.
    @exclusivity(unchecked) private var undoLog: [(key: RecordKey, before: Arena.Box<CachedRecord>?)]?
    private let hasForks = Atomic(false)

    init() {
        var own = Arena()
        indexes = Arena.List(repeating: RecordIndex(), count: RecordKey.shardCount, in: &own)
        ownArena = own
        generation = 1
        firstGeneration = 1
        firstWritable = 1
    }

    /// Makes a fork, which keeps the other layer's savepoints.
    init(forking other: RecordLayer) {
        other.hasForks.store(true, ordering: .releasing)
        var own = Arena()
        indexes = Arena.List(copying: other.indexes, in: &own)
        ownArena = own
        arena = other.arena.fork()
        indexArena = other.indexArena.fork()
        counts = other.counts
        undoLog = other.undoLog
        generation = other.generation + 1
        firstGeneration = generation
        firstWritable = generation
    }

    /// A layer that has been forked must not change, even if only one state refers to it.
    var isForked: Bool { hasForks.load(ordering: .acquiring) }

    var size: CacheSize {
        var size = counts
        size.bytes = arena.byteCount + indexArena.byteCount
        return size
    }

    /// An undo leaves the indexes their memory, and only a new layer frees that.
    var isEmpty: Bool { size.bytes == 0 }

    /// The records are valid while the layer exists.
    @inline(__always)
    func index(of shard: Int) -> RecordIndex { indexes[shard] }

    @inline(__always)
    subscript(key: RecordKey) -> Arena.Box<CachedRecord>? { indexes[key.shard][key] }

    // MARK: Changing

    /// Adds a key that the layer lacks. The record's parts must be in `arena`.
    func add(_ record: CachedRecord) -> Arena.Box<CachedRecord> {
        counts.counts[Int(record.key.kind.rawValue)] += 1
        return put(record, replacing: nil)
    }

    /// Fills records that were just added with what the store has.
    func read(_ records: [Arena.Box<CachedRecord>], from stored: StoredRecords) {
        stored.read(records.map { $0.value.key }) { index, bytes in
            let cached = records[index]
            cached.value.record = try StateRecord(decoding: bytes, in: &arena)
            cached.value.stored = RecordChecksum(cached.value.key, bytes)
        }
    }

    /// Returns the record, or a copy that replaces it. The result may change in place until the next savepoint or fork.
    @inline(__always)
    func writable(_ record: Arena.Box<CachedRecord>) -> Arena.Box<CachedRecord> {
        record.value.generation >= firstWritable ? record : replaceByCopy(record)
    }

    @inline(never)
    private func replaceByCopy(_ record: Arena.Box<CachedRecord>) -> Arena.Box<CachedRecord> {
        var copy = record.value
        copy.record = StateRecord(copying: copy.record, in: &arena)
        return put(copy, replacing: record)
    }

    private func put(_ record: CachedRecord, replacing before: Arena.Box<CachedRecord>?) -> Arena.Box<CachedRecord> {
        let added = Arena.Box(record, in: &arena)
        added.value.generation = generation
        undoLog?.append((record.key, before))
        makeIndexWritable(of: record.key.shard)
        indexes[record.key.shard].set(added)
        return added
    }

    private func makeIndexWritable(of shard: Int) {
        guard indexes[shard].isFull || indexes[shard].generation < firstGeneration else { return }
        indexes[shard] = RecordIndex(copying: indexes[shard], generation: generation, in: &indexArena)
    }

    // MARK: Undo

    var hasSavepoints: Bool { undoLog != nil }

    func makeSavepoint() -> Savepoint {
        if undoLog == nil { undoLog = [] }
        generation += 1
        firstWritable = generation
        return Savepoint(changeCount: undoLog?.count ?? 0, generation: generation, mark: arena.mark, counts: counts)
    }

    func rollBack(to point: Savepoint) {
        precondition(hasSavepoints, "the savepoint was released")
        while undoLog?.count ?? 0 > point.changeCount, let (key, before) = undoLog?.popLast() {
            makeIndexWritable(of: key.shard)
            if let before { indexes[key.shard].set(before) } else { indexes[key.shard].remove(key) }
        }
        counts = point.counts
        // After a fork the other layer may still need those records.
        if point.generation > firstGeneration { arena.rollBack(to: point.mark) }
    }

    func releaseSavepoints() {
        undoLog = nil
        firstWritable = firstGeneration
    }
}
