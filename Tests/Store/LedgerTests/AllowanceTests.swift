import Basics
import Detection
import Ledger
import LedgerFixture
import ModelFixture
import Security
import Testing

@Suite struct `An allowance` {
    private static let rules = "rules: [{id: large, when: amount > 10, decision: review}]"
    private let business: Business

    init() throws { business = try Business(Self.rules) }

    private func payment(of user: String) throws -> ProposedRecord {
        business.record(try business.transaction("user_id=\(user)"))
    }

    private func allowance(for users: String...) throws -> RegistryChange {
        try allowance(restingOn: try users.map(payment))
    }

    private func allowance(restingOn records: [ProposedRecord]) throws -> RegistryChange {
        let values = try records.map { record in
            var bodies = BodyReader(sealer: business.ledger.sealer)
            let event = try bodies.event(record.id, record.userKey, record.body, group: 0)
            let scope = try #require(business.leader.registry.program.scope(ofRule: "large", for: event))
            let keys = try #require(Allowances.keys(allowing: event, rules: [scope]))
            return ListedValue(
                key: record.userKey, keys: keys + [Allowances.key(ofPayment: record.id.rawValue)], sealed: [1])
        }
        return .addToList(name: Allowances.list, values: values, details: ListEntryDetails(until: .max - 1))
    }

    private func erase(_ user: String, request: UInt64) throws {
        let keys = [try payment(of: user).userKey]
        try business.change(PrivacyChange.erase(request: request, userKeys: keys, payments: 0, unread: []))
    }

    /// As a node proposes it that has read the payments at that point.
    private func propose(_ change: RegistryChange, on basis: AllowanceBasis) throws -> EncodedOutcome {
        let precondition = try Precondition(decoding: Precondition(basis).repeated.encoded)
        let leader = LeaderView(sealer: business.ledger.sealer, members: [1], if: precondition)
        return try business.commit(
            business.leader.proposeAny(change, by: leader, author: "ada", nowMicroseconds: business.now))
    }

    private func decisions(_ users: String...) throws -> [Decision] {
        try users.map { try business.tell("user_id=\($0)").decision }
    }

    @Test func `ends with a fraud label for the next payment of the same entry`() throws {
        try business.change(try allowance(for: "ada", "bob"))
        let records = try ["ada", "ada", "bob"].map(payment)
        let fraud = ProposedLabel(
            id: records[0].id, verdict: .fraud, source: "bank", labelledAtMicroseconds: ProposedLabel.undated)
        let range = StreamRange(
            partition: StreamPartition(topic: "payments", number: 0), clusterID: "kafka", expectedOffset: 0,
            firstOffset: 0, lastOffset: 3, waits: StreamWaits(begun: [1]))
        var group = ProposedGroup(
            stream: StreamOrigin(range: range, offsets: [0, 2, 3], deadLetters: []), records: records, mayBeKnown: true)
        group.reports = [ProposedReport(.label(fraud), after: 1, references: [], source: .init(origin: 0, offset: 1))]
        let update = try business.ledger.propose([group], &business.leader, now: business.now)
        _ = try business.commit(update)
        guard case .transactions(_, let groups, _)? = update.command else {
            Issue.record("the payments have no entry")
            return
        }
        #expect(groups[0].records.map(\.ruling.decision) == [.approve, .review, .approve] && business.agrees)

        business.leader = try LedgerState(
            decoding: business.leader.encode(), configuration: business.leader.configuration)
        #expect(try decisions("ada", "bob") == [.review, .approve])
    }

    @Test func `lifts the model for six orders in an hour, however often the customer was blocked before`() throws {
        try business.put(
            "{counters: {all: {by: user, within: 1d}}, rules: [{id: large, when: counters.all >= 0, decision: block}]}")
        let model = ModelFixture.model(seed: 1, review: 1e-9, block: 1e-9)
        let id = try #require(ModelID(model.header.id))
        try business.change(RegistryChange.putModel(id: id, artifact: model.encode()))
        try business.change(RegistryChange.activateModel(id))
        #expect(try business.tell("9x user_id=ada").decision == .block)
        try business.change(try allowance(for: "ada"))
        #expect(try business.tell("6x user_id=ada").decision == .approve)
        #expect(try business.tell("user_id=ada").decision != .approve)
    }

