package import API
import Basics
import Detection
import Glibc
import Ledger
import Postgres
package import Raft
import Security

/// How much a search for links reads and gives.
package struct LinkBounds: Sendable {
    /// Customers, devices and addresses in the answer.
    package var nodes = 200
    /// Of them, those that are found at one distance.
    package var nodesPerStep = 64
    /// A device or an address with more customers is shown, and not followed.
    package var customers = 50
    /// Payments that are read at one distance.
    package var payments = 1_000
    /// Days that are searched for them, of all customers together.
    package var days = 10_000
    /// Blocks of `payment_links` that are searched, the newest: ten million payments.
    package var blocks = 40_000
    /// Of them, those whose payments are looked at, at one distance.
    package var matches = 256

    package init() {}
}

extension LedgerStore {
    /// The customers who share devices and addresses with this customer, or who use this device or address, and those who
    /// share others with them.
    ///
    /// Throws `linksIncomplete` while a migration has yet to link old payments.
    package func linkGraph(
        from kind: LinkGraph.Kind, _ id: String, within bounds: LinkBounds = LinkBounds(), atLeast: LogIndex = .zero,
        deadline: ContinuousClock.Instant = .now
    ) async throws -> LinkGraph {
        try await read(atLeast: atLeast, deadline: deadline) { [links] connection in
            let applied = try connection.beginLinkSearch()
            if let left = try connection.linksLeft(from: .min) { throw LedgerStoreError.linksIncomplete(left.progress) }
            // A plan that sorts the blocks would read all of them, whatever the limit.
            try connection.execute("SET LOCAL enable_bitmapscan = off")
            var walk = LinkWalk(connection, links, bounds)
            let graph = try walk.run(from: kind, id)
            try connection.rollBack()
            return (graph, applied)
        }
    }
}

/// What a link connects: a customer with a device or an address.
private struct LinkEnd: Hashable {
    let kind: LinkGraph.Kind
    let key: UInt64

    init(_ kind: LinkGraph.Kind, _ key: UInt64) {
        self.kind = kind
        self.key = key
    }

    /// Nil: the payment has none.
    init?(_ kind: LinkGraph.Kind, of keys: LinkKeys) {
        self.init(kind, keys[Self.lane(kind)])
        if key == 0 { return nil }
    }

    private static func lane(_ kind: LinkGraph.Kind) -> Int {
        switch kind {
        case .user: 0
        case .device: 3
        case .address: 4
        }
    }

    var search: LinkSearch {
        var keys = LinkKeys.zero
        keys[Self.lane(kind)] = key
        return LinkSearch(keys, nil)
    }
}

/// The payments with one device or address, as far as they were found.
private struct SharedSearch {
    let end: LinkEnd
    let search: LinkSearch
    private let bits: [Int]
    private(set) var payments = 0
    /// By their marks.
    private(set) var customers: Set<UInt16> = []

    init(_ end: LinkEnd) {
        self.end = end
        search = end.search
        bits = search.bits.map { Int($0) }
    }

    /// The next payments, up to the first that is too many.
    mutating func take(_ filter: [UInt8], _ entries: [UInt8], _ bounds: LinkBounds) -> [UInt128] {
        guard bits.allSatisfy({ filter[$0 >> 3] & 1 << UInt8($0 & 7) != 0 }) else { return [] }
        var ids: [UInt128] = []
        // A block's newest payments come last.
        for (id, user) in search.candidates(in: entries).reversed() {
            guard !isOver(bounds) else { break }
            payments += 1
            customers.insert(user)
            ids.append(id)
        }
        return ids
    }

    func hasManyCustomers(_ bounds: LinkBounds) -> Bool { customers.count > bounds.customers }
    func isOver(_ bounds: LinkBounds) -> Bool { hasManyCustomers(bounds) || payments >= bounds.payments / 10 }
}

