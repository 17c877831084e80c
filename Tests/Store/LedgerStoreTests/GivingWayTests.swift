import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Testing

@Suite struct `A store beside decisions` {
    @Test func `gives way in digests and histories, with the same results`() async throws {
        let rests = Monitor(0)
        // With a whole core the rests take no time, and with this clock the flow never ends.
        let share = BackgroundShare(cores: 1, now: { 0 }, onRest: { _ in rests.withLock { $0 += 1 } })
        func takeRests() -> Int { rests.withLock { exchange(&$0, with: 0) } }
        let log = TestLog()
        for entry in 0..<200 { log.append(TestCommands.command(entry * 100..<(entry + 1) * 100)) }
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log) { $0.backgroundShare = share }
        defer { store.close() }
        func fullDigest() async throws -> String {
            let id = ContentDigest.fullVerifyIDs.lowerBound
            let index = log.append(.verify(timeMicroseconds: TestCommands.start, id: id))
            try await store.applyAll(log)
            return try await store.digest(at: index, deadline: soon).sha256
        }
        func history() throws -> [LedgerHistoryItem] {
            var items: [LedgerHistoryItem] = []
            try store.openHistory(interrupter: PostgresInterrupter()).read { items.append($0) }
            return items
        }
        let digest = try await fullDigest()
        let items = try history()
        #expect(takeRests() == 0 && items.count == 20_000)

        for _ in 0..<10 { share.countDecisions() }
        #expect(try await fullDigest() == digest)
        #expect(takeRests() >= 3)
        #expect(try history() == items)
        #expect(takeRests() >= 3)
    }
}
