import Basics
package import Detection
package import Ledger

/// Builds the records that belong to a head from pieces, within the cache of their storage. All calls block.
///
/// It may start from the records of an earlier state. The head's summaries say which shards differ, and prove the result.
/// So a wrong start or a wrong list of changes costs time, and never gives a wrong state.
package struct StateAssembly {
    /// Sends a request. The result waits for the answer.
    package typealias Ask = (RecordRequest) -> () throws -> RecordAnswer

    /// Few enough that they stay in memory between their fetch and their change.
    private static let keysOfPrefetch = 256

    private let head: LedgerState.Head
    private let wanted: [ShardSummary]
    /// The log's time in the records that it has started from.
    private let startMicroseconds: Int64
    private var records: Records

    /// - Parameter start: empty records, or a working copy that nothing else writes to.
    package init(_ head: LedgerState.Head, from start: consuming Records) {
        self.head = head
        wanted = head.summaries
        records = start
        // Nothing says when the copied records have changed, so the journal must start again.
        startMicroseconds = exchange(&records.clock, with: 0)
    }

    package func isComplete(shard: Int) -> Bool { records[shard: shard].summary.hasSameRecords(as: wanted[shard]) }

    package mutating func apply(_ piece: [UInt8]) throws { try RecordPiece.withEntries(of: piece) { try replace($0) } }

    /// The state, with all records in its store. Throws `InvalidLedgerState` if they do not fit the head.
    package consuming func finish() throws -> LedgerState {
        try Self.forceWrite(of: &records)
        var state = try head.state(with: records)
        // This write has a time, from which on the journal is complete.
        try Self.forceWrite(of: &state.records)
        return state
    }

    private static func forceWrite(of records: inout Records) throws {
        let anyKey = RecordKey(.labelNumber, 0)
        let unchanged = records[bytes: anyKey]
        records[bytes: anyKey] = unchanged
        try records.flush()
    }

    private mutating func replace(_ entries: [RecordPiece.Entry]) throws {
        for start in stride(from: 0, to: entries.count, by: Self.keysOfPrefetch) {
            let batch = entries[start...].prefix(Self.keysOfPrefetch)
            records.prefetch(batch.map(\.key))
            for (key, bytes) in batch {
                if let range = ErasedReferences(marker: key) {
                    for old in try range.keys(in: records[shard: key.shard]) { records[bytes: old] = [] }
                } else {
                    try records.replace(key, by: bytes)
                }
            }
            try records.flushIfFull()
        }
    }

    // MARK: From another node

    /// Fetches the shards that differ, several at a time: their changes, or all records where those are not enough.
    package mutating func fetch(progress: (String) -> Void, ask: Ask) throws {
        var waiting = wanted.indices.filter { !isComplete(shard: $0) }[...]
        var estimate = Estimate(totalBytes: waiting.reduce(0) { $0 + Int(wanted[$1].byteCount) })
        var doneBytes = 0
        var underWay: [(request: RecordRequest, answer: () throws -> RecordAnswer)] = []
        while !waiting.isEmpty || !underWay.isEmpty {
            while underWay.count < PieceFolder.lanes, let shard = waiting.popFirst() {
                let own = records[shard: shard].summary
                let earlier = own.count > 0 ? EarlierShard(own, timeMicroseconds: startMicroseconds) : nil
                let request = RecordRequest(shard: shard, earlier: earlier)
                underWay.append((request, ask(request)))
            }
            progress(estimate.text(at: doneBytes))
            let (request, answer) = underWay.removeFirst()
            if let next = try apply(try answer(), to: request) {
                underWay.append((next, ask(next)))
            } else {
                doneBytes += Int(wanted[request.shard].byteCount)
            }
        }
    }

    /// Returns the shard's next request; nil if it is complete.
    private mutating func apply(_ answer: RecordAnswer, to request: RecordRequest) throws -> RecordRequest? {
        try RecordPiece.withEntries(of: answer.piece ?? []) { entries in
            try replace(request.earlier == nil ? differences(to: entries, of: request, before: answer.next) : entries)
        }
        if let next = answer.next { return RecordRequest(shard: request.shard, earlier: request.earlier, first: next) }
        if isComplete(shard: request.shard) { return nil }
        guard request.earlier != nil else {
            throw FileError.damaged(path: "the snapshot", reason: "shard \(request.shard) does not fit its digest")
        }
        return RecordRequest(shard: request.shard)
    }

    /// The changes after which a range of keys has exactly these entries.
    private func differences(
        to entries: [RecordPiece.Entry], of request: RecordRequest, before end: RecordKey?
    ) throws -> [RecordPiece.Entry] {
        var rest = entries[...]
        var changes: [RecordPiece.Entry] = []
        try records[shard: request.shard].scan(from: request.first) { key, own in
            if let end, key >= end { return false }
            while let new = rest.first, new.key < key { changes.append(rest.removeFirst()) }
            let bytes = rest.first?.key == key ? rest.removeFirst().bytes : UnsafeRawBufferPointer(start: nil, count: 0)
            if !bytes.elementsEqual(own) { changes.append((key, bytes)) }
            return true
        }
        return changes + rest
    }
}
