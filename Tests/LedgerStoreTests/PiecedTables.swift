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
        let transaction = Transaction(
            userID: "u", amount: Amount(minorUnits: 100, currency: Currency("EUR")!)!, merchant: "m",
            location: "Berlin, DE", merchantID: nil, deviceID: nil, ip: nil, occurredAtMicroseconds: TestCommands.start)
        let (body, sealer) = (TransactionBody.encode(transaction, BlindIndex(key: testKey)), Sealer(key: testKey))
        let padding = String(repeating: "x", count: 7_800)
        let decision = ScoredDecision(decision: .approve, score: 0.5, reasons: Array("[\"\(padding)\"]".utf8))
        let records = numbers.map { (number: Int) -> LedgerRecord in
            let id = TestCommands.id(number)
            let record = ProposedRecord(
                id: id, fingerprint: 1, userKey: UInt64.max - UInt64(number % 7),
                occurredAtMicroseconds: TestCommands.start, body: TransactionBody.seal(body, of: id, sealer))
            return LedgerRecord(record, decision, token: .zero)
        }
        log.append(
            .transactions(timeMicroseconds: TestCommands.start, groups: [LedgerGroup(key: nil, records: records)]))
        try await store.applyAll(log)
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
        let made = try await store.lendSnapshot(to: path, checkpoint: TestSnapshots.checkpoint(at: log.last), id: 1)
        let (pieces, fetched) = (made.snapshot.pieces ?? [], Monitor(0))
        try await onOwnThread("gather") {
            try PieceFolder(ofSnapshot: path).gather(pieces) { _ in
            } fetch: { summary in
                fetched.withLock { $0 += 1 }
                let outcome = Monitor<Result<[UInt8], any Error>?>(nil)
                made.loan!.read(summary) { result in outcome.update { $0 = result } }
                return try outcome.wait { $0 }.get()
            }
        }
        return (pieces.withRows, fetched.withLock { $0 })
    }
}