/// Goes from customers to their devices and addresses, and from these to all customers who use them.
///
/// Reads the payments of customers by the index on their keys, and those of devices and addresses with one pass over the
/// blocks of `payment_links` for all of a distance.
private struct LinkWalk {
    private struct Payment {
        let user: LinkEnd
        let shared: [LinkEnd]
        let isAlert: Bool
        let body: [UInt8]
    }

    private let connection: PostgresConnection
    private var reader: LinkReader
    private let bounds: LinkBounds
    private var payments: [TransactionID: Payment] = [:]
    /// A payment for each end, which has its name.
    private var examples: [LinkEnd: TransactionID] = [:]
    /// What is part of the graph, the nearest first.
    private var found: [(end: LinkEnd, distance: Int)] = []
    private var names: [LinkEnd: String] = [:]
    private var sharedByMany: Set<LinkEnd> = []
    private var isComplete = true
    /// The log index at which the search ends.
    private var oldest: Int64 = 0

    init(_ connection: PostgresConnection, _ reader: LinkReader, _ bounds: LinkBounds) {
        self.connection = connection
        self.reader = reader
        self.bounds = bounds
    }

    mutating func run(from kind: LinkGraph.Kind, _ id: String) throws(PostgresError) -> LinkGraph {
        let border = try connection.query(
            "SELECT log_index FROM payment_links ORDER BY log_index DESC, position DESC OFFSET $1 LIMIT 1",
            [.int8(Int64(bounds.blocks))])
        if border.rowCount > 0 { (oldest, isComplete) = (try border.int8(0, 0), false) }
        let name = kind == .address ? in6_addr(id)?.text ?? id : id.inNormalForm
        let key =
            switch kind {
            case .user: reader.blindIndex.index(name, in: .user)
            case .device: reader.blindIndex.index(name, in: .device)
            case .address: reader.blindIndex.address(name)
            }
        var ends = [LinkEnd(kind, key)]
        names[ends[0]] = name
        // Both ways end with customers, after two passes over the blocks.
        let last = kind == .user ? 4 : 3
        for distance in 0...last where !ends.isEmpty {
            for end in ends { found.append((end, distance)) }
            if ends[0].kind == .user {
                try readPayments(of: ends)
            } else {
                try findPayments(with: ends)
            }
            ends = try distance == last ? [] : next(after: ends)
        }
        return try graph()
    }

    // MARK: Reading payments

    private mutating func readPayments(of users: [LinkEnd]) throws(PostgresError) {
        let keys = users.compactMap { names[$0] }.flatMap { reader.blindIndex.keys(of: $0, in: .user) }
        let limit = bounds.payments / keys.count
        let days = try UserIndex.isBuilt(connection) ? bounds.days / keys.count : nil
        if let days, try connection.query("\(UserIndex.days()) OFFSET $1 LIMIT 1", [.int8(Int64(days))]).rowCount > 0 {
            isComplete = false
        }
        let newest = try connection.query(
            "SELECT id, \(LedgerStore.ruling), body, user_key FROM (\(UserIndex.paymentsOfEachUser(inDays: days))) t",
            [.int8Array(keys.map { Int64(bitPattern: $0) }), .int8(Int64(limit + 1))])
        var counts: [Int64: Int] = [:]
        for row in 0..<newest.rowCount { counts[try newest.int8(row, 3), default: 0] += 1 }
        if counts.values.contains(where: { $0 > limit }) { isComplete = false }
        try take(newest) { _ in true }
    }

