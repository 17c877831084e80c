import Basics
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import TestSupport

import struct Security.BlindIndex
import class Security.Sealer

/// Payments that share merchants, devices and addresses, and the entries that bring them. The same for the same seed.
struct LinkedPayments {
    struct Payment {
        let id: TransactionID
        let transaction: Transaction
        let decision: Decision
        /// Of a few addresses, each of which has several spellings.
        let address: Int?
    }

    private(set) var all: [Payment] = []
    private var random: SeededRandom
    private let sealer = Sealer(key: testKey)
    private let blindIndex = BlindIndex(key: testKey)

    /// Times of occurrence are multiples of it.
    private let microseconds: Int64
    /// An id has the time at which its payment occurred.
    private let hasTimedIDs: Bool

    init(seed: UInt64, microseconds: Int64 = 1_000, hasTimedIDs: Bool = false) {
        self.hasTimedIDs = hasTimedIDs
        random = SeededRandom(seed: seed)
        self.microseconds = microseconds
    }

    static let addresses = [
        ["203.0.113.7", "::ffff:203.0.113.7"], ["2001:db8::1", "2001:0DB8:0:0::1", "2001:db8:0:0:0:0:0:1"],
        ["2001:db8::2"],
    ]

    /// An entry with `count` new payments, which occurred in no particular order.
    mutating func command(_ count: Int, id: @autoclosure () -> TransactionID? = nil) -> Command {
        .transactions(
            timeMicroseconds: TestCommands.start,
            groups: [LedgerGroup(key: nil, records: (0..<count).map { _ in next(id()) })])
    }

    func label(_ number: Int, _ verdict: Verdict) -> Command {
        let label = LedgerLabel(
            id: all[number].id, userKey: 1, verdict: verdict, previous: nil, source: "test",
            labelledAtMicroseconds: TestCommands.start, judged: JudgedPayment(), body: [1])
        return .labels(timeMicroseconds: TestCommands.start, [label])
    }

    private mutating func next(_ id: TransactionID?) -> LedgerRecord {
        let number = all.count
        func draw(_ name: String, _ bound: Int) -> String { "\(name)\(random.next(below: bound))" }
        let address = random.next(below: 8)
        let spellings = address < Self.addresses.count ? Self.addresses[address] : []
        let transaction = Transaction(
            userID: draw("u", 40), amount: Amount(minorUnits: 100, currency: Currency("EUR")!)!,
            // The first merchant has most of the payments.
            merchant: random.next(below: 3) > 0 ? "m0" : draw("m", 30), location: "Berlin, DE",
            merchantID: random.next(below: 2) == 0 ? draw("m", 5) : nil,
            deviceID: random.next(below: 4) > 0 ? draw("d", 300) : nil,
            ip: spellings.isEmpty ? nil : spellings[random.next(below: spellings.count)],
            occurredAtMicroseconds: TestCommands.start + Int64(number / 500 * 500 + random.next(below: 1_000))
                * microseconds)
        let time = hasTimedIDs ? UInt128(transaction.occurredAtMicroseconds / 1_000) << 80 : 0
        let payment = Payment(
            id: id ?? TransactionID(rawValue: time + TestCommands.id(number).rawValue), transaction: transaction,
            decision: random.next(below: 10) > 0 ? .approve : random.next(below: 2) == 0 ? .review : .block,
            address: spellings.isEmpty ? nil : address)
        all.append(payment)
        return record(payment)
    }

    func record(_ payment: Payment) -> LedgerRecord {
        let body = TransactionBody.encode(payment.transaction, blindIndex)
        return LedgerRecord(
            ProposedRecord(
                id: payment.id, fingerprint: blindIndex.fingerprint(of: body),
                userKey: blindIndex.index(payment.transaction.userID, in: .user),
                occurredAtMicroseconds: payment.transaction.occurredAtMicroseconds,
                body: TransactionBody.seal(body, of: payment.id, sealer)),
            ScoredDecision(decision: payment.decision, score: 0.5, reasons: Array("[]".utf8)), token: .zero)
    }

