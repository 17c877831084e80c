import API
import Basics
import Coordinator
import Detection
import Ledger
import NodeFixture
import Services
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) struct PlaceholderTests {
    /// The customer that the payment is stored with.
    private func pay(_ node: SoloNode, _ number: UInt128, user: String = "0") async throws -> String? {
        let id = TransactionID(rawValue: number)
        let payment = Transaction(
            userID: user, amount: Amount(minorUnits: 500, currency: Currency("EUR")!)!, merchant: "m",
            location: "Berlin",
            occurredAtMicroseconds: 1_000_000_000)
        var payments = [SubmittedTransaction(transaction: payment, id: id)]
        try await node.coordinator.prepare(&payments, for: .history)
        _ = try await node.coordinator.submit(
            Submission(
                subject: "shop", idempotencyKey: nil, transactions: payments, wantsDecisions: false,
                deadlineMilliseconds: 20_000))
        return try await node.coordinator.payments.transaction(id, consistency: .linearizable)?.transaction.userID
    }

    @Test func `a new cluster has guests, also if a payment comes before its founding ends`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        #expect(try await pay(node, 1, user: "ada") == "ada")
        try await node.coordinator.change(VersionChange(to: .latest), by: Author(VersionChange.founder))
        #expect(try await pay(node, 2) == "")
    }

    @Test func `a change is refused beyond the limit, and waits for a second person`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        func add(_ values: [String]) async throws -> ChangeReceipt {
            let change = PlaceholderChange(field: "user_id", adding: values)
            return try await node.coordinator.registry.change(.changePlaceholders(change), author: "ada")
        }
        try await node.coordinator.change(VersionChange(to: .latest))
        #expect(try await add(["a"]).changed)
        #expect(try await !add(["a"]).changed)
        let limit = InvalidField(field: "add", reason: "must leave at most 256 values in a field, and 64 fields")
        await #expect(throws: BackendError.invalid([limit])) { try await add((1...256).map { "d\($0)" }) }
        try await node.coordinator.change(AccessChange.requireApprovals)
        #expect(try await add(["b"]).approval == 1)
        #expect(try await pay(node, 1, user: "b") == "b")
        try await node.coordinator.change(AccessChange.close(request: 1, .approve, note: ""), by: "bob")
        #expect(try await pay(node, 2, user: "b") == "")
    }
}