    private mutating func findPayments(with shared: [LinkEnd]) throws(PostgresError) {
        let wanted = Set(shared)
        var searches = shared.map { SharedSearch($0) }
        var (index, position, limit, count, matches) = (Int64.max, Int32.max, 64, 0, 0)
        while !searches.isEmpty {
            let blocks = try connection.blocks(
                before: index, position, since: oldest, searches.map(\.search), limit: limit)
            var ids: Set<UInt128> = []
            for row in 0..<blocks.rowCount {
                (index, position) = (try blocks.int8(row, 0), try blocks.int4(row, 1))
                let (filter, entries) = (try blocks.bytea(row, 2), try blocks.bytea(row, 3))
                for place in searches.indices { ids.formUnion(searches[place].take(filter, entries, bounds)) }
            }
            ids = ids.filter { payments[TransactionID(rawValue: $0)] == nil }
            if !ids.isEmpty {
                let bodies = try connection.query(
                    "SELECT id, \(LedgerStore.ruling), body FROM transactions t WHERE id = ANY($1)",
                    [.uuidArray(Array(ids))])
                try take(bodies) { !wanted.isDisjoint(with: $0) }
            }
            for search in searches where search.isOver(bounds) {
                if search.hasManyCustomers(bounds) { sharedByMany.insert(search.end) }
                if !search.hasManyCustomers(bounds) || search.end == found[0].end { isComplete = false }
            }
            searches.removeAll { $0.isOver(bounds) }
            guard blocks.rowCount == limit else { break }
            count += ids.count
            matches += limit
            guard count < bounds.payments, matches < bounds.matches else {
                isComplete = false
                break
            }
            limit = min(limit * 4, bounds.matches - matches)
        }
    }

    /// Columns: id, ruling, body.
    private mutating func take(
        _ rows: PostgresResult, where isWanted: ([LinkEnd]) -> Bool
    ) throws(PostgresError) {
        for row in 0..<rows.rowCount {
            let id = try rows.id(row, 0)
            guard payments[id] == nil else { continue }
            let body = try rows.bytea(row, 2)
            let keys = try reader.keys(id, body)
            let shared = [LinkEnd(.device, of: keys), LinkEnd(.address, of: keys)].compactMap(\.self)
            guard let user = LinkEnd(.user, of: keys), isWanted(shared) else { continue }
            payments[id] = Payment(
                user: user, shared: shared, isAlert: try rows.ruling(row, 1).isAlert, body: body)
            for end in [user] + shared { examples[end] = id }
        }
    }

    // MARK: The graph

    /// What is linked to these ends and not found yet, that with the most payments first.
    private mutating func next(after ends: [LinkEnd]) throws(PostgresError) -> [LinkEnd] {
        let followed = Set(ends.filter { !sharedByMany.contains($0) || $0 == found[0].end })
        let known = Set(found.map(\.end))
        var counts: [LinkEnd: Int] = [:]
        for payment in payments.values {
            if followed.contains(payment.user) {
                for end in payment.shared where !known.contains(end) { counts[end, default: 0] += 1 }
            } else if !known.contains(payment.user), !followed.isDisjoint(with: payment.shared) {
                counts[payment.user, default: 0] += 1
            }
        }
        let next = counts.sorted { ($0.value, $0.key.key) > ($1.value, $1.key.key) }.map(\.key)
        if next.count > bounds.nodesPerStep { isComplete = false }
        for end in next.prefix(bounds.nodesPerStep) { names[end] = try name(of: end) }
        return Array(next.prefix(bounds.nodesPerStep))
    }

    private mutating func example(of end: LinkEnd) throws(PostgresError) -> (
        id: TransactionID, transaction: Transaction
    )? {
        guard let id = examples[end], let payment = payments[id] else { return nil }
        return (id, try reader.transaction(id, payment.body))
    }

    private mutating func name(of end: LinkEnd) throws(PostgresError) -> String {
        guard let (id, transaction) = try example(of: end) else { return "" }
        switch end.kind {
        case .user: return transaction.customer(of: id)
        case .device: return transaction.deviceID ?? ""
        case .address: return transaction.ip.flatMap { in6_addr($0)?.text } ?? ""
        }
    }

