internal import Basics
internal import Raft

/// Reads the log in a directory, and prepares the directory for more writes.
struct Recovery {
    /// The largest `segmentBytes`; the longest record needs less.
    private static let maximumSegmentBytes = 1 << 30

    var directory: any SegmentStore
    var options: RaftLogOptions

    struct Outcome {
        var table: EntryTable
        var outlines: [EntryOutline]
        /// Segments before this one hold only what a reset has dropped.
        var resetSequence: UInt64?
        var extents: [SegmentExtent]
        var position: LogWriter.Position
        var spare: SegmentFile?
        var trimmedTail: TrimmedTail?

        var recovered: RecoveredLog {
            RecoveredLog(
                hardState: position.hardState, baseIndex: table.baseIndex, baseTerm: table.baseTerm,
                outlines: outlines, trimmedTail: trimmedTail)
        }
    }

    func run() throws(RaftLogError) -> Outcome {
        var sequences = try directory.segmentSequences()
        if sequences.isEmpty {
            try createFirst()
            sequences = [1]
        }
        for (place, sequence) in sequences.enumerated() where sequence != sequences[0] + UInt64(place) {
            throw .damaged(
                file: directory.path(of: sequences[0] + UInt64(place)), offset: 0,
                reason: "the segment is missing, though later ones are there")
        }
        // A file that was renamed just before a crash may not have its name durably.
        try directory.sync()
        let prepared = try takePrepared(&sequences)
        var replay: LogReplay?
        for (place, sequence) in sequences.enumerated() {
            let isLast = place == sequences.count - 1
            let loaded = try load(sequence, isLast: isLast)
            defer { withExtendedLifetime(loaded) {} }
            var current = replay ?? LogReplay(first: loaded.header)
            try current.begin(loaded.segment, header: loaded.header)
            let scan = SegmentScan(
                path: loaded.segment.file.path, bytes: loaded.memory.bytes, seed: loaded.segment.seed,
                firstBatch: loaded.header.firstBatch, isNewest: isLast && !prepared.wasBegun)
            let result = try scan.run { (record, offset) throws(RaftLogError) in
                let start = offset + Record.headBytes
                let payload = UnsafeRawBufferPointer(rebasing: loaded.memory.bytes[start..<start + record.payloadBytes])
                try current.apply(record, payload: payload, at: offset)
            }
            replay = current
            if isLast {
                try repair(loaded, result)
                return outcome(of: current, loaded, result, spare: prepared.spare)
            }
            try checkFollower(sequence + 1, of: loaded.segment.file.path, nextBatch: result.nextBatch)
        }
        preconditionFailure("a log has at least one segment")
    }

    private func outcome(
        of replay: LogReplay, _ newest: Loaded, _ result: SegmentScan.Result, spare: SegmentFile?
    ) -> Outcome {
        let table = replay.table
        return Outcome(
            table: table, outlines: replay.outlines, resetSequence: replay.resetSequence, extents: replay.extents,
            position: LogWriter.Position(
                segment: newest.segment, version: max(newest.header.version, 2), offset: result.end,
                batch: result.nextBatch, hardState: replay.hardState,
                lastIndex: table.lastIndex, lastTerm: table.lastTerm,
                highestIndex: replay.extents.last?.highestIndex ?? .zero),
            spare: spare,
            trimmedTail: result.tear.map { tear in
                TrimmedTail(
                    file: newest.segment.file.path, offset: result.end, byteCount: tear.end - result.end,
                    reason: tear.reason)
            })
    }

    private func createFirst() throws(RaftLogError) {
        let header = SegmentHeader(
            version: UInt32(options.firstVersion.version(of: .log)), sequence: 1, byteCount: options.segmentBytes,
            identity: options.identity, precedingIndex: .zero, precedingTerm: .zero, hardState: HardState(),
            firstBatch: 1)
        _ = try directory.createSegment(1, byteCount: options.segmentBytes, block: header.encode().block)
    }

    // MARK: The segment prepared ahead

