package import Basics
public import Logging
public import Postgres
public import Raft
public import Security
import Synchronization

/// The PostgreSQL side of the ledger: owns the apply thread, the read pool, the digest thread, the snapshot thread and
/// the thread of background migrations.
///
/// Entries go into the database in order, each exactly once: the applied index is written in the same database
/// transaction as the rows. A database that is gone is waited for; nothing else of the node depends on it.
public final class LedgerStore: Sendable {
    public static let pageLimits = 1...1_000

    /// The pace of the node's checkpoints and snapshots.
    package let pace: Pace
    /// All other background work of the node keeps to this.
    package let backgroundShare: BackgroundShare
    let signal: Monitor<ApplySignal>
    let status: Observed<LedgerStoreProgress>
    let exporter: SnapshotExporter
    let backupExporter: SnapshotExporter
    let links: LinkReader
    private let digests: DigestWorker
    let background: BackgroundWorker
    private let pool: PostgresPool
    /// For pieces. The applier may stand still until a job here begins, so none must wait behind clients' reads.
    let scrubPool: PostgresPool
    /// One connection: requests for cases take turns at the index, and must keep no other read waiting meanwhile.
    let casePool: PostgresPool
    let caseIndex: Mutex<CaseIndex>
    /// Nil for a store outside a cluster.
    let relay = Mutex<ReadRelay?>(nil)
    let readConfiguration: PostgresConfiguration
    let logger: Logger
    private let interrupter = PostgresInterrupter()
    let connectionString: String
    private let thread: DedicatedThread
    /// How long a transaction under way may take at closing before it is broken off.
    private static let closeGraceMilliseconds = 2_000

    /// Starts to connect in the background, for as long as it takes; `waitUntilReady` returns when it has.
    ///
    /// Throws `PostgresError` if the connection string is not valid.
    ///
    /// - Parameter sealer: opens the bodies of payments, to find out what they share.
    public init(
        identity: LedgerStoreIdentity, options: LedgerStoreOptions, sealer: Sealer, blindIndex: BlindIndex,
        logger: Logger, events: LedgerStoreEvents = LedgerStoreEvents(), source: @escaping LedgerSource
    ) throws(PostgresError) {
        let status = Observed(LedgerStoreProgress(), waiterLimit: options.waiterLimit)
        var options = options
        options.onFault = { fault in status.withLock { $0.record(fault) } }
        let reading = PostgresConfiguration(
            connectionString: options.connectionString, applicationName: "redoubt read \(identity.nodeID)",
            onDamage: options.onDamage,
            responseTimeoutMilliseconds: options.readTimeoutMilliseconds + 5_000,
            statementTimeoutMilliseconds: options.readTimeoutMilliseconds,
            sessionSettings: [
                "default_transaction_read_only": "on",
                // Every query has an index to go by. A plan made while the tables were small must not outlive that.
                "enable_seqscan": "off", "plan_cache_mode": "force_custom_plan",
                // No query is long enough for more processes.
                "max_parallel_workers_per_gather": "0",
            ])
        try reading.validate()
        readConfiguration = reading
        self.logger = logger
        connectionString = options.connectionString
        pace = options.pace
        backgroundShare = options.backgroundShare
        pool = PostgresPool(
            name: "pg-read", size: options.readConnections, configuration: reading,
            queueLimit: options.readQueueLimit, queueTimeoutMilliseconds: options.readTimeoutMilliseconds,
            logger: logger)
        casePool = PostgresPool(
            name: "pg-cases", size: 1, configuration: reading, queueLimit: options.readQueueLimit,
            queueTimeoutMilliseconds: options.readTimeoutMilliseconds, logger: logger)
        caseIndex = Mutex(CaseIndex(capacity: options.alertsInCases))
        let scrubbing = PostgresConfiguration(
            connectionString: options.connectionString, applicationName: "redoubt scrub \(identity.nodeID)",
            onDamage: options.onDamage,
            responseTimeoutMilliseconds: options.readTimeoutMilliseconds + 5_000,
            statementTimeoutMilliseconds: options.readTimeoutMilliseconds,
            sessionSettings: [
                "enable_seqscan": "off", "enable_sort": "off", "jit": "off", "max_parallel_workers_per_gather": "0",
            ])
        scrubPool = PostgresPool(name: "pg-scrub", size: 1, configuration: scrubbing, queueLimit: 16, logger: logger)
        let digests = DigestWorker(identity: identity, options: options, logger: logger)
        self.status = status
        self.digests = digests
        exporter = SnapshotExporter(identity: identity, options: options, logger: logger)
        backupExporter = SnapshotExporter(identity: identity, options: options, logger: logger)
        let exporters = [exporter, backupExporter]
        let links = LinkReader(sealer: sealer, blindIndex: blindIndex)
        self.links = links
        let signal = Monitor(ApplySignal(followed: .init(timeline: options.timeline.value, index: options.timeline.at)))
        let background = BackgroundWorker(
            identity: identity, options: options, links: links, status: status, logger: logger,
            onSearchFilled: { signal.update { $0.hasFilledSearch = true } })
        self.background = background
        if let path = options.firstSnapshotPath {
            let request = InstallationRequest(number: 0, path: path, accept: { _ in }, continuation: nil)
            signal.withLock { $0.installation = request }
            status.withLock { $0.isPartial = true }
        }
        self.signal = signal
        let interrupter = interrupter
        thread = DedicatedThread(name: "pg-apply") { [options] in
            Applier(
                identity: identity, options: options, source: source, events: events, logger: logger,
                signal: signal, status: status, digests: digests, exporters: exporters, background: background,
                links: links, interrupter: interrupter
            ).run()
            signal.update { $0.isFinished = true }
        }
    }

