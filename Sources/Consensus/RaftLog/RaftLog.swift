public import Basics
internal import Logging
public import Raft

/// A node's copy of the replicated log, on disk: a segmented write-ahead log that is only ever appended to.
///
/// It has its own thread for writing. All requests that arrive during a sync are written and synced together next.
/// docs/internals/log-format.md describes the files, and how a torn write is distinguished from damage.
public final class RaftLog: Sendable {
    public static let maximumPayloadBytes = 32 << 20

    private let state: Monitor<LogState>
    private let directory: LogDirectory
    private let keeper: SegmentKeeper
    private let thread: DedicatedThread

    /// Opens the log in a directory, or creates one.
    ///
    /// - Parameters:
    ///   - onDurable: called on the log's thread, once for each group commit, with the highest durable ticket.
    ///   - onFailure: called on the log's thread, at most once, when a write or a sync has failed. Then nothing more is
    ///     written, and `onDurable` is not called again. A disk that is too full for another segment is no failure: writes
    ///     wait, and `health` shows it.
    /// - Returns: the log, and its content, all of which is durable.
    /// - Throws: `.damaged` if anything that was durable is not what was written.
    public static func open(
        _ options: RaftLogOptions, onDurable: @escaping @Sendable (PersistTicket) -> Void,
        onFailure: @escaping @Sendable (RaftLogError) -> Void
    ) throws(RaftLogError) -> (log: RaftLog, recovered: RecoveredLog) {
        try open(options, calls: .system, onDurable: onDurable, onFailure: onFailure)
    }

    package static func open(
        _ options: RaftLogOptions, calls: DiskCalls, onDurable: @escaping @Sendable (PersistTicket) -> Void,
        onFailure: @escaping @Sendable (RaftLogError) -> Void
    ) throws(RaftLogError) -> (log: RaftLog, recovered: RecoveredLog) {
        try options.validate()
        let directory = try LogDirectory(path: options.directory, calls: calls)
        let outcome = try Recovery(directory: directory, options: options).run()
        if let tail = outcome.trimmedTail {
            options.logger.warning(
                "an unfinished group commit was trimmed off the log",
                metadata: ["file": "\(tail.file)", "offset": "\(tail.offset)", "reason": "\(tail.reason)"])
        }
        let keeper = SegmentKeeper(directory: directory, options: options, spare: outcome.spare)
        keeper.prepare(outcome.position.segment.file.sequence + 1)
        let writer = LogWriter(identity: options.identity, keeper: keeper, position: outcome.position)
        var state = LogState(table: outcome.table, segments: outcome.extents, cacheBytes: options.cacheBytes)
        state.version = writer.version
        do throws(RaftLogError) {
            _ = state.complete(try writer.mark())
        } catch {
            keeper.stop()
            throw error
        }
        // A crash may have come before the removal of what a reset has dropped.
        if let sequence = outcome.resetSequence { keeper.remove(state.removeSegments(before: sequence)) }
        keeper.setPatient(true)
        let log = RaftLog(
            state: Monitor(state), directory: directory, keeper: keeper, writer: writer, onDurable: onDurable,
            onFailure: onFailure)
        return (log, outcome.recovered)
    }

    private init(
        state: Monitor<LogState>, directory: LogDirectory, keeper: SegmentKeeper, writer: LogWriter,
        onDurable: @escaping @Sendable (PersistTicket) -> Void, onFailure: @escaping @Sendable (RaftLogError) -> Void
    ) {
        self.state = state
        self.directory = directory
        self.keeper = keeper
        thread = DedicatedThread(name: "redoubt-log") {
            do throws(RaftLogError) {
                try Self.write(state, writer, keeper, onDurable)
                state.withLock { $0.phase = .ended }
            } catch {
                state.withLock { $0.fail() }
                onFailure(error)
            }
        }
    }

    deinit { close() }

    /// Requests that the hard state (if given) and the entries be made durable, and returns at once. Readers see the
    /// entries immediately.
    ///
    /// The entries replace all at and after the first of them. They have no gaps, and the first one is in
    /// `firstIndex ... lastIndex + 1`. Tickets rise. After `close` or a failure the call does nothing.
    public func persist(ticket: PersistTicket, hardState: HardState?, entries: [LogEntry]) {
        enqueue(
            PersistRequest(
                ticket: ticket, hardState: hardState, entries: entries,
                timeMilliseconds: UInt64(monotonicMilliseconds())))
    }

    /// Requests that the hard state (if given) be made durable and all entries dropped, so that the log is empty and
    /// continues after `baseIndex`, whose entry has `baseTerm`. Returns at once; readers see the empty log immediately.
    ///
    /// Resets and writes happen in the order of their tickets, and are reported alike. A crash leaves the old log or
    /// the new one. `baseIndex` is not below `firstIndex - 1`, and its entry is committed. A durable reset frees disk
    /// space.
    public func reset(ticket: PersistTicket, hardState: HardState?, baseIndex: LogIndex, baseTerm: Term) {
        enqueue(
            PersistRequest(
                ticket: ticket, hardState: hardState, reset: PersistRequest.Base(index: baseIndex, term: baseTerm),
                timeMilliseconds: UInt64(monotonicMilliseconds())))
    }