    /// Removes the last segment from the list if it was prepared and has no records.
    private func takePrepared(
        _ sequences: inout [UInt64]
    ) throws(RaftLogError) -> (spare: SegmentFile?, wasBegun: Bool) {
        guard sequences.count > 1, let last = sequences.last else { return (nil, false) }
        let file = try directory.openSegment(last)
        let memory = try contents(of: file)
        defer { withExtendedLifetime(memory) {} }
        let bytes = memory.bytes
        guard try SegmentHeader.decode(bytes, file: file.path) == nil,
            UnsafeRawBufferPointer(rebasing: bytes[SegmentHeader.blockBytes...]).isZero
        else { return (nil, false) }
        sequences.removeLast()
        // The log starts to write a header when everything before it is durable: then there is no torn write before it.
        let wasBegun = !bytes.isZero
        if !wasBegun, file.byteCount == options.segmentBytes { return (file, false) }
        try directory.removeSegment(last)
        return (nil, wasBegun)
    }

    // MARK: Loading

    private struct Loaded {
        var segment: Segment
        var header: SegmentHeader
        /// As long as the header says.
        var memory: Memory
    }

    /// Freed with its last reference, so that reference must outlive every use of `bytes`.
    private final class Memory {
        let raw: UnsafeMutableRawBufferPointer
        var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(raw) }

        init(byteCount: Int) { raw = .allocate(byteCount: byteCount, alignment: 8) }
        deinit { raw.deallocate() }
    }

    private func load(_ sequence: UInt64, isLast: Bool) throws(RaftLogError) -> Loaded {
        var file = try directory.openSegment(sequence)
        var memory = try contents(of: file)
        defer { withExtendedLifetime(memory) {} }
        guard let (header, checksum) = try SegmentHeader.decode(memory.bytes, file: file.path) else {
            throw .damaged(file: file.path, offset: 0, reason: "the segment's header fails its checksum")
        }
        guard header.identity == options.identity else {
            throw .wrongIdentity(file: file.path, found: header.identity, expected: options.identity)
        }
        guard header.sequence == sequence else {
            throw .damaged(file: file.path, offset: 16, reason: "this is segment \(header.sequence)")
        }
        if header.byteCount != file.byteCount {
            // Only a copied file can be too short. In the newest one, missing bytes at the end count as zeros.
            guard isLast, header.byteCount > file.byteCount, header.byteCount <= Self.maximumSegmentBytes else {
                throw .damaged(
                    file: file.path, offset: file.byteCount,
                    reason: "the file has \(file.byteCount) bytes, not \(header.byteCount)")
            }
            let longer = Memory(byteCount: header.byteCount)
            longer.raw.initializeMemory(as: UInt8.self, repeating: 0)
            withExtendedLifetime(memory) { longer.raw.copyMemory(from: memory.bytes) }
            memory = longer
            file = try file.grown(to: header.byteCount)
        }
        return Loaded(segment: Segment(file: file, seed: checksum), header: header, memory: memory)
    }

    private func contents(of file: SegmentFile) throws(RaftLogError) -> Memory {
        guard (SegmentHeader.blockBytes...Self.maximumSegmentBytes).contains(file.byteCount) else {
            throw .damaged(
                file: file.path, offset: file.byteCount, reason: "no segment has a size of \(file.byteCount) bytes")
        }
        let memory = Memory(byteCount: file.byteCount)
        guard try file.read(into: memory.raw, at: 0) else {
            throw .damaged(file: file.path, offset: 0, reason: "the file shrinks while it is read")
        }
        return memory
    }

    /// The next segment must begin with the group commit after the last one of this segment. Otherwise entries are
    /// lost.
    private func checkFollower(_ sequence: UInt64, of path: String, nextBatch: UInt64) throws(RaftLogError) {
        let file = try directory.openSegment(sequence)
        let block = Memory(byteCount: SegmentHeader.blockBytes)
        defer { withExtendedLifetime(block) {} }
        guard try file.read(into: block.raw, at: 0),
            let (header, _) = try SegmentHeader.decode(block.bytes, file: file.path)
        else {
            throw .damaged(file: file.path, offset: 0, reason: "the segment's header fails its checksum")
        }
        // A segment with a wrong sequence number is reported when it is loaded.
        guard header.firstBatch == nextBatch || header.sequence != sequence else {
            throw .damaged(
                file: path, offset: file.byteCount,
                reason: "the segment ends before group commit \(nextBatch), the next begins with \(header.firstBatch)")
        }
    }

    // MARK: Repair

    /// Makes the newest segment durable as it was read, with zeros after the last group commit.
    ///
    /// The last group commit is written again because its sync may have failed: then the kernel has it only in memory,
    /// takes it for written, and would sync nothing.
    private func repair(_ loaded: Loaded, _ result: SegmentScan.Result) throws(RaftLogError) {
        let file = loaded.segment.file
        let start = result.end == SegmentHeader.blockBytes ? 0 : result.lastBatchStart
        try file.write(UnsafeRawBufferPointer(rebasing: loaded.memory.bytes[start..<result.end]), at: start)
        if let tear = result.tear { try file.writeZeros(result.end..<tear.end) }
        try file.sync()
    }
}

