import API
import Coordinator
import Detection
import Ledger
import NodeFixture
import PostgresFixture
import Raft
import Services
import TestSupport
import Testing

/// What leaves the cluster, through a whole coordinator with a real PostgreSQL.
@Suite(.serialized, .timeLimit(.minutes(5))) struct `The outbox` {
    private func pay(_ numbers: [Int], _ node: SoloNode) async throws {
        let submission = Submission(
            subject: "shop", idempotencyKey: nil,
            transactions: numbers.map { number in
                SubmittedTransaction(
                    transaction: Transaction(
                        userID: "ada", amount: Amount(minorUnits: 20_000_00, currency: Currency("EUR")!)!,
                        merchant: "Books", location: "Berlin, DE", occurredAtMicroseconds: Int64(number) * 7_200_000_000
                    ),
                    id: TransactionID(rawValue: UInt128(number)))
            }, wantsDecisions: false, deadlineMilliseconds: 20_000)
        // A budget would hold some alerts back.
        try await node.coordinator.change(RegistryChange.setAlertLimit(nil))
        _ = try await node.coordinator.submit(submission)
        try await node.settle()
    }

    @Test func `gives every alert once, and says how far there is no other`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await pay([1, 2, 3], node)
        try await pay([4], node)
        var seen: [UInt128] = []
        var position = EntryPosition.start
        var hasMore = true
        while hasMore {
            let page = try await node.coordinator.deliveries.alerts(
                after: position, limit: 3, deadlineMilliseconds: 5_000)
            seen += page.alerts.map(\.transaction.id.rawValue)
            #expect(page.through >= page.alerts.last?.position ?? .start)
            (position, hasMore) = (page.through, page.hasMore)
        }
        #expect(seen == [1, 2, 3, 4])
        let coordinator = node.coordinator
        let behind = position
        #expect(await !coordinator.deliveries.alertsArrived(after: behind, deadline: .now + .milliseconds(5)))
        async let arrived = coordinator.deliveries.alertsArrived(after: behind, deadline: .now + patience)
        try await pay([5], node)
        #expect(await arrived)
        let page = try await coordinator.deliveries.alerts(after: behind, limit: 3, deadlineMilliseconds: 5_000)
        #expect(page.alerts.map(\.transaction.id.rawValue) == [5])
        #expect(page.alerts[0].transaction.transaction.userID == "ada")
    }

    @Test func `goes on where the last leader was`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await pay([1, 2], node)
        let page = try await node.coordinator.deliveries.alerts(after: .start, limit: 1, deadlineMilliseconds: 5_000)
        let noted = try await node.coordinator.deliveries.note(
            [.delivered(channel: "kafka:alerts", through: page.through)], deadlineMilliseconds: 5_000)
        #expect(noted == [.changed])
        var leadershipChanges = node.coordinator.deliveries.leadershipChanges().makeAsyncIterator()
        #expect(await leadershipChanges.next() == true)
        node.follow(term: 2)
        #expect(await leadershipChanges.next() == false)
        node.lead(term: 3)
        #expect(await leadershipChanges.next() == true)
        let channel = try await node.coordinator.deliveries.state().channels["kafka:alerts"]
        #expect(channel?.position == page.alerts[0].position)
        let rest = try await node.coordinator.deliveries.alerts(
            after: try #require(channel).position, limit: 10, deadlineMilliseconds: 5_000)
        #expect(rest.alerts.map(\.transaction.id.rawValue) == [2] && !rest.hasMore)
        node.coordinator.stop()
        #expect(await leadershipChanges.next() == false)
        #expect(await leadershipChanges.next() == nil)
    }

    @Test func `knows webhooks, what they gave up and what is to be repeated`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await pay([1], node)
        let coordinator = node.coordinator
        let secret = [UInt8](repeating: 5, count: 32)
        let made = try await coordinator.deliveries.putWebhook(
            "shop", url: "https://example.com/a", secret: secret, isEnabled: true, author: "ada")
        #expect(made.changed)
        #expect(
            try await coordinator.deliveries.webhookTargets() == [
                WebhookTarget(name: "shop", url: "https://example.com/a", secret: secret, isEnabled: true)
            ])
        // It is told of what comes from now on.
        let told = try #require(try await coordinator.deliveries.webhooks(failures: 1).first)
        let position = try #require(EntryPosition(told.position))
        let page = try await coordinator.deliveries.alerts(after: position, limit: 3, deadlineMilliseconds: 5_000)
        #expect(page.alerts.isEmpty)
        try await pay([2], node)
        let next = try await coordinator.deliveries.alerts(after: position, limit: 3, deadlineMilliseconds: 5_000)
            .alerts
        #expect(next.map(\.transaction.id.rawValue) == [2])
        let failure = FailedDelivery(
            position: next[0].position, id: next[0].transaction.id, attempts: 8, reason: "410 Gone",
            failedAtMicroseconds: 5)
        try await coordinator.deliveries.note(
            [
                .failed(channel: "webhook:shop", failure),
                .delivered(channel: "webhook:shop", through: next[0].position),
            ], deadlineMilliseconds: 5_000)
        let view = try #require(try await coordinator.deliveries.webhooks(failures: 1).first)
        #expect(view.position == "\(next[0].position)" && view.failureCount == 1)
        #expect(
            view.failures == [
                DeliveryFailure(
                    position: "\(failure.position)", id: "\(next[0].transaction.id)", attempts: 8, reason: "410 Gone",
                    failedAt: "1970-01-01T00:00:00.000005Z")
            ])
        #expect(try await coordinator.deliveries.channels(failures: 0).first?.failures == [])
        #expect(view.createdBy == "ada" && view.enabled)
        _ = try await coordinator.deliveries.removeWebhook("shop", author: "ada")
        #expect(try await coordinator.deliveries.webhooks(failures: 1).isEmpty)
        do throws(BackendError) {
            _ = try await coordinator.deliveries.removeWebhook("shop", author: "ada")
            Issue.record("removed twice")
        } catch {
            #expect(error == .notFound(what: "webhook \"shop\""))
        }
    }
}
