import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import NodeFixture
import Raft
import Security
import Services
import Testing

@Suite(.timeLimit(.minutes(5))) struct `An erasure` {
    private let shop: ImportingShop

    init() async throws { shop = try await ImportingShop() }

    private func payment(_ members: String, amount: Int = 9) throws -> SubmittedTransaction {
        let json = #"{"amount":\#(amount),"currency":"EUR","merchant":"Books",\#(members)}"#
        return try TransactionParser().parse(Array(json.utf8), nowMicroseconds: wallClockMicroseconds())
    }

    private func submit(_ members: String, amount: Int = 9) async throws -> SubmissionReceipt.Item {
        let submission = Submission(
            subject: "shop", idempotencyKey: nil, transactions: [try payment(members, amount: amount)],
            wantsDecisions: true, deadlineMilliseconds: 60_000)
        return try await shop.coordinator.submit(submission).items[0]
    }

    @discardableResult
    private func erase(_ subject: DataSubject) async throws -> ErasureReceipt {
        try await shop.coordinator.privacy.erase(subject, author: "ada") { [] }
    }

    private func sweep() async throws {
        try await shop.node.settle()
        var job = ErasureSweepJob(shop.jobs)
        while try await job.step() != nil {}
    }

    @Test(arguments: [false, true])
    func `keeps the customer's payments out, and still judges them`(isSwept: Bool) async throws {
        let order = #""user_id":"mara","reference":"order-1""#
        _ = try await submit(order, amount: 6_000)
        try await erase("mara")
        if isSwept { try await sweep() }

        let neverStored = #""user_id":"mara","occurred_at":"2024-05-01T10:00:00Z""#
        for members in [order, order + #","outcome":"authorised""#, neverStored] {
            let item = try await submit(members, amount: 6_000)
            #expect(item.isErased && item.decision?.decision == .block)
        }
        let imported = try payment(neverStored + #","transaction_id":"\#(ImportingShop.id(1))""#)
        #expect(try await shop.importing([imported], as: "again").erased == 1)
        #expect(try await shop.storedCount() == 0)

        #expect(try await !submit(#""user_id":"mara","reference":"order-2""#).isErased)
        #expect(try await submit(#""user_id":"mara","reference":"order-2""#).decision?.decision == .approve)
        #expect(try await shop.storedCount() == 1)
    }

    @Test func `by e-mail address takes the guests of that mailbox, and no account`() async throws {
        _ = try await submit(#""reference":"a","fields":{"email":"Mara+shop@example.org"}"#)
        let late = try await submit(#""reference":"b""#)
        let report = OutcomeReport(
            id: late.id, outcome: .authorised, code: nil,
            fields: OwnFields([OwnFields.Field("customer_email", "mara@example.org")]))
        _ = try await shop.coordinator.payments.report([report], by: "shop")
        _ = try await submit(#""user_id":"her-son","fields":{"email":"mara@example.org"}"#)
        _ = try await submit(#""fields":{"email":"other@example.org"}"#)

        let export = try await shop.coordinator.privacy.export("mara@example.org", after: nil)
        #expect(export.payments.map(\.transaction.reference) == ["b", "a"])
        let receipt = try await erase("mara@example.org")
        #expect(receipt.payments == 2 && receipt.found?.paymentsOfOthers == 1)
        #expect(try await shop.storedCount() == 2)

        let older = #""occurred_at":"2024-05-01T10:00:00Z","fields":{"email":"mara@example.org"}"#
        #expect(try await submit(#""reference":"b","outcome":"authorised""#).isErased)
        #expect(try await submit(older).isErased)
        #expect(try await !submit(older + #","user_id":"her-son""#).isErased)
    }

    @Test func `says if it has found nothing`() async throws {
        _ = try await submit(#""user_id":"mara","fields":{"card":"fp_1"}"#)
        #expect(try await erase("Mara").customerKnown == false)
        let byCard = try await erase(DataSubject(guestsWith: .card, "fp_1"))
        #expect(byCard.customerKnown == false && byCard.found?.paymentsOfOthers == 1)
        #expect(try await shop.storedCount() == 1)
    }

    @Test func `takes the customer's values from lists, but not those that others share`() async throws {
        _ = try await submit(#""user_id":"mara","ip":"203.0.113.9","fields":{"phone":"+49 30 1234","plan":"gold"}"#)
        _ = try await submit(#""user_id":"bo","fields":{"plan":"gold"}"#)
        let lists: [DetectionChange] = [
            .putList("texts", kind: .text, description: "", entries: ["+49 30 1234", "gold", "other"]),
            .putList("ips", kind: .ip, description: "", entries: ["203.0.113.9", "203.0.113.0/24"]),
        ]
        for list in lists { _ = try await shop.coordinator.registry.change(list, author: "ada") }
        #expect(try await shop.coordinator.privacy.export("mara", after: nil).lists.count == 2)
        #expect(try await erase("mara").found?.listEntries == 2)
        func values(_ name: String) async throws -> [String] {
            try await shop.coordinator.lists.list(name, offset: 0, limit: 10).entries.map(\.value)
        }
        #expect(try await values("texts") == ["(erased)", "gold", "other"])
        #expect(try await values("ips") == ["(erased)", "203.0.113.0/24"])

        let saved = DetectionChange.putList("texts", kind: .text, description: "", entries: ["(erased)", "gold"])
        _ = try await shop.coordinator.registry.change(saved, author: "ada")
        #expect(try await shop.coordinator.lists.lists(containing: "+49 30 1234").map(\.name) == ["texts"])
        _ = try await shop.coordinator.registry.change(.removeFromList("texts", entries: ["(erased)"]), author: "ada")
        #expect(try await values("texts") == ["gold"])
    }

    @Test func `leaves an entry that only equals an order's number`() async throws {
        _ = try await submit(#""user_id":"mara","reference":"10115""#)
        let postcodes = DetectionChange.putList("postcodes", kind: .text, description: "", entries: ["10115"])
        _ = try await shop.coordinator.registry.change(postcodes, author: "ada")
        #expect(try await erase("mara").found?.listEntries == 0)
    }

    @Test func `by card takes the guests with any usual spelling of its number`() async throws {
        for number in ["4242424242424242", "4242 4242 4242 4242", "4242-4242-4242-4242"] {
            var payments = [try payment(#""fields":{"card":"\#(number)"}"#)]
            try await shop.coordinator.prepare(&payments, for: .live)
            try await shop.pay(payments)
        }
        #expect(try await erase(DataSubject(guestsWith: .card, "4242 4242 4242 4242")).payments == 3)
    }

    @Test func `answers a request whose key it has outlasted`() async throws {
        func send(_ members: String) async throws -> SubmissionReceipt.Item {
            let order = try payment(#""user_id":"mara","reference":"order-1""# + members)
            let submission = Submission(
                subject: "shop", idempotencyKey: "key", transactions: [order], wantsDecisions: true,
                deadlineMilliseconds: 60_000)
            return try await shop.coordinator.submit(submission).items[0]
        }
        _ = try await send("")
        try await erase("mara")
        #expect(try await send(#","outcome":"authorised""#).isErased)
    }

    @Test(arguments: ["payment", "incoming"])
    func `takes the customer out of others' transfers, which can still be sent again`(kind: String) async throws {
        let transfer = #""user_id":"bo","reference":"t","kind":"\#(kind)","channel":"transfer","merchant_id":"mara""#
        let id = try await submit(transfer).id
        let purchase = try await submit(#""user_id":"bo","merchant_id":"mara""#).id
        try await erase("mara")
        try await sweep()
        #expect(try await submit(transfer + #","outcome":"authorised""#).id == id)
        let stored = try await shop.coordinator.payments.transaction(id, consistency: .linearizable)?.transaction
        #expect(stored?.merchant == "(erased)" && stored?.merchantID == nil && stored?.outcome == "authorised")
        let other = try await shop.coordinator.payments.transaction(purchase, consistency: .linearizable)
        #expect(other?.transaction.merchantID == "mara")
    }

    @Test func `removes a busy customer's counters in steps`() async throws {
        let rules = "{fields: {card: id}, counters: {cards: {by: [user, fields.card], within: 9d}}, rules: []}"
        _ = try await shop.coordinator.registry.change(.putRules(rules, comment: "", expecting: nil), author: "ada")
        try await shop.pay((0..<1_200).map { try payment(#""user_id":"mara","fields":{"card":"c\#($0)"}"#) })
        let user = shop.node.blindIndex.index("mara", in: .user)
        func groups() async throws -> (count: Int, index: UInt64) {
            let state = try await shop.coordinator.sequencer.committedState().state
            let shard = state.records[shard: RecordKey(.user, user).shard]
            return (try shard.groupsOfCells(ofUser: user).count, state.applied.rawValue)
        }
        let before = try await groups()
        try await erase("mara")
        let after = try await groups()
        #expect(before.count == 1_200 && after.count == 0 && after.index == before.index + 3)
    }
}
