public import Basics

/// The records in a store after one write. They never change, so all threads may read them.
public final class StoredRecords: Sendable {
    /// The key under which the store has its summaries, its journal's table of contents and `highestID`.
    static let contentsKey = StoreKey(prefix: .max, high: .max)

    public let storage: RecordStorage?
    /// Nil before the first write.
    public let store: (any KeyValueStore)?
    public let summaries: [ShardSummary]
    let journal: ChangeJournal
    /// No transaction id in the store begins with more. Ids begin with their time, so a new one needs no read.
    let highestID: UInt64
    private let view: (any KeyValueView)?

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

    package convenience init(emptyIn storage: RecordStorage?) {
        self.init(
            storage, nil, Array(repeating: ShardSummary(), count: RecordKey.shardCount), ChangeJournal(), highestID: 0)
    }

    package convenience init(opening store: any KeyValueStore, in storage: RecordStorage) throws {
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

    /// Reads a whole shard, and treats a difference from its summary as damage.
    package func scrub(shard index: Int, pace: Pace = .unlimited) throws {
        var found = ShardSummary()
        var unpaid = 0
        try RecordShard(index: index, erasures: 0, stored: self).scan { key, bytes in
            found.add(key, bytes)
            unpaid += bytes.count
            if unpaid >= 256 << 10 { pace.spend(exchange(&unpaid, with: 0)) }
            return true
        }
        pace.spend(unpaid)
        try reportingDamage { try found.check(against: summaries[index], shard: index) }
    }

    // MARK: Reading

    /// False if a read would certainly find nothing.
    package func mayHave(_ key: RecordKey) -> Bool { view != nil && (key.kind != .id || key.high <= highestID) }

    package func read(_ keys: [RecordKey], found: (Int, UnsafeRawBufferPointer) throws -> Void) {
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
    package func reportingDamage<Value>(_ work: () throws -> Value) throws -> Value {
        do {
            return try work()
        } catch {
            if case FileError.damaged = error { storage?.fail(error) }
            throw error
        }
    }
}
