import Basics
import Glibc
import Ledger
import Postgres

/// A partition of `transactions`: a range of ids. Ids begin with their time, so that is usually a month.
struct Partition {
    let name: String
    let ids: ClosedRange<UInt128>
}

/// The partitions of `transactions`, as one session of the applier knows them. They are made when payments need them.
///
/// Each node has its own: they change what a deletion costs, never what a table holds.
struct Partitions {
    /// The years 2000 to 2099. Ids of earlier times share a partition, and so do those of later times.
    static let usualIDs = firstID(at: 946_684_800)...firstID(at: 4_102_444_800) - 1
    /// So many ids of later times show that clients draw all their bits at random. Months are of no use then, and there
    /// would be 1,200 of them.
    private static let farIDsOfRandomClients = 1_000
    /// A search by time locks every partition and its indexes. At most as many again fill the gaps.
    private static let monthLimit = 150
    /// Beyond that limit too, the present month and so many after it get partitions of their own.
    private static let monthsAhead: Int32 = 24
    private static let knownDaysLimit = 10_000

    /// In the order of their ids. Nil: the table is not partitioned.
    private(set) var all: [Partition]?
    /// Rows of `payment_days` have at least these ids.
    private var knownDays: [Int64: ClosedRange<UInt128>] = [:]