/// Applies the records of the segments, oldest first, and so arrives at the log that was written.
struct LogReplay: Sendable {
    private(set) var table: EntryTable
    private(set) var hardState: HardState
    private(set) var extents: [SegmentExtent] = []
    /// The memberships of the entries in `table` and of earlier, compacted ones.
    private var memberships: [LogIndex: Membership] = [:]
    /// The segment that holds the newest reset: earlier ones are obsolete.
    private(set) var resetSequence: UInt64?
    private var path = ""

    /// - Parameter first: the header of the oldest segment, which says what came before it.
    init(first: SegmentHeader) {
        table = EntryTable(baseIndex: first.precedingIndex, baseTerm: first.precedingTerm)
        hardState = first.hardState
    }

    /// Checks that the header follows from the records before it.
    mutating func begin(_ segment: Segment, header: SegmentHeader) throws(RaftLogError) {
        path = segment.file.path
        guard header.precedingIndex == table.lastIndex, header.precedingTerm == table.lastTerm,
            header.hardState == hardState
        else {
            throw .damaged(file: path, offset: 0, reason: "its header doesn't follow from the segments before it")
        }
        extents.append(SegmentExtent(segment: segment, highestIndex: .zero))
    }

    var outlines: [EntryOutline] { table.outlines(memberships) }

    /// - Parameter payload: borrowed for the call.
    mutating func apply(
        _ record: Record, payload: UnsafeRawBufferPointer, at offset: Int
    ) throws(RaftLogError) {
        let last = extents.count - 1
        switch record.content {
        case .hardState(let state): hardState = state
        case .reset(let index, let term):
            // This may be before the base: the oldest header can name entries that the reset drops.
            table.restart(after: index, term: term)
            memberships.removeAll()
            resetSequence = extents[last].segment.file.sequence
            extents[last].highestIndex = index
        case .entry(let index, let term, let kind, let previousTerm):
            guard !(table.lastIndex.next < index) else {
                throw .damaged(file: path, offset: offset, reason: "entry \(index) follows entry \(table.lastIndex)")
            }
            if index < table.firstIndex {
                guard resetSequence == nil else {
                    throw .damaged(
                        file: path, offset: offset, reason: "entry \(index) after a reset to \(table.baseIndex)")
                }
                // This record replaces an entry that the oldest header names; the replaced record is compacted.
                table.restart(after: index.previous, term: previousTerm)
            }
            guard table.term(at: index.previous) == previousTerm else {
                throw .damaged(
                    file: path, offset: offset,
                    reason: "entry \(index) follows term \(previousTerm), not \(table.term(at: index.previous))")
            }
            table.removeSuffix(from: index)
            for later in memberships.keys where !(later < index) { memberships[later] = nil }
            if kind == .membership {
                guard let membership = Membership(decoding: [UInt8](payload)) else {
                    throw .damaged(file: path, offset: offset, reason: "entry \(index) holds no readable membership")
                }
                memberships[index] = membership
            }
            table.append(
                EntryTable.Slot(
                    term: term, sequence: extents[last].segment.file.sequence, offset: offset,
                    byteCount: UInt32(record.payloadBytes), kind: kind))
            extents[last].highestIndex = max(extents[last].highestIndex, index)
        }
    }
}