    // MARK: Progress

    /// Entries through `index` are committed and may be applied. Cheap, from any thread.
    public func commitAdvanced(to index: LogIndex) {
        let isAwaited = signal.withLock { signal in
            defer { signal.committed = max(signal.committed, index) }
            return index > signal.committed && !signal.isGathering
        }
        if isAwaited { signal.wakeAll() }
        status.withLock { $0.committed = max($0.committed, index) }
    }

    /// Tells the applier what a committed entry has, so that it knows how long entries may gather.
    package func expect(rows: Int, isAwaited: Bool, at index: LogIndex) {
        let applied = appliedIndex
        guard index > applied else { return }
        let hasRipened = signal.withLock { signal in
            let wasRipe = signal.isRipe(after: applied)
            // Small entries count for more, so that gathering never looks like a lag.
            signal.rows += max(rows, 8)
            if isAwaited { signal.awaited = max(signal.awaited, index) }
            return !wasRipe && signal.isRipe(after: applied)
        }
        if hasRipened { signal.wakeAll() }
    }

    /// For a reader that does not wait, and may look again soon.
    package func endGathering() { signal.update { $0.awaited = max($0.awaited, $0.committed) } }

    /// All of it from one moment.
    public var progress: LedgerStoreProgress { status.current }
    public var state: LedgerStoreState { progress.state }
    public var appliedIndex: LogIndex { progress.applied }
    /// The highest entry that the database can't lose any more; the log may be compacted through here.
    public var flushedIndex: LogIndex { progress.flushed }

    /// Waits until the database is connected and ours. Throws the fatal error if it never will be.
    public func waitUntilReady(deadline: ContinuousClock.Instant) async throws {
        try await wait(for: .zero, deadline: deadline) { $0.state == .ready }
    }

    /// Waits until `index` is applied. Throws `notAppliedInTime`, `tooManyWaiters`, or why nothing is applied any more.
    public func waitUntilApplied(_ index: LogIndex, deadline: ContinuousClock.Instant) async throws {
        if appliedIndex < index { signal.update { $0.wanted = max($0.wanted, index) } }
        try await wait(for: index, deadline: deadline) { $0.applied >= index }
    }

    func wait(
        for index: LogIndex, deadline: ContinuousClock.Instant,
        until isReached: @escaping @Sendable (LedgerStoreProgress) -> Bool
    ) async throws {
        try await status.wait(
            deadline: deadline, lateness: { .notAppliedInTime(index: index, applied: $0.applied) },
            until: { progress in
                isReached(progress) ? .success(()) : progress.finalError.map { .failure($0) }
            })
    }

