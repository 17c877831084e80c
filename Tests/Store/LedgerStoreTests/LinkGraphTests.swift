import API
import Basics
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Testing

@Suite struct `Customers who share devices and addresses` {
    @Test func `are found as a plain search of all payments finds them`() async throws {
        var payments = SharedPayments(seed: 1)
        let log = TestLog()
        log.finishUpgrade()
        for size in [1, 300, 40, 259] { log.append(payments.command(size)) }
        log.append(payments.labels(80))
        log.append(payments.labels(40))
        let store = try await payments.store(log)
        defer { store.close() }
        var bounds = LinkBounds()
        (bounds.nodes, bounds.nodesPerStep, bounds.customers, bounds.payments) = (1_000, 1_000, 1_000, 100_000)
        var sizes: Set<Int> = []
        for _ in 0..<60 {
            let (kind, id) = payments.anyEnd()
            let graph = try await store.linkGraph(from: kind, id, within: bounds)
            let expected = payments.search(from: "\(kind) \(id)")
            #expect(graph.complete)
            #expect(graph.nodes.first?.id == id)
            #expect(Set(graph.nodes.map(\.text)) == expected.nodes, "\(kind) \(id)")
            #expect(Set(graph.links.map { $0.text(graph) }) == expected.links, "\(kind) \(id)")
            sizes.insert(graph.nodes.count)
        }
        #expect(sizes.count > 10)
        let spelled = try await store.linkGraph(from: .address, "::ffff:10.0.0.7", within: bounds)
        let plain = try await store.linkGraph(from: .address, "10.0.0.7", within: bounds)
        #expect(spelled == plain)
        let unknown = try await store.linkGraph(from: .device, " nobody's ")
        #expect(unknown.nodes == [LinkGraph.Node(kind: .device, id: "nobody's", distance: 0)])
        #expect(unknown.links.isEmpty && unknown.complete)
    }

    @Test func `are the same in each spelling that was stored`() async throws {
        var payments = SharedPayments(seed: 2)
        let log = TestLog()
        log.finishUpgrade()
        log.append(
            payments.command([
                ("Jos\u{E9}", "phone", nil), ("Jose\u{301}", "tablet", nil), ("ada", "tablet", "2001:DB8:0::1"),
            ]))
        let store = try await payments.store(log)
        defer { store.close() }
        let graph = try await store.linkGraph(from: .device, "phone")
        #expect(
            graph.nodes.map { "\($0.distance) \($0.id) \($0.payments)" } == [
                "0 phone 1", "1 Jos\u{E9} 2", "2 tablet 2", "3 ada 1",
            ])
        let address = try await store.linkGraph(from: .device, "tablet").nodes.first { $0.kind == .address }
        #expect(address?.id == "2001:db8::1")
    }

    @Test func `are not followed beyond what many use, and leave out what connects nobody first`() async throws {
        var payments = SharedPayments(seed: 3)
        let log = TestLog()
        log.finishUpgrade()
        let friends: [SharedPayments.Use] = [
            ("ada", "phone", "192.0.2.1"), ("ada", "watch", nil), ("bob", "phone", nil),
        ]
        let colleagues: [SharedPayments.Use] = (0..<60).map { ("c\($0)", "d\($0)", "192.0.2.1") }
        log.append(payments.command(friends + colleagues))
        let store = try await payments.store(log)
        defer { store.close() }
        var bounds = LinkBounds()
        bounds.customers = 20
        let graph = try await store.linkGraph(from: .user, "ada", within: bounds)
        #expect(graph.complete)
        #expect(Set(graph.nodes.map(\.id)) == ["ada", "phone", "watch", "192.0.2.1", "bob"])
        #expect(graph.nodes.filter(\.sharedByMany).map(\.id) == ["192.0.2.1"])
        bounds.nodes = 4
        let short = try await store.linkGraph(from: .user, "ada", within: bounds)
        #expect(!short.complete)
        #expect(Set(short.nodes.map(\.id)) == ["ada", "phone", "192.0.2.1", "bob"])
        bounds.nodes = 200
        let many = try await store.linkGraph(from: .address, "192.0.2.1", within: bounds)
        #expect(!many.complete && many.nodes[0].sharedByMany)
        #expect(many.nodes.count { $0.distance == 1 } == 21)
    }

    @Test func `are looked for in the newest payments alone`() async throws {
        var payments = SharedPayments(seed: 5)
        let log = TestLog()
        log.finishUpgrade()
        log.append(payments.command([("ada", "phone", nil)]))
        log.append(payments.command((0..<744).map { ("u\($0)", "d\($0)", nil) }))
        log.append(payments.command([("bob", "phone", nil)]))
        let store = try await payments.store(log)
        defer { store.close() }
        var bounds = LinkBounds()
        let all = try await store.linkGraph(from: .device, "phone", within: bounds)
        #expect(all.complete && Set(all.nodes.map(\.id)) == ["phone", "ada", "bob"])
        bounds.blocks = 1
        let newest = try await store.linkGraph(from: .device, "phone", within: bounds)
        #expect(!newest.complete && newest.nodes.map(\.id) == ["phone", "bob"])
    }

    @Test func `are never left out in silence while old payments are yet to be linked`() async throws {
        var payments = SharedPayments(seed: 4)
        let log = TestLog()
        log.append(payments.command(20))
        let store = try await payments.store(log)
        defer { store.close() }
        await #expect(throws: LedgerStoreError.linksMissing) { try await store.linkGraph(from: .user, "u1") }
        log.finishUpgrade()
        try await store.applyAll(log)
        try await awaitMigration(payments.database)
        #expect(try await store.linkGraph(from: .user, "u1").nodes.count > 0)
        try connect(payments.database).execute("UPDATE background_steps SET is_finished = false, done = 7")
        let progress = BackgroundProgress(step: "payment_links", done: 7, total: 20)
        await #expect(throws: LedgerStoreError.linksIncomplete(progress)) {
            try await store.linkGraph(from: .user, "u1")
        }
    }
}

