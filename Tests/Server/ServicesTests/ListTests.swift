import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import NodeFixture
import PostgresFixture
import Services
import TestSupport
import Testing

/// Why entries are in lists, until when, and which lists have one.
@Suite(.serialized, .timeLimit(.minutes(5))) struct `An entry of a list` {
    private let reason = "Grace reported the card as stolen"

    private func change(_ change: DetectionChange, _ node: SoloNode) async throws {
        _ = try await node.coordinator.registry.change(change, author: "ada")
    }

    private func finishUpgrade(_ node: SoloNode) async throws {
    }

    private func entries(_ node: SoloNode) async throws -> [ListPage.Entry] {
        try await node.coordinator.lists.list("blocked_users", offset: 0, limit: 10).entries
    }

    private func decision(on user: String, _ node: SoloNode) async throws -> Decision? {
        let payment = Transaction(
            userID: user, amount: Amount(minorUnits: 10_00, currency: Currency("EUR")!)!, merchant: "m",
            location: "Berlin, DE", occurredAtMicroseconds: wallClockMicroseconds())
        let submission = Submission(
            subject: "shop", idempotencyKey: nil, transactions: [SubmittedTransaction(transaction: payment, id: nil)],
            wantsDecisions: true, deadlineMilliseconds: 20_000)
        return try await node.coordinator.submit(submission).items[0].decision?.decision
    }

    @Test func `has a reason that only the key can read, and blocks until its end`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await finishUpgrade(node)
        try await change(.putList("blocked_users", kind: .user, description: "", entries: ["Bob", "Jos\u{e9}"]), node)
        let (day, now) = (Int64(86_400_000_000), wallClockMicroseconds())
        try await change(
            .addToList("blocked_users", entries: ["Jose\u{301} ", "Eve"], reason: reason, until: now + day), node)
        let all = try await entries(node)
        #expect(all.map(\.value) == ["Bob", "Jos\u{e9}", "Eve"])
        #expect(all.map(\.reason) == [nil, reason, reason])
        #expect(all.map(\.until) == [nil, RFC3339.text(now + day), RFC3339.text(now + day)])
        #expect(try await decision(on: "Eve", node) == .block)

        try await node.settle()
        let stored = try LedgerHistory(connectionString: node.database).registry().list("blocked_users")
        let sealed = try #require(stored?.page(offset: 2, limit: 1).first?.details.reason?.sealed)
        #expect(sealed.count > reason.utf8.count && !String(decoding: sealed, as: UTF8.self).contains("Grace"))

        try await change(
            .addToList("blocked_users", entries: ["Eve"], until: wallClockMicroseconds() + 1_000_000), node)
        try await eventually("the entry ends") { try await entries(node).count < 3 }
        #expect(try await entries(node).map(\.value) == ["Bob", "Jos\u{e9}"])
        #expect(try await node.coordinator.lists.lists()[0].changedBy == "redoubt")
        #expect(try await decision(on: "Eve", node) == .approve)
        #expect(try await decision(on: "Bob", node) == .block)
    }

    @Test func `is found in all lists that have it, however it is spelled`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await finishUpgrade(node)
        try await change(
            .putList("blocked_users", kind: .user, description: "", entries: ["Jos\u{e9}"], reason: reason), node)
        try await change(.putList("trusted_users", kind: .user, description: "", entries: ["Eve"]), node)
        try await change(.putList("merchants", kind: .merchant, description: "", entries: ["Jos\u{e9}"]), node)
        try await change(.putList("countries", kind: .country, description: "", entries: ["DE"]), node)
        func found(_ value: String?, _ kind: ListKind?) async throws -> [ListSummary] {
            try await node.coordinator.lists.lists(containing: value, kind: kind)
        }
        let lists = try await found(" Jose\u{301}", .user)
        #expect(lists.map(\.name) == ["blocked_users"])
        #expect(lists.first?.entry?.value == "Jos\u{e9}" && lists.first?.entry?.reason == reason)
        #expect(try await found("Jos\u{e9}", nil).map(\.name) == ["blocked_users", "merchants"])
        #expect(try await found("de", nil).map(\.name) == ["countries"])
        #expect(try await found("jose", nil).isEmpty)
        #expect(try await found(nil, .user).map(\.name) == ["blocked_users", "trusted_users"])
        #expect(try await found(nil, .user).allSatisfy { $0.entry == nil })
    }

    @Test func `keeps its reason, and has no end in the past`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await change(.putList("blocked_users", kind: .user, description: "", entries: ["Bob"]), node)
        // Which is as it is.
        try await change(.addToList("blocked_users", entries: ["Ada"], until: .max), node)
        let later = wallClockMicroseconds() + 3_600_000_000
        let changes: [DetectionChange] = [
            .addToList("blocked_users", entries: ["Eve"], reason: reason),
            .putList("blocked_users", kind: .user, description: "", entries: ["Eve"], until: later),
        ]
        for change in changes { try await self.change(change, node) }
        #expect(try await entries(node).map(\.reason) == [reason])
        do throws(BackendError) {
            let now = wallClockMicroseconds()
            _ = try await node.coordinator.registry.change(
                .addToList("blocked_users", entries: ["Eve"], until: now), author: "ada")
            Issue.record("taken")
        } catch {
            guard case .invalid(let fields) = error else { Issue.record("\(error)"); return }
            #expect(fields.map(\.field) == ["until"])
        }
    }
}
