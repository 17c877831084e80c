import Basics

/// One shard of the records at one moment, as bytes: for digests, copies and sweeps. All calls may wait for the disk.
public struct RecordShard: Sendable {
    public typealias Visitor = (RecordKey, UnsafeRawBufferPointer) throws -> Bool

    public let index: Int
    private let unwritten: LazyShardChanges
    package let erasures: UInt32
    let stored: StoredRecords

    /// - Parameter unwritten: encodes the changes that the store lacks.
    package init(
        index: Int, erasures: UInt32, stored: StoredRecords,
        unwritten: @escaping @Sendable () -> ShardChanges = { ShardChanges([], bytes: []) }
    ) {
        self.index = index
        self.unwritten = LazyShardChanges(unwritten)
        self.erasures = erasures
        self.stored = stored
    }

    var changes: ShardChanges { unwritten.value }

    public var summary: ShardSummary { summarise { _, _ in } }

    /// Shows on the way each change that the store lacks, with its bytes.
    func summarise(_ visit: (RecordKey, UnsafeRawBufferPointer) throws -> Void) rethrows -> ShardSummary {
        var summary = stored.summaries[index]
        summary.erasures = erasures
        let changes = changes
        var before = changes.all.map { $0.stored ?? RecordChecksum() }
        let unknown = changes.all.indices.filter { changes.all[$0].stored == nil }
        stored.read(unknown.map { changes.all[$0].key }) {
            before[unknown[$0]] = RecordChecksum(changes.all[unknown[$0]].key, $1)
        }
        for (change, old) in zip(changes.all, before) {
            try changes.withBytes(of: change) { bytes in
                let new = RecordChecksum(change.key, bytes)
                summary.replace(old, by: new)
                if new != old { try visit(change.key, bytes) }
            }
        }
        return summary
    }

    /// Shows the records from this key on in their order, until `next` returns false.
    public func scan(from first: RecordKey? = nil, next: Visitor) throws {
        let prefix = UInt16(index) << 8
        let start = first?.storeKey ?? StoreKey(prefix: prefix)
        let changes = changes
        var rest = first.map(changes.from) ?? changes.all[...]
        var goesOn = true
        /// Returns whether this key was among them.
        func showChanges(through last: StoreKey) throws -> Bool {
            while goesOn, let change = rest.first, change.key.storeKey <= last {
                rest.removeFirst()
                goesOn = try changes.withBytes(of: change) { try $0.isEmpty || next(change.key, $0) }
                if change.key.storeKey == last { return true }
            }
            return false
        }
        let end = StoreKey(prefix: prefix | (ChangeJournal.kind - 1))
        try stored.scan(start...end) { storeKey, bytes in
            if try !showChanges(through: storeKey), goesOn, let key = RecordKey(storeKey) {
                goesOn = try next(key, bytes)
            }
            return goesOn
        }
        _ = try showChanges(through: end)
    }

    /// The encoded records of these keys. An absent record has no bytes.
    public func read(_ keys: [RecordKey]) throws -> [[UInt8]] {
        var found = [[UInt8]](repeating: [], count: keys.count)
        stored.read(keys) { found[$0] = Array($1) }
        try stored.storage?.check()
        let changes = changes
        for (position, key) in keys.enumerated() {
            guard let change = changes.from(key).first, change.key == key else { continue }
            found[position] = changes.withBytes(of: change) { Array($0) }
        }
        return found
    }

    /// All keys whose records may differ from those of an earlier state of this log, in their order. Nil if the journal
    /// does not reach back so far, or if an erasure has changed the shard since. Some may be markers of `ErasedReferences`.
    ///
    /// - Parameters:
    ///   - earlier: the shard's summary in that state.
    ///   - time: the log's time in that state.
    public func changedKeys(since earlier: ShardSummary, at time: Int64) throws -> [RecordKey]? {
        try changedKeys(sinceErasures: earlier.erasures, at: time)
    }

    package func changedKeys(sinceErasures earlier: UInt32, at time: Int64) throws -> [RecordKey]? {
        guard earlier == erasures, var keys = try stored.journal.keys(inShard: index, since: time, stored)
        else { return nil }
        for change in changes.all {
            // Records that were copied have no time, and nothing says what was removed before.
            guard change.changedAt > 0 else { return nil }
            if change.changedAt >= time { keys.insert(change.key) }
        }
        return keys.sorted()
    }
}