    init(_ connection: PostgresConnection) throws(PostgresError) {
        guard try connection.isPartitioned() else { return }
        let rows = try connection.query(
            #"""
            SELECT oid::regclass::text, substring(bound, 'FROM \(''(.{36})')::uuid, substring(bound, 'TO \(''(.{36})')::uuid
            FROM pg_inherits JOIN pg_class ON oid = inhrelid, pg_get_expr(relpartbound, oid) bound
            WHERE inhparent = 'transactions'::regclass ORDER BY 2
            """#)
        all = try rows.mapRows { (row) throws(PostgresError) -> Partition in
            let last = try rows.optional(row, 2, rows.uuid).map { $0 - 1 } ?? .max
            return Partition(name: try rows.text(row, 0), ids: try rows.uuid(row, 1)...last)
        }
    }

    /// Makes the partitions that these payments lack. Waits for no reader.
    mutating func add(for extent: PaymentExtent, _ connection: PostgresConnection) throws(PostgresError) {
        guard all != nil, extent.exampleIDs.contains(where: { partition(of: $0) == nil }) else { return }
        // An administrator may have made one.
        all = try Partitions(connection).all
        for id in extent.exampleIDs {
            guard let all, partition(of: id) == nil else { continue }
            let farIDs = try extent.farIDs + connection.farIDs(upTo: Self.farIDsOfRandomClients)
            let wanted = Self.range(for: id, beside: all.count, areRandom: farIDs >= Self.farIDsOfRandomClients)
            let next = all.firstIndex { $0.ids.lowerBound > id } ?? all.endIndex
            let first = next > 0 ? all[next - 1].ids.upperBound + 1 : 0
            let last = next < all.count ? all[next].ids.lowerBound - 1 : .max
            let partition = Partition(wanted.clamped(to: first...last))
            try connection.create(partition)
            self.all?.insert(partition, at: next)
        }
    }

    /// What a new partition should cover, as far as no other does.
    private static func range(for id: UInt128, beside count: Int, areRandom: Bool) -> ClosedRange<UInt128> {
        guard usualIDs ~= id, areRandom || count >= monthLimit else { return month(of: id) }
        if areRandom { return usualIDs }
        let now = presentID
        let (first, last) = (month(of: now).lowerBound, month(of: now, plus: monthsAhead).upperBound)
        if id < first { return usualIDs.lowerBound...first - 1 }
        return id > last ? last + 1...usualIDs.upperBound : month(of: id)
    }

    /// The partition of the present month, with the ids that it should have, if it reaches beyond that month.
    func overlong(_ connection: PostgresConnection) throws(PostgresError) -> Partition? {
        let now = Self.presentID
        let end = Self.month(of: now).upperBound
        guard let present = partition(of: now), present.ids.upperBound > end,
            try connection.farIDs(upTo: Self.farIDsOfRandomClients) < Self.farIDsOfRandomClients
        else { return nil }
        return Partition(name: present.name, ids: present.ids.lowerBound...end)
    }

    /// Notes in `payment_days` which partitions have payments of these days. The partitions must exist.
    mutating func noteDays(of extent: PaymentExtent, _ connection: PostgresConnection) throws(PostgresError) {
        let new = extent.days.compactMap { day, ids -> (day: Int64, ids: ClosedRange<UInt128>)? in
            if let known = knownDays[day], known.contains(ids) { return nil }
            let (first, last) = (partition(of: ids.lowerBound), partition(of: ids.upperBound))
            return (day, (first?.ids.lowerBound ?? 0)...(last?.ids.upperBound ?? .max))
        }
        guard !new.isEmpty else { return }
        try connection.query(
            """
            INSERT INTO payment_days AS d SELECT * FROM unnest($1::timestamptz[], $2::uuid[], $3::uuid[])
            ON CONFLICT (day) DO UPDATE SET
                first_id = least(d.first_id, excluded.first_id), last_id = greatest(d.last_id, excluded.last_id)
            """,
            [
                .timestampArray(new.map(\.day)), .uuidArray(new.map(\.ids.lowerBound)),
                .uuidArray(new.map(\.ids.upperBound)),
            ]
        )
        if knownDays.count > Self.knownDaysLimit { knownDays = [:] }
        for (day, ids) in new { knownDays[day] = ids.including(knownDays[day]) }
    }

    private func partition(of id: UInt128) -> Partition? { all?.last { $0.ids ~= id } }

    private static func firstID(at seconds: Int) -> UInt128 { UInt128(seconds * 1_000) << 80 }

    private static var presentID: UInt128 { firstID(at: Int(wallClockMicroseconds() / 1_000_000)) }

    private static func month(of id: UInt128, plus months: Int32 = 0) -> ClosedRange<UInt128> {
        if id < usualIDs.lowerBound { return 0...usualIDs.lowerBound - 1 }
        if id > usualIDs.upperBound { return usualIDs.upperBound + 1...UInt128.max }
        let date = tm(of: id)
        func start(_ month: Int32) -> UInt128 {
            var first = tm()
            (first.tm_year, first.tm_mon, first.tm_mday) = (date.tm_year, month + months, 1)
            return firstID(at: timegm(&first))
        }
        return start(date.tm_mon)...start(date.tm_mon + 1) - 1
    }
}

extension Partition {
    /// The statement that makes its table a partition.
    var attachment: String {
        func literal(_ id: UInt128) -> String { "'\(uuidDigits(id))'" }
        let end = ids.upperBound == .max ? "MAXVALUE" : literal(ids.upperBound + 1)
        return
            "ALTER TABLE transactions ATTACH PARTITION \(name) FOR VALUES FROM (\(literal(ids.lowerBound))) TO (\(end))"
    }

    /// Named by its first month, such as `transactions_2026_03`.
    fileprivate init(_ ids: ClosedRange<UInt128>) {
        let date = tm(of: ids.lowerBound)
        self.init(
            name: "transactions_\(date.tm_year + 1_900)_\(date.tm_mon < 9 ? "0" : "")\(date.tm_mon + 1)", ids: ids)
    }
}

extension tm {
    /// The time of an id, in UTC.
    fileprivate init(of id: UInt128) {
        self.init()
        var seconds = Int(TransactionID(rawValue: id).milliseconds / 1_000)
        gmtime_r(&seconds, &self)
    }
}

extension PostgresConnection {
    func isPartitioned() throws(PostgresError) -> Bool {
        try query("SELECT relkind = 'p' FROM pg_class WHERE oid = 'transactions'::regclass").bool(0, 0)
    }

    /// In two steps, because `CREATE TABLE … PARTITION OF` would wait for a backup's lock.
    ///
    /// No plan depends on the values of `reasons` and `body`, and sorting them would be most of the work of each `ANALYZE`.
    func create(_ partition: Partition) throws(PostgresError) {
        try execute(
            """
            CREATE TABLE \(partition.name) (LIKE transactions INCLUDING DEFAULTS INCLUDING STORAGE);
            ALTER TABLE \(partition.name) ALTER reasons SET STATISTICS 0, ALTER body SET STATISTICS 0;
            \(partition.attachment)
            """)
    }

    fileprivate func farIDs(upTo limit: Int) throws(PostgresError) -> Int {
        let found = try query(
            "SELECT count(*) FROM (SELECT FROM transactions WHERE id > $1 LIMIT $2) t",
            [.uuid(Partitions.usualIDs.upperBound), .int8(Int64(limit))])
        return Int(try found.int8(0, 0))
    }
}
