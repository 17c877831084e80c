import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import NodeFixture
import PostgresFixture
import Raft
import RaftLog
import Services
import TestSupport
import Testing

/// Reads through a whole coordinator with a real PostgreSQL.
@Suite(.serialized, .timeLimit(.minutes(5))) struct `A read` {
    /// A list and a webhook that another node has acknowledged, as the log has them.
    private static let entries: [LogEntry] = [
        LogEntry(index: LogIndex(1), term: Term(1), kind: .noop, payload: []),
        LogEntry(
            index: LogIndex(2), term: Term(1), kind: .command,
            payload: Command.change(
                timeMicroseconds: 1, author: "ada",
                RegistryChange.putList(name: "watched", kind: .country, description: "", values: [])
            ).encode()),
        LogEntry(
            index: LogIndex(3), term: Term(1), kind: .command,
            payload: Command.change(timeMicroseconds: 2, author: "ada", RegistryChange.setAlertLimit(.perDay(7)))
                .encode()),
    ]

    @Test func `waits for what another node has acknowledged`() async throws {
        let node = try SoloNode(log: Self.entries)
        defer { node.stop() }
        let coordinator = node.coordinator
        #expect(try await coordinator.lists.lists(consistency: .local).isEmpty)
        #expect(try await AlertService(coordinator).alertBudget(consistency: .local).alertsPerDay == nil)
        let answers = Monitor(0)
        @Sendable func counted<Answer>(_ answer: Answer) -> Answer {
            answers.withLock { $0 += 1 }
            return answer
        }
        async let lists = counted(coordinator.lists.lists())
        async let list = counted(coordinator.lists.list("watched", offset: 0, limit: 1))
        async let budget = counted(AlertService(coordinator).alertBudget())
        try await consistently("no read is answered", for: .milliseconds(20)) { answers.withLock { $0 == 0 } }
        try await node.commit(through: LogIndex(3))
        #expect(try await lists.map(\.name) == ["watched"])
        #expect(try await list.list.changedBy == "ada")
        #expect(try await budget.alertsPerDay == 7)
    }

    @Test func `is refused by a node that is no member, or that is new`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        let coordinator = node.coordinator
        func refusal(_ body: () async throws -> Void) async -> BackendError? {
            do { try await body() } catch { return error as? BackendError }
            return nil
        }
        for standing in [Coordinator.Standing.newcomer("has 1 of 9"), .outsider("waits")] {
            let reason = standing == .outsider("waits") ? "waits" : "has 1 of 9"
            coordinator.setStanding(standing)
            let expected = BackendError.unavailable(reason: reason, retryAfterSeconds: 2)
            #expect(await refusal { _ = try await coordinator.lists.lists(consistency: .local) } == expected)
            #expect(await refusal { _ = try await coordinator.rules.rules(version: nil) } == expected)
            #expect(
                await refusal { _ = try await AlertService(coordinator).alerts(AlertQuery(AlertFilter())) } == expected)
            #expect(
                await refusal { _ = try await coordinator.labels.userProfile("ada", consistency: .local) } == expected)
            #expect(
                await refusal { _ = try await coordinator.kafka.deadLetters(after: .start, limit: 1) } == expected)
            // A new member can send changes to the leader.
            let change = await refusal { _ = try await coordinator.registry.change(.deleteList("none"), author: "ada") }
            #expect(change == (standing == .outsider("waits") ? expected : nil))
        }
        coordinator.setStanding(.member)
        #expect(try await coordinator.lists.lists().isEmpty)
    }
}
