import Ledger
import Logging
import Postgres
import Raft

/// How far a database has applied the log.
struct AppliedPosition: Equatable {
    var index: LogIndex
    /// The time of the last entry that had one, microseconds since 1970 UTC.
    var lastEntryMicroseconds: Int64
    /// Rows in the table of transactions.
    var transactions: Int
    /// The version of the schema. It moves with the index: some entries bring a newer one.
    var schema: Int

    /// The tables hold a part of a snapshot. Otherwise only an entry brings this schema.
    var isPartial: Bool { index == .zero && schema >= LedgerSchema.piecesVersion }
}

/// A connection over which this node alone may write to its database.
struct ApplySession {
    static let minimumServerVersion = 150_000

    let connection: PostgresConnection
    var position: AppliedPosition
    var defaultReasons = DefaultReasons()
    /// To be read again when anything but `prepare` has changed partitions or days.
    var partitions: Partitions
    private var presentPartition: PresentPartition
    /// Nil if the database has none yet.
    var timeline: StoredTimeline?
    /// Why a `TableChange` has failed, and when it is tried again.
    private(set) var lockWait: (reason: String, retryAt: ContinuousClock.Instant)?

    var lacksPartitions: Bool? { position.schema >= LedgerSchema.linksVersion ? partitions.all == nil : nil }

    /// Connects, takes the lock, brings the schema up to date and checks whose database it is; claims a fresh one.
    ///
    /// A `LedgerStoreError` is final; any other error is a reason to try again later.
    ///
    /// - Parameter accept: sees the database before anything in it is changed, and throws if it is the wrong one.
    init(
        configuration: PostgresConfiguration, interrupter: PostgresInterrupter, identity: LedgerStoreIdentity,
        logger: Logger, accept: (StoredLedger?) throws -> Void
    ) throws {
        connection = try .toNodesDatabase(configuration, interrupter: interrupter)
        guard connection.serverVersion >= Self.minimumServerVersion else {
            throw LedgerStoreError.unsupportedServer(
                version: connection.serverVersion, minimum: Self.minimumServerVersion)
        }
        let stored = try StoredLedger.read(connection)
        if let encoding = connection.encoding, !["UTF8", "SQL_ASCII"].contains(encoding) {
            let reason = "its encoding \(encoding) can't hold every name: create the database with ENCODING 'UTF8'"
            // A ledger that is already stored in such a database must open.
            guard stored != nil else { throw LedgerStoreError.unsuitableDatabase(reason: reason) }
            logger.error("replace this node's database", metadata: ["reason": "\(reason)"])
        }
        // Before the lock, which a foreign owner that is alive would hold for ever.
        try stored?.checkOwner(is: identity)
        try accept(stored)
        if try connection.query("SELECT current_setting('fsync') <> 'on'").bool(0, 0) {
            logger.warning("PostgreSQL runs with fsync = off: a power cut may damage it beyond replay")
        }
        try ApplyLock.acquire(connection)
        let schema = try LedgerSchema.migrate(connection, for: identity)
        // Another node may have claimed a fresh database meanwhile.
        try StoredLedger.read(connection)?.checkOwner(is: identity)
        let row = try connection.query("SELECT applied_index, last_entry_at, transactions FROM ledger")
        position = AppliedPosition(
            index: try row.index(0, 0), lastEntryMicroseconds: try row.timestamp(0, 1),
            transactions: Int(try row.int8(0, 2)), schema: schema)
        partitions = try Partitions(connection)
        presentPartition = PresentPartition(logger: logger)
        timeline = try StoredTimeline.read(connection)
        try changeTables()
        // Before the node is ready, so that in an upgrade one node after the other reads a large partition.
        try presentPartition.shorten(&partitions, connection)
    }

    mutating func changeTables() throws(PostgresError) {
        lockWait = try TableChange.attemptPending(connection).map { ($0, .now + .seconds(5)) }
    }

