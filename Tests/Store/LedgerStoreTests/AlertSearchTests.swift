import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

@Suite(.serialized) struct `A list of alerts` {
    /// Alerts from before and after an upgrade, and reviews of them.
    private func fill(_ alerts: inout VariedAlerts, _ log: TestLog) {
        for _ in 0..<8 { alerts.append(60, to: log) }
        alerts.review(60, log)
        log.finishUpgrade()
        for size in [1, 200, 3, 90] {
            alerts.append(size, to: log)
            alerts.review(40, log)
        }
    }

    @Test func `has what a plain look at all alerts finds, by every filter and in every order`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog(stride: 3)
        var alerts = VariedAlerts(seed: 1)
        fill(&alerts, log)
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try await awaitMigration(database)
        alerts.review(100, log)
        alerts.append(50, to: log)
        try await store.applyAll(log)
        var sizes: Set<Int> = []
        for _ in 0..<400 {
            let (filter, passes) = alerts.filter()
            let expected = alerts.scan(filter.order, passes)
            #expect(try await store.all(filter, limit: 70) == expected, "\(filter)")
            // Ten such pages are only a part of the alerts.
            let first = try await store.alerts(filter, limit: 3)
            let second = first.next == nil ? [] : try await store.alerts(filter, limit: 3, after: first.next).alerts
            #expect((first.alerts + second).map(\.transaction.id) == Array(expected.prefix(6)), "\(filter)")
            sizes.insert(expected.count)
        }
        #expect(sizes.count > 60)
    }

    @Test func `can't be asked for merchants and the like before it has all alerts`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var alerts = VariedAlerts(seed: 2)
        alerts.append(30, to: log)
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        var filter = AlertFilter()
        filter.order = .score
        let all = alerts.scan(.score) { _ in true }
        #expect(try await store.all(filter, limit: 7) == all)
        filter.currency = Currency("EUR")
        let statistics = { try await store.alertStatistics(from: 0, ages: [0]) }
        await #expect(throws: LedgerStoreError.alertSearchMissing) { try await store.alerts(filter, limit: 5) }
        await #expect(throws: LedgerStoreError.alertSearchMissing) { try await statistics() }
        log.finishUpgrade()
        try await store.applyAll(log)
        try await awaitMigration(database)
        let expected = alerts.scan(.score) { $0.transaction.amount.currency.code == "EUR" }
        #expect(try await store.all(filter, limit: 7) == expected)
        try connect(database).execute("UPDATE background_steps SET is_finished = false, done = 3")
        let error = LedgerStoreError.alertSearchIncomplete(
            BackgroundProgress(step: "alert_search", done: 3, total: all.count))
        await #expect(throws: error) { try await store.alerts(filter, limit: 5) }
        await #expect(throws: error) { try await statistics() }
    }

    @Test func `is right about alerts that were reviewed while they were copied`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var alerts = VariedAlerts(seed: 3)
        fill(&alerts, log)
        var store = try openStore(database, log)
        try await store.applyAll(log)
        try await awaitMigration(database)
        store.close()
        // As if the step had read the alerts before their reviews, and added them afterwards.
        try connect(database).execute(
            """
            UPDATE alert_search SET state = 'open', assignee = NULL
            WHERE id IN (SELECT transaction_id FROM alert_reviews, background_steps WHERE log_index > through);
            UPDATE background_steps SET is_finished = false WHERE name = 'alert_search'
            """)
        store = try openStore(database, log)
        defer { store.close() }
        try await awaitMigration(database)
        let differences = try connect(database).query(
            """
            SELECT count(*), count(*) FILTER (WHERE (s.state, s.assignee) IS DISTINCT FROM (a.state, a.assignee))
            FROM alerts a JOIN alert_search s ON s.id = a.id
            """)
        #expect(try differences.int8(0, 0) == Int64(alerts.all.count) && differences.int8(0, 1) == 0)
    }

    @Test func `follows an installed snapshot`() async throws {
        let directory = try SnapshotDirectory()
        let log = TestLog()
        var alerts = VariedAlerts(seed: 4)
        fill(&alerts, log)
        let giver = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { giver.close() }
        try await giver.applyAll(log)
        _ = try await giver.exportSnapshot(
            to: directory.file(), checkpoint: TestSnapshots.checkpoint(at: LogIndex(1)), id: 1)
        let database = try SharedPostgres.get().makeDatabase()
        let other = TestLog()
        other.finishUpgrade()
        var strangers = VariedAlerts(seed: 5)
        strangers.append(100, to: other)
        let before = try openStore(database, other)
        try await before.applyAll(other)
        try await awaitMigration(database)
        before.close()

        let taker = try openStore(database, log, nodeID: 1)
        defer { taker.close() }
        try await taker.installSnapshot(path: directory.file())
        try await awaitMigration(database)
        for _ in 0..<40 {
            let (filter, passes) = alerts.filter()
            #expect(try await taker.all(filter, limit: 200) == alerts.scan(filter.order, passes), "\(filter)")
        }
    }

    @Test func `comes with figures`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        log.finishUpgrade()
        var alerts = VariedAlerts(seed: 6)
        for _ in 0..<6 { alerts.append(40, to: log) }
        alerts.review(90, log)
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try await awaitMigration(database)
        let from = alerts.all[70].createdAt
        let ages = [from, from + 1_000_000]
        let statistics = try await store.alertStatistics(from: from, ages: ages)
        let waiting = alerts.all.filter { $0.standing.state == .open || $0.standing.state == .assigned }
        #expect(
            statistics.waiting == [
                waiting.count { $0.createdAt < ages[0] }, waiting.count { ages[0]..<ages[1] ~= $0.createdAt },
                waiting.count { $0.createdAt >= ages[1] },
            ])
        let recent = alerts.all.filter { $0.createdAt >= from }
        let rules = (0..<6).map { number in
            let alerts = recent.filter { $0.rules.contains("rule_\(number)") }
            return StoredAlertStatistics.Line(
                name: "rule_\(number)", count: alerts.count,
                confirmed: alerts.count { $0.standing.state == .confirmed },
                dismissed: alerts.count { $0.standing.state == .dismissed })
        }
        #expect(statistics.rules == rules.sorted { ($1.count, $0.name) < ($0.count, $1.name) })
        let decided = alerts.all.count { $0.standing.state == .confirmed || $0.standing.state == .dismissed }
        #expect(statistics.analysts.count == 3 && statistics.analysts.map(\.count).reduce(0, +) == decided)
        #expect(statistics.analysts.allSatisfy { $0.count == $0.confirmed + $0.dismissed && $0.notes == 0 })
        let later = try await store.alertStatistics(from: from + 1_000_000_000, ages: ages)
        #expect(later.rules.isEmpty && later.analysts.isEmpty && later.waiting == statistics.waiting)
    }
}
