import API
import Basics
import Conversion
import Coordinator
import Detection
import Ledger
import LedgerStore
import NodeFixture
import PostgresFixture
import Security
import Services
import TestSupport
import Testing

/// Names that are spelled in several ways, on lists, in payments and in questions.
@Suite(.serialized, .timeLimit(.minutes(5))) struct `A name` {
    private static func document(_ changes: [String: String]) -> [UInt8] {
        let fields = ["user_id": "u", "amount": "10", "currency": "EUR", "merchant": "m", "location": "Berlin, DE"]
        let members = fields.merging(changes) { $1 }.map { "\"\($0)\":\"\($1)\"" }
        return Array("{\(members.joined(separator: ","))}".utf8)
    }

    /// What is decided on a payment with these fields.
    private func decision(_ fields: [String: String], _ node: SoloNode) async throws -> Decision? {
        try await submit([TransactionParser().parse(Self.document(fields), nowMicroseconds: now)], node)
            .items[0].decision?.decision
    }

    private var now: Int64 { wallClockMicroseconds() }

    private func submit(_ transactions: [SubmittedTransaction], _ node: SoloNode) async throws -> SubmissionReceipt {
        try await node.coordinator.submit(
            Submission(
                subject: "shop", idempotencyKey: nil, transactions: transactions, wantsDecisions: true,
                deadlineMilliseconds: 20_000))
    }

    private func finishUpgrade(_ node: SoloNode) async throws {
    }

    private func put(_ name: String, _ kind: ListKind, _ entries: [String], _ node: SoloNode) async throws {
        _ = try await node.coordinator.registry.change(
            .putList(name, kind: kind, description: "", entries: entries), author: "ada")
    }

    @Test func `on a list is found in every spelling, as a name and as an id`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await finishUpgrade(node)
        try await put("blocked_merchants", .merchant, ["Cafe\u{301} Müller", " m-17 "], node)
        try await put("blocked_users", .user, ["USER-2\u{A0}"], node)
        try await put("blocked_countries", .country, ["kp", "GB"], node)
        for fields in [
            ["merchant": "Café Mu\u{308}ller"], ["merchant": "Café  Müller", "merchant_id": "m-1"],
            ["merchant": "m-17"], ["merchant_id": "m-17"], ["user_id": "USER-2"], ["location": "London, UK"],
            ["location": "Pyongyang, kp"],
            ["location": "Pyongyang, North Korea"],
        ] { #expect(try await decision(fields, node) == .block, "\(fields)") }
        for fields in [["merchant": "Cafe Muller"], ["user_id": "user-2"], ["merchant": "x", "merchant_id": "m-1"]] {
            #expect(try await decision(fields, node) == .approve, "\(fields)")
        }
        let lists = try await node.coordinator.lists.lists()
        #expect(lists.first { $0.name == "blocked_merchants" }?.fields == ["merchant_id", "merchant"])
        let page = try await node.coordinator.lists.list("blocked_countries", offset: 0, limit: 10)
        #expect(page.entries.map(\.value) == ["KP", "GB"])
    }

    @Test func `on a list is removed under the condition that it is there`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        try await finishUpgrade(node)
        try await put("merchants", .merchant, ["Café Müller", "m-17"], node)
        let removal = DetectionChange.removeFromList("merchants", entries: ["Cafe\u{301} Müller"])
        let existing = Precondition(match: .any)
        #expect(try await node.coordinator.registry.change(removal, if: existing, author: "ada").changed)
        await #expect(throws: BackendError.self) {
            try await node.coordinator.registry.change(removal, if: existing, author: "ada")
        }
    }

    @Test func `that no payment can have is refused, with what was meant`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        do throws(BackendError) {
            _ = try await node.coordinator.registry.change(
                .putList("l", kind: .country, description: "", entries: ["DE", "UK", "Germany"]), author: "ada")
            Issue.record("taken")
        } catch {
            let reasons = [
                "\"UK\" is no country code of ISO 3166; the United Kingdom is GB",
                "\"Germany\" is no country code of ISO 3166; Germany is DE",
            ]
            #expect(error == .invalid(reasons.map { InvalidField(field: "entries", reason: $0) }))
        }
        for (kind, entry) in [(ListKind.currency, "RMB"), (.user, " "), (.merchant, "a\u{0}b")] {
            await #expect(throws: BackendError.self, "\(entry)") { try await put("l", kind, [entry], node) }
        }
    }

    /// Version 0.1 stored lists and payments as they came.
    @Test func `that version 0·1 has stored is found, on lists and in questions`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        let old = "Jose\u{301} "
        let stored = Transaction(
            userID: old, amount: Amount(minorUnits: 5, currency: Currency("EUR")!)!, merchant: "m",
            location: "Kiel, de", occurredAtMicroseconds: now)
        let id = TransactionID(rawValue: 7)
        _ = try await submit([SubmittedTransaction(transaction: stored, id: id)], node)
        try await node.settle()
        var query = TransactionQuery(TransactionFilter())
        (query.userID, query.consistency) = (old, .local)
        #expect(try await node.coordinator.payments.transactions(query).records.map(\.id) == [id])
        #expect(try await node.coordinator.labels.userProfile(old, consistency: .local)?.payments == 1)

        // Sent again, it is the same payment, whether or not it is stored in its normal form by then.
        let again = SubmittedTransaction(transaction: stored.inNormalForm, id: id, sent: stored)
        #expect(try await submit([again], node).items.map(\.isDuplicate) == [true])
        try await finishUpgrade(node)
        #expect(try await submit([again], node).items.map(\.isDuplicate) == [true])
        let other = SubmittedTransaction(transaction: stored.inNormalForm, id: id)
        await #expect(throws: BackendError.transactionIDReused([id])) { try await submit([other], node) }

        try await node.putOld("blocked_users", [old])
        #expect(try await decision(["user_id": old], node) == .approve)
        func nextRespelling() async throws -> RegistryChange? {
            let registry = try await node.coordinator.control(.linearizable).registry
            return try ListRespelling.nextChange(in: registry, sealer: node.coordinator.sealer)
        }
        _ = try await node.coordinator.change(try #require(try await nextRespelling()))
        #expect(try await nextRespelling() == nil)
        #expect(try await decision(["user_id": old], node) == .block)
        // Both spellings get the end.
        let end = DetectionChange.addToList(
            "blocked_users", entries: [old], reason: "stolen", until: now + 1_000_000_000)
        _ = try await node.coordinator.registry.change(end, author: "ada")
        let entries = try await node.coordinator.lists.list("blocked_users", offset: 0, limit: 10).entries
        #expect(entries.map(\.value) == [old, "Jos\u{e9}"])
        #expect(entries.allSatisfy { $0.reason == "stolen" && $0.until != nil })
        let removal = DetectionChange.removeFromList("blocked_users", entries: [old])
        #expect(try await node.coordinator.registry.change(removal, author: "ada").changed)
        #expect(try await node.coordinator.lists.list("blocked_users", offset: 0, limit: 10).entries.isEmpty)
    }
}

extension SoloNode {
    /// Makes a list of users as version 0.1 did.
    fileprivate func putOld(_ name: String, _ entries: [String]) async throws {
        let values = entries.map { entry in
            let key = blindIndex.index(entry, in: .user)
            let associatedData = withUnsafeBytes(of: key.littleEndian) { Array($0) }
            let sealed = sealer.seal(Array(entry.utf8), associatedData: associatedData)
            return ListedValue(key: key, keys: [key], sealed: sealed)
        }
        try await coordinator.change(
            RegistryChange.putList(name: name, kind: .user, description: "", values: values), by: "ada")
    }
}
