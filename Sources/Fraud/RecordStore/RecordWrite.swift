package import Basics
import Synchronization

/// Writes a sealed layer to the store in one batch, with the shards' new summaries and the pages of the journal.
public final class RecordWrite: Sendable {
    /// Encodes the changes of a shard.
    private let changes: @Sendable (Int) -> ShardChanges
    /// At most so many keys have changed.
    private let changeCount: Int
    private let erasures: [UInt32]
    private let clock: Int64
    private let base: StoredRecords
    private let share: BackgroundShare
    private let isAwaited = Monitor(false)
    private let written = Mutex<StoredRecords?>(nil)

    package init(
        erasures: [UInt32], clock: Int64, onto base: StoredRecords, share: BackgroundShare,
        changeCount: Int, changes: @escaping @Sendable (Int) -> ShardChanges
    ) {
        self.share = share
        self.changes = changes
        self.changeCount = changeCount
        self.erasures = erasures
        self.clock = clock
        self.base = base
    }

    /// Nil until `run` has succeeded.
    package var result: StoredRecords? { written.withLock { $0 } }

    /// Stops giving way to decisions, because a caller waits for the write.
    package func hurry() { isAwaited.update { $0 = true } }

    /// Blocks, on one thread at a time. May be repeated after a failure, and does nothing after a success.
    public func run() throws {
        guard result == nil, let storage = base.storage else { return }
        let store = try base.store ?? storage.makeStore()
        store.paceCompactions { [share] in share.giveWay() }
        var summaries = base.summaries
        var journal = base.journal
        var highestID = base.highestID
        if clock > 0 {
            journal.addWrite(
                at: clock, keyCount: changeCount,
                recordCount: summaries.reduce(0) { $0 + $1.count })
        }
        try base.reportingDamage {
            try store.write { put in
                for index in summaries.indices {
                    let shard = RecordShard(index: index, erasures: erasures[index], stored: base) { [changes] in
                        changes(index)
                    }
                    summaries[index] = try shard.summarise { key, bytes in
                        if key.kind == .id { highestID = max(highestID, key.high) }
                        try put(key.storeKey, bytes)
                    }
                    try writePages(of: shard, &journal, put)
                    share.giveWay(unless: isAwaited)
                }
                var contents = ByteWriter()
                ShardSummary.encode(summaries, into: &contents)
                journal.encode(into: &contents)
                contents.write(highestID)
                try contents.bytes.withUnsafeBytes { try put(StoredRecords.contentsKey, $0) }
                try storage.check()
            }
        }
        let result = StoredRecords(storage, store, summaries, journal, highestID: highestID)
        written.withLock { $0 = result }
    }

    /// After an erasure a shard loses all its pages, because they name the erased keys.
    private func writePages(of shard: RecordShard, _ journal: inout ChangeJournal, _ put: KeyValueStore.Put) throws {
        let index = shard.index
        let changed = shard.changes.all
        let isUndated = clock <= 0 || changed.contains { $0.changedAt <= 0 }
        let restarts = isUndated || erasures[index] != base.summaries[index].erasures
        for number in base.journal.numbers.prefix(while: { restarts || $0 < journal.numbers.lowerBound }) {
            try put(ChangeJournal.key(ofPage: number, inShard: index), UnsafeRawBufferPointer(start: nil, count: 0))
        }
        if restarts { return journal.restart(shard: index, at: clock) }
        guard !changed.isEmpty else { return }
        let erased = Set(changed.lazy.filter(\.isErased).map(\.key))
        if !erased.isEmpty { try journal.replace(erased, inShard: index, base, put) }
        let key = ChangeJournal.key(ofPage: journal.numbers.upperBound - 1, inShard: index)
        try ChangeJournal.page(of: changed, at: clock).withUnsafeBytes { try put(key, $0) }
    }
}