    // MARK: Reading

    /// Everything that the database holds, in the order of the log. Blocks; `interrupter` breaks it off.
    public func openHistory(interrupter: PostgresInterrupter) throws(PostgresError) -> LedgerHistory {
        try LedgerHistory(connectionString: connectionString, interrupter: interrupter, share: backgroundShare)
    }

    func check(_ limit: Int, _ allowed: ClosedRange<Int>) throws(LedgerStoreError) {
        guard allowed.contains(limit) else { throw .invalidLimit(limit, allowed: allowed) }
    }

    /// Returns a value, and the last entry in the database that it was read from. It may run more than once, even at the
    /// same time.
    package typealias ReadBody<Value> = @Sendable (PostgresConnection) throws -> (Value, applied: LogIndex)

    /// Reads from a database that has applied the index. That is this node's, except inside `relaying`.
    package func read<Value: Sendable>(
        atLeast: LogIndex = .zero, deadline: ContinuousClock.Instant = .now, in other: PostgresPool? = nil,
        _ body: @escaping ReadBody<Value>
    ) async throws -> Value {
        let pool = other ?? pool
        if Self.mayRelay.get(), let relay = relay.withLock({ $0 }),
            let value = try await relay.read(atLeast: atLeast, deadline: deadline, in: pool, body)
        {
            return value
        }
        return try await readOwnDatabase(atLeast: atLeast, deadline: deadline) { try await pool.run(body) }
    }

    /// Reads once the index is applied; and again if the database that answers has lost it meanwhile.
    func readOwnDatabase<Value: Sendable>(
        atLeast: LogIndex, deadline: ContinuousClock.Instant, _ attempt: () async throws -> (Value, applied: LogIndex)
    ) async throws -> Value {
        while true {
            if atLeast > .zero { try await waitUntilApplied(atLeast, deadline: deadline) }
            let wasPartial = progress.isPartial
            let (value, applied) = try await attempt()
            if wasPartial || progress.isPartial {
                throw LedgerStoreError.notAppliedInTime(index: atLeast, applied: .zero)
            }
            if applied >= atLeast { return value }
            // The apply thread has yet to notice.
            guard ContinuousClock.now < deadline else {
                throw LedgerStoreError.notAppliedInTime(index: atLeast, applied: applied)
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The content's digest at a `Command.verify` entry; waits for it until `deadline`. The last 16 are kept.
    public func digest(at index: LogIndex, deadline: ContinuousClock.Instant) async throws -> ContentDigest {
        try await digests.digest(at: index, deadline: deadline)
    }

    /// Whether the digest at this entry is being made, or waits for its turn.
    package func isDigesting(at index: LogIndex) -> Bool { digests.isUnderWay(at: index) }

    /// Ends all threads and connections; what is not applied yet is applied after the next start. Blocks for a few
    /// seconds at most.
    public func close() {
        signal.update { $0.isClosing = true }
        let isFinished = signal.wait(timeoutMilliseconds: Self.closeGraceMilliseconds) { $0.isFinished ? true : nil }
        if isFinished == nil { interrupter.interrupt() }
        thread.join()
        exporter.close()
        // It may wait for a target that hangs.
        backupExporter.stop(LedgerStoreError.closed)
        background.close()
        relay.withLock { $0.take() }?.close()
        scrubPool.close()
        casePool.close()
        pool.close()
    }
}

extension LedgerStore {
    /// Where the server keeps its files. Nil if it is on another machine, or if the role is not in `pg_monitor`.
    public func localDataDirectory() async throws -> String? {
        try await read { connection in
            let row = try connection.query(
                """
                SELECT setting FROM pg_settings
                WHERE name = 'data_directory' AND inet_server_addr() IS NOT DISTINCT FROM inet_client_addr()
                """)
            return (row.rowCount > 0 ? try row.text(0, 0) : nil, .zero)
        }
    }
}