    private func enqueue(_ request: PersistRequest) {
        state.update { if $0.phase == .open { $0.enqueue(request) } }
    }

    /// A consistent view of the entries in a range, durable or not. There are fewer if the log ends before `through` or
    /// they exceed `maxBytes` of payload, but at least one if there is one. May read the disk on the calling thread.
    ///
    /// - Throws: `.compacted` if `from` is below `firstIndex`; `.damaged` if a record isn't what was written.
    public func entries(from: LogIndex, through: LogIndex, maxBytes: Int) throws(RaftLogError) -> [LogEntry] {
        let plan = try state.withLock { (state) throws(RaftLogError) in
            try state.plan(from: from, through: through, maxBytes: maxBytes)
        }
        return try plan.run()
    }

    /// Removes the segments with no entry after `through`, which must be committed. The one being written always stays,
    /// and so do entries that are not durable here yet: call again later.
    public func compact(through: LogIndex) {
        // Under the lock, so that removals of several callers keep their order.
        state.withLock { state in
            if state.phase == .open { keeper.remove(state.compact(through: through)) }
        }
    }

    /// From now on the log is written in the format of this version of the cluster, in a segment that begins at once. An
    /// earlier version changes nothing.
    public func upgrade(to version: ClusterVersion) {
        let number = UInt32(version.version(of: .log))
        state.update { $0.version = max($0.version, number) }
    }

    /// Begins a new segment before the next write, so that `compact` can remove all that is written now.
    public func beginSegment() { state.update { $0.wantsSegment = true } }

    /// Whether the log has a later format than it would have in this version of the cluster.
    public func isNewer(than version: ClusterVersion) -> Bool {
        state.withLock { $0.version } > UInt32(version.version(of: .log))
    }

    /// The last entry, durable or not; `firstIndex - 1` if the log is empty.
    public var lastIndex: LogIndex { state.withLock { $0.table.lastIndex } }
    /// The first entry, or the next to be written if there is none.
    public var firstIndex: LogIndex { state.withLock { $0.table.firstIndex } }
    /// Bytes of all segments, including the prepared one.
    public var diskBytes: Int { state.withLock { $0.segmentBytes } + keeper.spareBytes }

    /// How long the oldest unfinished write has waited; nil if there is none.
    public var oldestPendingMilliseconds: Int? {
        guard let asked = state.withLock({ $0.oldestPendingMilliseconds }) else { return nil }
        let now = UInt64(monotonicMilliseconds())
        return now > asked ? Int(now - asked) : 0
    }

    /// `.full` while there is no space for the next segment: the log still has the rest of the active one, and tries
    /// again from time to time. `.stalled` if a write has waited for more than `stallMilliseconds`. Cheap enough to
    /// call on every tick.
    public func health(stallMilliseconds: Int) -> DiskHealth {
        if keeper.isSpaceShort { return .full }
        return (oldestPendingMilliseconds ?? 0) > stallMilliseconds ? .stalled : .healthy
    }

    /// Finishes all requests (if a full disk prevents that, it is reported as a failure), ends the log's threads and
    /// unlocks the directory. Not to be called from `onDurable` or `onFailure`.
    public func close() {
        let isFirst = state.withLock { state in
            defer { state.closeOnce() }
            return !state.isClosed
        }
        guard isFirst else { return }
        keeper.setPatient(false)
        state.wakeAll()
        thread.join()
        keeper.stop()
        directory.releaseLock()
    }

    private static func write(
        _ state: Monitor<LogState>, _ writer: LogWriter, _ keeper: SegmentKeeper,
        _ onDurable: @Sendable (PersistTicket) -> Void
    ) throws(RaftLogError) {
        while true {
            let (group, version): ([PersistRequest], UInt32?) = state.wait { state in
                // Without space for another segment, the rest of this one is for what must be written.
                if state.version > writer.version || state.wantsSegment, !keeper.isSpaceShort {
                    state.wantsSegment = false
                    return ([], state.version)
                }
                let group = state.takeGroup()
                return group.isEmpty && state.phase == .open ? nil : (group, nil)
            }
            if let version {
                let receipt = try writer.begin(version: version)
                state.withLock { keeper.remove($0.complete(receipt)) }
                continue
            }
            guard let last = group.last else { break }
            let receipt = try writer.commit(group)
            state.withLock { keeper.remove($0.complete(receipt)) }
            onDurable(last.ticket)
        }
        if !writer.endsWithMark { _ = try writer.mark() }
    }
}
