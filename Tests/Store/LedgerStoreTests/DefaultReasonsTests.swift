import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Testing

@Suite struct `The reasons of payments that fire no rule` {
    /// Every tenth payment has a reason of its own, and the groups are not in the order of their ids.
    private func command(from first: Int, rules: Int) -> Command {
        let groups = [first + 100, first].map { start in
            let records = (start..<start + 100).map { number in
                let reason = number % 10 == 0 ? #""own","n":\#(number)"# : #""no_rule_fired","n":\#(rules)"#
                return TestCommands.record(number, reasons: #"[{"code":\#(reason)}]"#)
            }
            return LedgerGroup(key: nil, records: records)
        }
        return .transactions(timeMicroseconds: TestCommands.start, groups: groups)
    }

    @Test func `become the column's default unless a reader is in the way, and the rows are the same`() async throws {
        var digests: [ContentDigest] = []
        for isRead in [false, true] {
            let (database, log) = (try SharedPostgres.get().makeDatabase(), TestLog())
            let store = try openStore(database, log)
            defer { store.close() }
            try await store.waitUntilReady(deadline: soon)
            let reader = try connect(database)
            if isRead { try reader.execute("BEGIN; SELECT FROM transactions") }
            // The last entry repeats ids.
            for (first, rules) in [(0, 7), (200, 7), (400, 8), (500, 8)] {
                log.append(command(from: first, rules: rules))
                try await store.applyAll(log)
            }
            let row = try reader.query(
                """
                SELECT atthasdef, (SELECT count(*) FROM transactions WHERE reasons->0->>'n' = '8') FROM pg_attribute
                WHERE attrelid = 'transactions'::regclass AND attname = 'reasons'
                """)
            #expect(try row.bool(0, 0) == !isRead)
            #expect(try row.int8(0, 1) == 270)
            digests.append(try await store.digestNow(log))
        }
        #expect(digests[0] == digests[1])
    }
}