    /// Makes room for the payments of a batch. To be called between transactions: what it leaves does no harm if the
    /// batch fails.
    mutating func prepare(for batch: ApplyBatch) throws(PostgresError) {
        if let lockWait, batch.entries.contains(where: { $0.labels.contains { $0.label.verdict == nil } }),
            try TableChange.pending(connection).contains(where: { $0.table == .labels })
        {
            throw PostgresError(.server, lockWait.reason, sqlState: .lockNotAvailable)
        }
        guard batch.transactions > 0, position.schema >= LedgerSchema.linksVersion else { return }
        var extent = PaymentExtent()
        for group in batch.entries.lazy.flatMap(\.groups) {
            let records = group.records
            for index in records.indices {
                extent.add(records[index].id.rawValue, occurredAtMicroseconds: records[index].occurredAtMicroseconds)
            }
        }
        try presentPartition.shorten(&partitions, connection)
        try partitions.add(for: extent, connection)
        try partitions.noteDays(of: extent, connection)
    }
}

/// Finds out which applied entries the server can't lose any more, although it commits without waiting for its disk.
///
/// The position where the server writes its log is noted after a commit; once the server has flushed past it, that
/// commit is safe. Noted and compared within one session: a crash of the server ends the session, and what was noted
/// before says nothing about the log it writes afterwards. Where the server does not give these positions, as on Amazon
/// Aurora, a commit that waits for the disk proves the same.
struct FlushTracker {
    /// What can't be lost any more.
    private(set) var flushed: LogIndex = .zero
    private var noted: (index: LogIndex, position: Int64, at: ContinuousClock.Instant)?
    private var lastPoll: ContinuousClock.Instant?
    private var hasPositions = true
    private let pollInterval: Duration
    /// The background writer flushes all commits within three times its delay (200 ms by default); but the position
    /// noted may lie a little past the commit, and nothing may follow for a while.
    private static let patience = Duration.seconds(2)

    init(pollMilliseconds: Int) { pollInterval = .milliseconds(pollMilliseconds) }

    func isBehind(_ applied: LogIndex) -> Bool { flushed < applied }

    /// A new session: only what is noted from now on counts. What was flushed remains so, unless the database turns
    /// out to stand before it; true then: somebody put an older one in its place, or its disk lied.
    mutating func sessionBegan(at applied: LogIndex) -> Bool {
        noted = nil
        lastPoll = nil
        hasPositions = true
        defer { flushed = min(flushed, applied) }
        return applied < flushed
    }

    /// The content was replaced or confirmed by a commit that waited for the server's disk.
    mutating func replaced(at applied: LogIndex) {
        noted = nil
        flushed = applied
    }

    /// Asks the server if it is time to; true if more is flushed than before.
    mutating func poll(_ applied: LogIndex, _ connection: PostgresConnection) throws(PostgresError) -> Bool {
        let now = ContinuousClock.now
        guard isBehind(applied), lastPoll.map({ now - $0 >= pollInterval }) ?? true else { return false }
        lastPoll = now
        guard let (flushPosition, insertPosition) = try positions(connection) else {
            try Self.flushNow(connection)
            replaced(at: applied)
            return true
        }
        var advanced = false
        if let noted, flushPosition >= noted.position {
            precondition(noted.index > flushed, "what is flushed only rises")
            flushed = noted.index
            advanced = true
            self.noted = nil
        }
        if let noted, now - noted.at > Self.patience {
            try Self.flushNow(connection)
            self.noted = (noted.index, noted.position, now)
        }
        if noted == nil, isBehind(applied) { noted = (applied, insertPosition, now) }
        return advanced
    }

    private mutating func positions(_ connection: PostgresConnection) throws(PostgresError) -> (Int64, Int64)? {
        guard hasPositions else { return nil }
        do {
            let row = try connection.query(
                "SELECT (pg_current_wal_flush_lsn() - '0/0')::int8, (pg_current_wal_insert_lsn() - '0/0')::int8")
            return (try row.int8(0, 0), try row.int8(0, 1))
        } catch {
            if error.isTemporary { throw error }
            hasPositions = false
            return nil
        }
    }

    /// A commit that waits for the server's own disk, and for no standby.
    private static func flushNow(_ connection: PostgresConnection) throws(PostgresError) {
        try connection.execute(
            """
            BEGIN; SET LOCAL synchronous_commit = local; UPDATE ledger SET applied_index = applied_index; COMMIT
            """)
    }
}
