import API
import Basics
import Coordinator
import Detection
import Ledger
import NodeFixture
import PostgresFixture
import Services
import TestSupport
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) struct `Until an upgrade is finished` {
    private let long = String(repeating: "ร", count: 200)

    private func submission(_ number: Int = 1, merchant: String? = nil, location: String = "Berlin, DE") -> Submission {
        let payment = Transaction(
            userID: "ada", amount: Amount(minorUnits: 20_000_00, currency: Currency("EUR")!)!,
            merchant: merchant ?? long, location: location, occurredAtMicroseconds: 1_000_000_000)
        return Submission(
            subject: "shop", idempotencyKey: nil,
            transactions: [SubmittedTransaction(transaction: payment, id: TransactionID(rawValue: UInt128(number)))],
            wantsDecisions: false, deadlineMilliseconds: 20_000)
    }

    private func pay(_ node: SoloNode, _ number: Int = 1, merchant: String? = nil) async throws {
        _ = try await node.coordinator.submit(submission(number, merchant: merchant))
    }

    private func list(_ node: SoloNode, if precondition: Precondition? = nil) async throws {
        _ = try await node.coordinator.registry.change(
            .putList("l", kind: .merchant, description: long, entries: [precondition == nil ? long : "m"]),
            if: precondition, author: "ada")
    }

    private func review(_ node: SoloNode) async throws {
        _ = try await node.alerts.review(
            TransactionID(rawValue: 1), ReviewRequest(action: .assign(to: long), note: long), author: "ada")
    }

    private func refusal(_ work: () async throws -> Void) async -> BackendError? {
        do {
            try await work()
            return nil
        } catch {
            return error as? BackendError
        }
    }

    @Test func `a node that has just started looks an IP address up`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await node.coordinator.change(VersionChange(to: .latest), by: "ada")
        let restarted = try node.restarted { _ in IPFacts(country: "NO") }
        defer { restarted.stop() }
        let json = #"{"user_id":"ada","amount":1,"currency":"EUR","merchant":"Books","ip":"8.8.4.4"}"#
        var payments = [try TransactionParser().parse(Array(json.utf8), nowMicroseconds: wallClockMicroseconds())]
        try await restarted.coordinator.prepare(&payments, for: .live)
        #expect(payments[0].transaction.fields.bytes.contains("ip_country".utf8))
    }
}