    /// Conditions that some payments pass.
    mutating func filter() -> (filter: TransactionFilter, passes: (Payment) -> Bool) {
        var filter = TransactionFilter()
        var conditions: [(Payment) -> Bool] = []
        let like = all[random.next(below: all.count)]
        // At least one condition about what payments share.
        while conditions.isEmpty {
            if random.next(below: 3) == 0, let id = like.transaction.merchantID {
                filter.merchantID = id
                conditions.append { $0.transaction.merchantID == id }
            }
            if random.next(below: 3) == 0 {
                filter.merchant = like.transaction.merchant
                conditions.append { $0.transaction.merchant == like.transaction.merchant }
            }
            if random.next(below: 3) == 0, let device = like.transaction.deviceID {
                filter.deviceID = device
                conditions.append { $0.transaction.deviceID == device }
            }
            if random.next(below: 3) == 0, let address = like.address {
                let spellings = Self.addresses[address]
                filter.ip = spellings[random.next(below: spellings.count)]
                conditions.append { $0.address == address }
            }
        }
        if random.next(below: 4) == 0 {
            filter.userKeys = [blindIndex.index(like.transaction.userID, in: .user)]
            conditions.append { $0.transaction.userID == like.transaction.userID }
        }
        if random.next(below: 3) == 0 {
            filter.decision = like.decision
            conditions.append { $0.decision == like.decision }
        }
        if random.next(below: 3) == 0 {
            let from = like.transaction.occurredAtMicroseconds - 200_000
            filter.fromMicroseconds = from
            conditions.append { $0.transaction.occurredAtMicroseconds >= from }
        }
        if random.next(below: 3) == 0 {
            let to = like.transaction.occurredAtMicroseconds + 300_000
            filter.toMicroseconds = to
            conditions.append { $0.transaction.occurredAtMicroseconds < to }
        }
        let all = conditions
        return (filter, { payment in all.allSatisfy { $0(payment) } })
    }

    /// What a plain look at every payment gives, newest first.
    func scan(_ passes: (Payment) -> Bool) -> [TransactionID] {
        all.filter(passes).sorted {
            ($0.transaction.occurredAtMicroseconds, $0.id) > ($1.transaction.occurredAtMicroseconds, $1.id)
        }.map(\.id)
    }
}

extension TestLog {
    /// The entry from which on the cluster keeps to the newest version.
    @discardableResult
    func finishUpgrade() -> LogIndex {
        append(.change(timeMicroseconds: TestCommands.start, author: "ada", VersionChange(to: .latest)))
    }
}

extension LedgerStore {
    /// All pages, one after the other.
    func all(_ filter: TransactionFilter, limit: Int) async throws -> [TransactionID] {
        var found: [TransactionID] = []
        var cursor: TransactionCursor?
        repeat {
            let page = try await transactions(filter, limit: limit, after: cursor)
            found += page.transactions.map(\.id)
            cursor = page.next
        } while cursor != nil
        return found
    }
}

/// How many payments the blocks of a database hold.
func linkedCount(_ database: String) throws -> Int64 {
    try connect(database).query("SELECT coalesce(sum(octet_length(entries)), 0)::int8 / 32 FROM payment_links").int8(
        0, 0)
}

func schemaVersion(_ database: String) throws -> Int32 {
    try connect(database).query("SELECT max(version) FROM schema_migrations").int4(0, 0)
}

/// Waits until no background step is left.
func awaitMigration(_ database: String) async throws {
    let connection = try connect(database)
    try await eventually("the end of the migration") {
        let left = try connection.query(
            """
            SELECT (SELECT max(version) FROM schema_migrations) >= 4
                AND NOT EXISTS (SELECT 1 FROM background_steps WHERE NOT is_finished)
            """)
        return try left.bool(0, 0)
    }
}

/// Opens a store whose table of payments stays plain at the upgrade, as a large one does.
func openPlainStore(_ database: String, _ log: TestLog, _ configure: (inout LedgerStoreOptions) -> Void = { _ in })
    async throws -> LedgerStore
{
    let store = try openStore(database, log, configure)
    try await store.waitUntilReady(deadline: soon)
    try connect(database).execute("CREATE VIEW own_view AS SELECT id FROM transactions")
    return store
}

/// The number of each partition's file, by the partition's name.
func partitionFiles(_ database: String) throws -> [String: Int64] {
    let rows = try connect(database).query(
        """
        SELECT relname::text, relfilenode::int8 FROM pg_class JOIN pg_inherits ON oid = inhrelid
        WHERE inhparent = 'transactions'::regclass
        """)
    return Dictionary(
        uniqueKeysWithValues: try (0..<rows.rowCount).map { (try rows.text($0, 0), try rows.int8($0, 1)) })
}
