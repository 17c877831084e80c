import Basics
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft

import struct Security.BlindIndex
import class Security.Sealer

/// A store whose payments fill several pieces: each has 8 KB, and an id from before 2000. The caller closes the store.
struct PiecedTables: Sendable {
    let log = TestLog()
    let database: String
    let store: LedgerStore

    /// With the even numbers below 4,000.
    init() async throws {
        database = try SharedPostgres.get().makeDatabase()
        log.finishUpgrade()
        store = try openStore(database, log)
        try await pay((0..<2_000).map { 2 * $0 })
    }

    func pay(_ numbers: [Int]) async throws {
        log.append(Self.payments(numbers, paddingBytes: 7_800))
        try await store.applyAll(log)
    }

    /// An entry whose bodies can be read, as the later schemas need them.
    static func payments(_ numbers: some Sequence<Int>, paddingBytes: Int = 0) -> Command {
        let transaction = Transaction(
            userID: "u", amount: Amount(minorUnits: 100, currency: Currency("EUR")!)!, merchant: "m",
            location: "Berlin, DE", merchantID: nil, deviceID: nil, ip: nil, occurredAtMicroseconds: TestCommands.start)
        let (body, sealer) = (TransactionBody.encode(transaction, BlindIndex(key: testKey)), Sealer(key: testKey))
        let padding = String(repeating: "x", count: paddingBytes)
        let decision = ScoredDecision(decision: .approve, score: 0.5, reasons: Array("[\"\(padding)\"]".utf8))
        let records = numbers.map { (number: Int) -> LedgerRecord in
            let id = TestCommands.id(number)
            let record = ProposedRecord(
                id: id, fingerprint: 1, userKey: UInt64.max - UInt64(number % 7),
                occurredAtMicroseconds: TestCommands.start, body: TransactionBody.seal(body, of: id, sealer))
            return LedgerRecord(record, decision, token: .zero)
        }
        return .transactions(timeMicroseconds: TestCommands.start, groups: [LedgerGroup(key: nil, records: records)])
    }

    /// From all rows of a database that is at the end of the log.
    func trueDigest(of other: String? = nil) throws -> String {
        try RestoredDatabase(connectionString: other ?? database, owner: .init(clusterID: "test", nodeID: NodeID(1)))
            .digest(at: log.last).sha256
    }

    /// As a failing disk would: no trigger notices it.
    static func alterInSecret(_ database: String) throws {
        try connect(database).execute(
            """
            ALTER TABLE transactions DISABLE TRIGGER pieces_updated;
            UPDATE transactions SET score = 0.125 WHERE log_index = 2 AND position = 7;
            ALTER TABLE transactions ENABLE TRIGGER pieces_updated
            """)
    }

    /// Writes a snapshot and the folder of its pieces. Returns all pieces that have rows, and how many were fetched.
    @discardableResult
    func lend(to path: String) async throws -> (pieces: [PieceSummary], fetched: Int) {
        let source = try await source(at: path)
        try await onOwnThread("gather") {
            try PieceFolder(ofSnapshot: path).gather(source.pieces, progress: { _ in }) { try source.request($0)() }
        }
        return (source.pieces, source.fetched.withLock { $0 })
    }

    /// Writes a snapshot.
    func source(at path: String, endingAfter limit: Int = .max) async throws -> LentPieces {
        let made = try await store.lendSnapshot(to: path, checkpoint: TestSnapshots.checkpoint(at: log.last), id: 1)
        return LentPieces(snapshot: made.snapshot, loan: made.loan!, limit: limit)
    }
}

/// Stands in for a leader that goes away after so many pieces.
struct LentPieces: PieceSource {
    struct Gone: Error {}

    let snapshot: LedgerSnapshot
    var pieces: [PieceSummary] { snapshot.pieces!.withRows }
    var rows: SnapshotRows { .streamed(snapshot, from: self) }
    let loan: PieceLoan
    let limit: Int
    let fetched = Monitor(0)
    let isPaced = false

    func keepOpen() {}

    func request(_ summary: PieceSummary) -> () throws -> [UInt8] {
        let outcome = Monitor<Result<[UInt8], any Error>>(.success([]))
        loan.read(summary, pace: .unlimited) { part in
            outcome.update { all in all = all.flatMap { rows in part.map { rows + $0 } } }
        }
        return {
            try fetched.withLock { if $0 < limit { $0 += 1 } else { throw Gone() } }
            return try outcome.wait { (try? $0.get().count < summary.byteCount) == true ? nil : $0 }.get()
        }
    }
}
