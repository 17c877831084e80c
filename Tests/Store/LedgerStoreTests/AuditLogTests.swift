import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

@Suite struct `The audit log in PostgreSQL` {
    private let log = TestLog()
    private var chain = AuditChain()
    private var records: [AuditRecord] = []

    /// More blocks than one step of a search reads. Times do not rise, as after a node had no leader.
    init() {
        log.append(.change(timeMicroseconds: TestCommands.start, author: "ada", VersionChange(to: .v0_2)))
        var random = SeededRandom(seed: 9)
        for sequence in 1...UInt64(300) {
            let own = (0...random.next() % 4).map { _ in
                var record = AuditRecord(
                    random.next() % 9 == 0 ? .change : .read,
                    timeMicroseconds: TestCommands.start + Int64(sequence + random.next() % 30),
                    subject: ["ada", "adam", "read"][Int(random.next() % 3)])
                (record.customers, record.devices) = ([random.next() % 200, 500], [random.next() % 200])
                return record
            }
            let block = AuditBlock(
                AuditBatch(id: AuditBatchID(source: 1, sequence: sequence), records: own), after: chain)
            _ = chain.append(block)
            records += own
            log.append(.audit(timeMicroseconds: TestCommands.start, block))
        }
    }

    @Test(arguments: [true, false]) func `gives what a filter selects, page by page`(isNewestFirst: Bool) async throws {
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { store.close() }
        try await store.waitUntilReady(deadline: soon)
        #expect(try await store.auditRecords(AuditFilter(), after: nil, limit: 1) == nil)
        try await store.applyAll(log)
        let times = TestCommands.start + 100..<TestCommands.start + 140
        let cases: [((inout AuditFilter) -> Void, (AuditRecord) -> Bool)] = [
            ({ _ in }, { _ in true }),
            ({ $0.subject = "ada" }, { $0.subject == "ada" }),
            ({ $0.kind = .read }, { $0.kind == .read }),
            ({ $0.customer = 17 }, { $0.customers.contains(17) }),
            ({ ($0.device, $0.customer) = (18, 500) }, { $0.devices == [18] }),
            (
                { ($0.fromMicroseconds, $0.toMicroseconds) = (times.lowerBound, times.upperBound) },
                { times.contains($0.timeMicroseconds) }
            ),
        ]
        for (configure, accepts) in cases {
            var filter = AuditFilter()
            configure(&filter)
            filter.isNewestFirst = isNewestFirst
            var (numbers, position) = ([UInt64](), EntryPosition?.none)
            repeat {
                let page = try #require(try await store.auditRecords(filter, after: position, limit: 37))
                #expect(
                    page.records.count <= 37 && page.records.allSatisfy { $0.record == records[Int($0.number) - 1] })
                numbers += page.records.map(\.number)
                position = page.next
            } while position != nil
            let expected = records.indices.filter { accepts(records[$0]) }.map { UInt64($0 + 1) }
            #expect(!expected.isEmpty && numbers == (isNewestFirst ? expected.reversed() : expected))
        }
    }

    @Test func `travels in a snapshot to a database of the older schema, and counts in digests`() async throws {
        let directory = try SnapshotDirectory()
        let giver = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { giver.close() }
        try await giver.applyAll(log)
        _ = try await giver.exportSnapshot(
            to: directory.file(), checkpoint: TestSnapshots.checkpoint(at: log.last), id: 1)
        #expect(Int(try TestSnapshots.bytes(of: directory.file())[8]) == ClusterVersion.v0_2.version(of: .snapshot))

        let database = try SharedPostgres.get().makeDatabase()
        let taker = try openStore(database, log, nodeID: 2)
        defer { taker.close() }
        try await taker.installSnapshot(path: directory.file())
        let digest = try await giver.digestNow(log)
        #expect(digest.audit?.faults(against: chain) == [])
        taker.commitAdvanced(to: digest.index)
        #expect(try await taker.digest(at: digest.index, deadline: soon) == digest)

        try connect(database).execute("DELETE FROM audit_log WHERE log_index = 150")
        let damaged = try await taker.digestNow(log)
        #expect(damaged.sha256 != digest.sha256 && damaged.audit?.faults(against: chain).count == 1)
    }
}