    private mutating func graph() throws(PostgresError) -> LinkGraph {
        let places = choose()
        var nodes = places.map { end, distance in
            LinkGraph.Node(
                kind: end.kind, id: names[end] ?? "", distance: distance, sharedByMany: sharedByMany.contains(end))
        }
        for (number, place) in places.enumerated() where place.end.kind == .user {
            nodes[number].email = try example(of: place.end)?.transaction.value(of: .email)
        }
        let numbers = Dictionary(uniqueKeysWithValues: places.enumerated().map { ($1.end, $0) })
        let frauds = try connection.knownFrauds(among: payments.keys.map(\.rawValue))
        var links: [SIMD2<Int>: Int] = [:]
        for (id, payment) in payments {
            let user = numbers[payment.user]
            let shared = payment.shared.compactMap { numbers[$0] }
            for number in shared + (user.map { [$0] } ?? []) {
                nodes[number].payments += 1
                if payment.isAlert { nodes[number].alerts += 1 }
                if frauds.contains(id) { nodes[number].knownFrauds += 1 }
            }
            guard let user else { continue }
            for number in shared { links[SIMD2(min(user, number), max(user, number)), default: 0] += 1 }
        }
        return LinkGraph(
            nodes: nodes,
            links: links.map { LinkGraph.Link(from: $0[0], to: $0[1], payments: $1) }
                .sorted { ($0.from, $0.to) < ($1.from, $1.to) },
            complete: isComplete)
    }

    /// What the answer has room for. Devices and addresses that a single customer uses connect nobody, so they get the room
    /// that the others leave.
    private mutating func choose() -> [(end: LinkEnd, distance: Int)] {
        guard found.count > bounds.nodes else { return found }
        isComplete = false
        var customers: [LinkEnd: Set<LinkEnd>] = [:]
        for payment in payments.values {
            for end in payment.shared { customers[end, default: []].insert(payment.user) }
        }
        func connects(_ node: (end: LinkEnd, distance: Int)) -> Bool {
            node.distance == 0 || node.end.kind == .user || (customers[node.end]?.count ?? 0) > 1
        }
        let chosen = Set((found.filter(connects) + found.filter { !connects($0) }).prefix(bounds.nodes).map(\.end))
        return found.filter { chosen.contains($0.end) }
    }
}

extension PostgresConnection {
    /// The newest blocks before a place that may have payments of any of these searches. Columns: index, position, filter,
    /// entries.
    fileprivate func blocks(
        before index: Int64, _ position: Int32, since oldest: Int64, _ searches: [LinkSearch], limit: Int
    ) throws(PostgresError) -> PostgresResult {
        var query = FilteredQuery()
        query.add("(log_index, position) <", .int8(index), .int4(position))
        query.add("log_index >=", .int8(oldest))
        // Of many searches up to three stand there twice, so that few statements are prepared.
        let count = searches.count < 4 ? searches.count : (searches.count + 3) / 4 * 4
        let wanted = (0..<count).map { "(\(query.condition(for: searches[$0 % searches.count])))" }
        return try self.query(
            """
            SELECT log_index, position, filter, entries FROM (
                SELECT * FROM payment_links \(query.condition) ORDER BY log_index DESC, position DESC OFFSET 0
            ) AS newest WHERE \(wanted.joined(separator: " OR ")) \(query.limit(limit))
            """, query.parameters)
    }

    /// Those of the payments whose newest label says so.
    fileprivate func knownFrauds(among ids: [UInt128]) throws(PostgresError) -> Set<TransactionID> {
        let frauds = try query(
            """
            SELECT transaction_id FROM (
                SELECT DISTINCT ON (transaction_id) transaction_id, verdict FROM labels WHERE transaction_id = ANY($1)
                ORDER BY transaction_id, log_index DESC, position DESC
            ) AS newest WHERE verdict = 'fraud'
            """, [.uuidArray(ids)])
        return Set(try frauds.mapRows { row throws(PostgresError) in try frauds.id(row, 0) })
    }
}