    @Test(arguments: ["ada", ""]) func `meets no crowd that consists of its customer's retries`(user: String) throws {
        try business.put(
            """
            version: 2
            fields: {card: id}
            rules:
              - {id: stolen, when: card_frauds > 0, decision: block}
              - {id: crowd, when: card_surge >= 5.5, decision: review}
            """)
        try business.tell("user_id=thief .card=c1 fraud")
        for _ in 0..<9 { #expect(try !business.tell("user_id=\(user) device_id=d .card=c1").reasons.contains("crowd")) }
        #expect(try business.tell("6x user_id=r# device_id=d .card=c1").reasons.contains("crowd"))
    }

    @Test(arguments: ["user_id=ada amount=4#", "user_id="])
    func `meets no crowd on a card or a device after other retries`(attempt: String) throws {
        try business.put(
            """
            version: 2
            fields: {card: id}
            rules:
              - {id: stolen, when: card_frauds > 0, decision: block}
              - {id: crowd, when: card_surge >= 5.5 or device_strangers >= 3, decision: review}
            """)
        try business.tell("user_id=thief .card=c1 fraud")
        for number in 1...9 {
            let story = attempt.replacing("#", with: "\(number)") + " device_id=d .card=c1"
            #expect(try !business.tell(story).reasons.contains("crowd"))
        }
    }

    @Test func `leaves out a customer who was erased after the payment was read`() throws {
        try erase("ada", request: 1)
        let basis = AllowanceBasis(business.leader)
        try erase("bob", request: 2)
        _ = try propose(try allowance(for: "ada", "bob", "cy"), on: basis)
        #expect(try decisions("ada", "bob", "cy") == [.approve, .review, .approve] && business.agrees)
    }

    @Test(arguments: [false, true])
    func `leaves out a customer whose payment got a fraud label or lost its verdict after it was read`(fourEyes: Bool)
        throws
    {
        let records = try ["ada", "bob", "cy", "dee"].map(payment)
        _ = try business.post(records)
        if fourEyes { try business.change(AccessChange.requireApprovals) }
        for record in records[1...] { try business.label(.legitimate, record.id) }
        try business.label(nil, records[3].id)
        var basis = AllowanceBasis(business.leader)
        basis.payments = zip(records, [false, true, true, false]).map { .init(id: $0.id, isLabelled: $1) }
        try business.label(.fraud, records[0].id)
        try business.label(nil, records[1].id)
        // A deletion makes memory's labels useless to look-ups, but not to this check.
        try erase("eve", request: 1)

        _ = try propose(try allowance(restingOn: records), on: basis)
        let made = business.leader.registry.allowances?.entries(of: records.map(\.userKey)).map(\.value)
        let values = fourEyes ? business.leader.approvals[1]?.change?.listedValues : made
        #expect(values?.map(\.key) == records[2...].map(\.userKey) && business.agrees)
    }

    @Test func `is refused by a leader that has forgotten labels since the payment was read`() throws {
        let basis = AllowanceBasis(business.leader)
        try business.tell("user_id=ada fraud")
        business.leader = try LedgerState(
            decoding: business.leader.encode(), configuration: business.leader.configuration)
        let outcome = try propose(try allowance(for: "ada"), on: basis)
        #expect(outcome.decoded(as: RegistryChange.self) == .refused(.preconditionFailed))
    }

    @Test func `that waits for a second person is dropped at a fraud of its customer`() throws {
        try business.change(AccessChange.requireApprovals)
        for user in ["ada", "bob"] { _ = try propose(try allowance(for: user), on: AllowanceBasis(business.leader)) }
        try business.tell("user_id=ada fraud")
        #expect([1, 2].map { business.leader.approvals[$0]?.state } == [.dropped, .pending] && business.agrees)
    }

    @Test func `of an erased customer does not wait for a second person`() throws {
        try business.change(AccessChange.requireApprovals)
        let basis = AllowanceBasis(business.leader)
        try erase("bob", request: 1)
        let alone = try propose(try allowance(for: "bob"), on: basis)
        #expect(alone.decoded(as: RegistryChange.self)?.effect == .unchanged)
        _ = try propose(try allowance(for: "bob", "cy"), on: basis)
        let waiting = business.leader.approvals[1]?.change?.listedValues.map(\.key)
        #expect(waiting == [try payment(of: "cy").userKey])
    }
}
