package import Basics
import Synchronization

/// Writes a sealed layer to the store in one batch, with the shards' new summaries and the pages of the journal.
public final class RecordWrite: Sendable {
    package struct Result {
        package let stored: StoredRecords
        package let checksums: [[RecordChecksum?]]
    }

    /// By shard.
    private let layer: [any UnwrittenRecords]
    private let erasures: [UInt32]
    private let clock: Int64
    private let base: StoredRecords
    private let share: BackgroundShare
    private let isAwaited = Monitor(false)
    private let written = Mutex<Result?>(nil)

    package init(
        _ layer: [any UnwrittenRecords], erasures: [UInt32], clock: Int64, onto base: StoredRecords,
        share: BackgroundShare
    ) {
        self.share = share
        self.layer = layer
        self.erasures = erasures
        self.clock = clock
        self.base = base
    }

    /// Nil until `run` has succeeded.
    package var result: Result? { written.withLock { $0 } }

    /// Stops giving way to decisions, because a caller waits for the write.
    package func hurry() { isAwaited.update { $0 = true } }

    /// Blocks, on one thread at a time. May be repeated after a failure, and does nothing after a success.
    public func run() throws {
        guard result == nil, let storage = base.storage else { return }
        let store = try base.store ?? storage.makeStore()
        store.paceCompactions { [share] in share.giveWay() }
        var summaries = base.summaries
        var checksums = layer.map(\.storedChecksums)
        var journal = base.journal
        var highestID = base.highestID
        if clock > 0 {
            journal.addWrite(
                at: clock, keyCount: checksums.reduce(0) { $0 + $1.count },
                recordCount: summaries.reduce(0) { $0 + $1.count })
        }
        try base.reportingDamage {
            try store.write { put in
                for (index, table) in layer.enumerated() {
                    let shard = RecordShard(index: index, unwritten: [table], erasures: erasures[index], stored: base)
                    summaries[index] = try shard.summarise { change, bytes, checksum, differs in
                        checksums[index][change.position] = checksum
                        if change.key.kind == .id { highestID = max(highestID, change.key.high) }
                        if differs { try put(change.key.storeKey, bytes) }
                    }
                    try writePages(ofShard: index, &journal, put)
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
        let result = Result(
            stored: StoredRecords(storage, store, summaries, journal, highestID: highestID), checksums: checksums)
        written.withLock { $0 = result }
    }

    /// After an erasure a shard loses all its pages, because they name the erased keys.
    private func writePages(ofShard shard: Int, _ journal: inout ChangeJournal, _ put: KeyValueStore.Put) throws {
        let changed = layer[shard].changes
        let isUndated = clock <= 0 || changed.contains { $0.changedAt <= 0 }
        let restarts = isUndated || erasures[shard] != base.summaries[shard].erasures
        for number in base.journal.numbers.prefix(while: { restarts || $0 < journal.numbers.lowerBound }) {
            try put(ChangeJournal.key(ofPage: number, inShard: shard), UnsafeRawBufferPointer(start: nil, count: 0))
        }
        if restarts { return journal.restart(shard: shard, at: clock) }
        guard !changed.isEmpty else { return }
        let key = ChangeJournal.key(ofPage: journal.numbers.upperBound - 1, inShard: shard)
        try ChangeJournal.page(of: changed, at: clock).withUnsafeBytes { try put(key, $0) }
    }
}
