import API
import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import Testing

@Suite(.serialized) struct `A case` {
    @Test(arguments: [true, false])
    func `has a whole card test and no bystander`(hasOneDevice: Bool) async throws {
        let (scene, ip) = (CaseScene(), "192.0.2.1")
        scene.pay("regular", .approve, minute: -3_000, device: "laptop", ip: ip)
        scene.pay("regular", .approve, device: "laptop", ip: ip)
        scene.pay("neighbour", .approve, euros: 40, device: "tablet", ip: ip)
        scene.pay("alone", .block)
        let ids = (0..<300).map { (n: Int) -> TransactionID in
            scene.pay(
                "u\(n)", n < 3 ? .approve : .block, minute: n / 30, device: hasOneDevice ? "bot" : "d\(n)", ip: ip)
        }
        let store = try scene.open()
        defer { store.close() }
        #expect(try await scene.queue(store).map(\.alertCount) == [297])
        let detail = try #require(try await store.caseDetail(ids[200], limit: 5))
        #expect(detail.payments.map(\.id) + detail.head.members.map(\.id) == ids)
        #expect(detail.head.summary.links.map(\.value) == (hasOneDevice ? ["bot", ip] : [ip]))
        #expect(detail.head.summary.amounts == [CaseAmount(amount: "297.00", currency: "EUR")])
        #expect(try await store.cases(CaseFilter(hasSingleBlocks: true), limit: 1).total == 2)
        #expect(try await store.cases(CaseFilter(AlertFilter(decision: .block)), limit: 1).total == 1)
        #expect(try await store.cases(CaseFilter(AlertFilter(decision: .review)), limit: 1).total == 0)
    }

    /// With more outcomes than alerts, the index looks up every block instead of reading the outcomes.
    @Test(arguments: [0, 6])
    func `of one block waits for a verdict while its payment is charged`(otherOutcomes: Int) async throws {
        let scene = CaseScene()
        let charged = scene.pay("ada", .block, outcome: .authorised)
        let late = scene.pay("bob", .block)
        scene.pay("cem", .block)
        scene.pay("dan", .block, kind: .login, outcome: .authorised)
        let others = (0..<otherOutcomes).map { scene.pay("u\($0)", .approve) }
        let store = try scene.open()
        defer { store.close() }
        #expect(try await scene.queue(store).map(\.id) == [charged.description])
        #expect(try await scene.queue(store).map(\.chargedCount) == [1])
        for id in others + [late] { try await scene.report(.authorised, of: id, store) }
        try await scene.report(.declined, of: charged, store)
        #expect(try await scene.queue(store).map(\.id) == [late.description])

        let restarted = try scene.open()
        defer { restarted.close() }
        #expect(try await scene.queue(restarted).map(\.id) == [late.description])
    }

    @Test func `is not made by what many share, by guests, or across days`() async throws {
        let scene = CaseScene()
        for n in 0..<11 { scene.pay("u\(n)", .approve, minute: -200, device: "iPhone", ip: "192.0.2.1") }
        for user in ["ada", "", ""] { scene.pay(user, .review, device: "iPhone", ip: "192.0.2.1") }
        scene.pay("ada", .review, minute: 1_441)
        let store = try scene.open()
        defer { store.close() }
        #expect(try await scene.queue(store).map(\.alertCount) == [1, 1, 1, 1])
        scene.erase("u0")
        #expect(try await scene.queue(store).map(\.alertCount) == [3, 1])
    }

    @Test func `has a thief's approved payments and not the victim's`() async throws {
        let scene = CaseScene()
        for minute in [-9_000, 0] { scene.pay("ada", .approve, minute: minute, device: "own") }
        let stolen = scene.pay("ada", .approve, device: "thief")
        let alerts = ["thief", "own"].map { scene.pay("ada", .review, minute: 5, euros: 900, device: $0) }
        let store = try scene.open()
        defer { store.close() }
        #expect(try await scene.queue(store).map(\.expectedLossEUR) == [900])
        #expect(try await store.caseDetail(alerts[0], limit: 1)?.payments.map(\.id) == [stolen])
    }

