import Basics

/// One shard of the records at one moment, as bytes: for digests, copies and sweeps. All calls may wait for the disk.
public struct RecordShard: Sendable {
    public typealias Visitor = (RecordKey, UnsafeRawBufferPointer) throws -> Bool

    public let index: Int
    /// The changes that the store lacks, newest first.
    private let unwritten: [any UnwrittenRecords]
    package let erasures: UInt32
    let stored: StoredRecords

    package init(index: Int, unwritten: [any UnwrittenRecords], erasures: UInt32, stored: StoredRecords) {
        self.index = index
        self.unwritten = unwritten
        self.erasures = erasures
        self.stored = stored
    }

    /// The newest value of a key, and which of `unwritten` has it.
    private struct Change {
        let record: RecordChange
        let layer: Int

        var key: RecordKey { record.key }
    }

    /// In the order of the keys.
    private var changes: [Change] {
        var changes: [Change] = []
        for layer in unwritten.indices {
            for record in unwritten[layer].changes where layer == 0 || unwritten[0].positionOfChange(record.key) == nil
            {
                changes.append(Change(record: record, layer: layer))
            }
        }
        return changes.sorted { ($0.key.kind.rawValue, $0.key.bits) < ($1.key.kind.rawValue, $1.key.bits) }
    }

    private func withBytes<Result>(
        of change: Change, in buffer: inout ByteWriter, _ body: (UnsafeRawBufferPointer) throws -> Result
    ) rethrows -> Result {
        buffer.removeAll()
        unwritten[change.layer].encode(at: change.record.position, into: &buffer)
        return try buffer.bytes.withUnsafeBytes(body)
    }

    public var summary: ShardSummary { summarise { _, _, _, _ in } }

    /// Shows each change on the way: its bytes, its checksum, and whether the store has other bytes.
    func summarise(_ visit: (RecordChange, UnsafeRawBufferPointer, RecordChecksum, Bool) throws -> Void) rethrows
        -> ShardSummary
    {
        var summary = stored.summaries[index]
        summary.erasures = erasures
        let changes = changes
        var before = changes.map(\.record.stored)
        let unknown = changes.indices.filter { before[$0] == nil }
        stored.read(unknown.map { changes[$0].key }) {
            before[unknown[$0]] = RecordChecksum(changes[unknown[$0]].key, $1)
        }

        var buffer = ByteWriter()
        for (number, change) in changes.enumerated() {
            let later = changes[min(number + 4, changes.count - 1)]
            unwritten[later.layer].prefetch(at: later.record.position)
            try withBytes(of: change, in: &buffer) { bytes in
                let old = before[number] ?? RecordChecksum()
                let new = RecordChecksum(change.key, bytes)
                summary.replace(old, by: new)
                try visit(change.record, bytes, new, new != old)
            }
        }
        return summary
    }

    /// Shows the records from this key on in their order, until `next` returns false.
    public func scan(from first: RecordKey? = nil, next: Visitor) throws {
        let prefix = UInt16(index) << 8
        let start = first?.storeKey ?? StoreKey(prefix: prefix)
        var rest = changes.drop { $0.key.storeKey < start }
        var buffer = ByteWriter()
        var goesOn = true
        /// Returns whether this key was among them.
        func showChanges(through last: StoreKey) throws -> Bool {
            while goesOn, let change = rest.first, change.key.storeKey <= last {
                rest.removeFirst()
                goesOn = try withBytes(of: change, in: &buffer) { try $0.isEmpty || next(change.key, $0) }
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

    /// The encoded records of these ascending keys. An absent record has no bytes.
    public func read(_ keys: [RecordKey]) throws -> [[UInt8]] {
        var found = [[UInt8]](repeating: [], count: keys.count)
        stored.read(keys) { found[$0] = Array($1) }
        try stored.storage?.check()
        for (position, key) in keys.enumerated() {
            for layer in unwritten {
                guard let changed = layer.positionOfChange(key) else { continue }
                var writer = ByteWriter()
                layer.encode(at: changed, into: &writer)
                found[position] = writer.bytes
                break
            }
        }
        return found
    }

    /// All keys whose records may differ from those of an earlier state of this log, in their order. Nil if the journal
    /// does not reach back so far, or if an erasure has changed the shard since.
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
        for change in changes {
            let changedAt = change.record.changedAt
            // Records that were copied have no time, and nothing says what was removed before.
            guard changedAt > 0 else { return nil }
            if changedAt >= time { keys.insert(change.key) }
        }
        return keys.sorted()
    }
}