extension LinkGraph.Node {
    fileprivate var text: String { "\(kind) \(id) at \(distance): \(payments) \(alerts) \(knownFrauds)" }
}

extension LinkGraph.Link {
    fileprivate func text(_ graph: LinkGraph) -> String {
        let ends = [graph.nodes[from], graph.nodes[to]].sorted { $0.kind == .user && $1.kind != .user }
        return "\(ends[0].id) with \(ends[1].kind) \(ends[1].id): \(payments)"
    }
}

/// Payments of customers who have a device and an address of their own, and sometimes use another's.
private struct SharedPayments {
    let database: String
    private var all: [LinkedPayments.Payment] = []
    private var frauds: Set<TransactionID> = []
    private var random: SeededRandom
    private let records = LinkedPayments(seed: 0)

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        database = try! SharedPostgres.get().makeDatabase()
    }

    func store(_ log: TestLog) async throws -> LedgerStore {
        let store = try openStore(database, log)
        try await store.applyAll(log)
        if try schemaVersion(database) >= 4 { try await awaitMigration(database) }
        return store
    }

    mutating func command(_ count: Int) -> Command {
        command(
            (0..<count).map { _ in
                let user = random.next(below: 120)
                func own(_ share: Int, none: Int) -> Int? {
                    let chance = random.next(below: 100)
                    return chance < none ? nil : chance < none + share ? random.next(below: 120) : user
                }
                let (device, address) = (own(5, none: 10), own(6, none: 20))
                return ("u\(user)", device.map { "d\($0)" }, address.map { "10.0.0.\($0)" })
            })
    }

    typealias Use = (user: String, device: String?, address: String?)

    mutating func command(_ payments: [Use]) -> Command {
        let new = payments.enumerated().map { number, payment in
            LinkedPayments.Payment(
                id: TestCommands.id(all.count + number),
                transaction: Transaction(
                    userID: payment.user, amount: Amount(minorUnits: 100, currency: Currency("EUR")!)!, merchant: "m",
                    location: "Berlin, DE", deviceID: payment.device, ip: payment.address,
                    occurredAtMicroseconds: TestCommands.start + Int64(all.count + number)),
                decision: random.next(below: 5) > 0 ? .approve : .review, address: nil)
        }
        all += new
        return .transactions(
            timeMicroseconds: TestCommands.start, groups: [LedgerGroup(key: nil, records: new.map(records.record))])
    }

    /// Some of the payments are frauds, and some are none after all.
    mutating func labels(_ count: Int) -> Command {
        let labels = Set((0..<count).map { _ in random.next(below: all.count) }).sorted().map { number in
            let isFraud = random.next(below: 2) == 0
            if isFraud { frauds.insert(all[number].id) } else { frauds.remove(all[number].id) }
            return LedgerLabel(
                id: all[number].id, userKey: 1, verdict: isFraud ? .fraud : .legitimate, previous: nil, source: "test",
                labelledAtMicroseconds: TestCommands.start, judged: JudgedPayment(), body: [1])
        }
        return .labels(timeMicroseconds: TestCommands.start, labels)
    }

    mutating func anyEnd() -> (LinkGraph.Kind, String) {
        let transaction = all[random.next(below: all.count)].transaction
        switch random.next(below: 4) {
        case 0: return transaction.deviceID.map { (LinkGraph.Kind.device, $0) } ?? (.user, transaction.userID)
        case 1: return transaction.ip.map { (LinkGraph.Kind.address, $0) } ?? (.user, transaction.userID)
        default: return (.user, transaction.userID)
        }
    }

    /// Looks at every payment for each step.
    func search(from start: String) -> (nodes: Set<String>, links: Set<String>) {
        let payments = all.map { payment in
            let transaction = payment.transaction
            let shared = [transaction.deviceID.map { "device \($0)" }, transaction.ip.map { "address \($0)" }]
            return (payment, user: "user \(transaction.userID)", shared: shared.compactMap(\.self))
        }
        var distances = [start: 0]
        for distance in 1...(start.hasPrefix("user") ? 4 : 3) {
            for (_, user, shared) in payments {
                for end in shared {
                    if distances[end] == distance - 1, distances[user] == nil { distances[user] = distance }
                    if distances[user] == distance - 1, distances[end] == nil { distances[end] = distance }
                }
            }
        }
        let nodes = distances.map { end, distance in
            let own = payments.filter { $0.user == end || $0.shared.contains(end) }.map(\.0)
            let alerts = own.count { $0.decision != .approve }
            return "\(end) at \(distance): \(own.count) \(alerts) \(own.count { frauds.contains($0.id) })"
        }
        var links: [String: Int] = [:]
        for (payment, user, shared) in payments where distances[user] != nil {
            for end in shared where distances[end] != nil {
                links["\(payment.transaction.userID) with \(end)", default: 0] += 1
            }
        }
        return (Set(nodes), Set(links.map { "\($0): \($1)" }))
    }
}