    @Test func `is found by every filter that finds one of its alerts`() async throws {
        let scene = CaseScene()
        var alerts = VariedAlerts(seed: 7)
        for _ in 0..<4 { alerts.append(15, to: scene.log) }
        alerts.review(alerts.all.count / 2, scene.log)
        let store = try scene.open()
        defer { store.close() }
        try await store.applyAll(scene.log)
        let all = try await store.cases(CaseFilter(hasSingleBlocks: true), limit: 100).cases
        for _ in 0..<100 {
            var filter = alerts.filter().filter
            (filter.state, filter.assignee) = (nil, nil)
            let ids = Set(try await store.all(filter, limit: 100))
            let expected = all.filter { !ids.isDisjoint(with: $0.members.map(\.id)) }
            let found = try await store.cases(CaseFilter(filter, hasSingleBlocks: true), limit: 100).cases
            #expect(Set(found.map(\.summary.id)) == Set(expected.map(\.summary.id)), "\(filter)")
        }
    }

    @Test func `stays with its analyst when it grows or meets another`() async throws {
        let scene = CaseScene()
        let store = try scene.open()
        defer { store.close() }
        let (one, other) = (scene.pay("ada", .review), scene.pay("bob", .review, card: "c"))
        #expect(try await scene.queue(store).map(\.state) == ["open", "open"])
        scene.assign(one, to: "ann")
        scene.assign(other, to: "ben")
        scene.pay("cem", .review, card: "c")
        #expect(try await scene.queue(store).map(\.alertCount) == [1, 2])
        scene.pay("ada", .review, card: "c")
        #expect(try await scene.queue(store).map(\.assignee) == ["ann", "ben"])
    }

    @Test func `is offered once, with its first alert, while nobody has it`() async throws {
        let scene = CaseScene()
        let ids = [Float(0.5), 0.9, 0.7].map { scene.pay("ada", .review, score: $0) }
        let store = try scene.open()
        defer { store.close() }
        func offers(_ name: String) async throws -> [AlertOffer] {
            try await store.applyAll(scene.log)
            return try await store.openAlerts(assignedBy: 9, to: name, limit: 9, sparingCases: true)
        }
        let free = try await offers("ann")
        #expect(free.map(\.alert.transaction.id) == [ids[1]])
        #expect(free.first?.firstOfCase == CaseMember(id: ids[0], revision: 0))
        scene.assign(ids[1], to: "ann")
        let (own, other) = (try await offers("ann"), try await offers("ben"))
        #expect(own.map(\.firstOfCase) == [nil, nil])
        #expect(other.isEmpty)
    }

    @Test func `is the same on a node that has followed and on one that reads all at once`() async throws {
        var random = SeededRandom(seed: 1)
        let scene = CaseScene()
        let (store, late) = (try scene.open(capacity: 150), try scene.open(capacity: 150))
        defer { for one in [store, late] { one.close() } }
        for round in 0..<8 {
            for _ in 0..<70 {
                let decision = Decision(rawValue: UInt8(random.next(below: 3)))!
                let id = scene.pay(
                    "u\(random.next(below: 90))", decision, minute: random.next(below: 20_000),
                    euros: Int64(random.next(below: 50)), device: "d\(random.next(below: 60))",
                    ip: "192.0.2.\(random.next(below: 2))")
                if decision == .review, random.next(below: 9) == 0 { scene.assign(id, to: "a\(round)") }
            }
            if round % 3 == 1 { scene.erase("u\(round)") }
            _ = try await scene.queue(store)
        }
        for order in AlertOrder.allCases {
            let (followed, read) = (try await scene.queue(store, order), try await scene.queue(late, order))
            #expect(followed == read)
        }
        let losses = try await scene.queue(store, .expectedLoss).map(\.expectedLossEUR)
        let page = try await store.cases(limit: 1)
        #expect(losses == losses.sorted(by: >))
        #expect(losses.count == page.total && page.coversFromMicroseconds != nil)
    }
}
