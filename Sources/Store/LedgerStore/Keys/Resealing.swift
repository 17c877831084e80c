import Basics
public import Ledger
import Postgres
public import Raft
public import Security

extension ResealStep.Table {
    var name: String {
        switch self {
        case .payments, .reasons: "transactions"
        case .reviews: "alert_reviews"
        case .deadLetters: "dead_letters"
        case .changes: "detection_changes"
        case .amendments: "amendments"
        }
    }

    fileprivate var sealedColumn: String {
        switch self {
        case .payments, .amendments: "body"
        case .reasons: "sealed_reasons"
        case .reviews: "note"
        case .deadLetters: "content"
        case .changes: "change"
        }
    }

    /// The columns of `ResealStep.Position.row`.
    var key: String {
        switch self {
        case .payments, .reasons: "id"
        case .reviews, .deadLetters, .amendments: "log_index, position"
        case .changes: "log_index"
        }
    }

    /// The columns that the associated data are made of.
    fileprivate var origin: String {
        switch self {
        case .payments, .reasons: "id"
        case .reviews: "number"
        case .amendments: "transaction_id"
        case .deadLetters: "topic, partition, stream_offset, transaction_id"
        case .changes: "log_index"
        }
    }

    /// The id of a row's sealing key, as text. A change has many sealed values, or none.
    fileprivate var keyID: String { "encode(substring(\(sealedColumn) FROM 2 FOR 4), 'hex')" }

    fileprivate func condition(sealedWith keys: [KeyID], _ query: inout FilteredQuery) -> String {
        self == .changes ? Self.hasEntries : "\(keyID) = ANY(\(query.place(.textArray(keys.map(\.description)))))"
    }

    /// One change may have 100,000 entries, and a dead letter 64 KiB.
    func rowsOfStep(atMost rows: Int) -> Int { self == .changes ? 1 : self == .deadLetters ? min(rows, 100) : rows }

    /// Selects the changes that put entries into a list, by their tags.
    static let hasEntries = "get_byte(substring(change FROM 1 FOR 1), 0) IN (2, 3, 13, 14)"

    func compare(_ comparison: String, _ row: UInt128, _ query: inout FilteredQuery) {
        let index = PostgresParameter.int8(Int64(clamping: self == .changes ? row : row >> 32))
        switch self {
        case .payments, .reasons: query.add("id \(comparison)", .uuid(row))
        case .changes: query.add("log_index \(comparison)", index)
        case .reviews, .deadLetters, .amendments:
            query.add("(\(key)) \(comparison)", index, .int4(Int32(clamping: UInt32(truncatingIfNeeded: row))))
        }
    }

    /// - Parameter result: has the columns of `key`.
    func row(_ result: PostgresResult, _ row: Int) throws(PostgresError) -> UInt128 {
        switch self {
        case .payments, .reasons: try result.uuid(row, 0)
        case .changes: UInt128(try result.bits(row, 0))
        case .reviews, .deadLetters, .amendments: try UInt128(result.bits(row, 0)) << 32 | UInt128(result.int4(row, 1))
        }
    }
}

extension LedgerStore {
    /// The step from `first` on that reseals up to `rows` rows. It passes ten times as many that have the new key.
    public func resealStep(
        of rotation: KeyRotation, from first: ResealStep.Position, rows: Int, atLeast: LogIndex,
        deadline: ContinuousClock.Instant
    ) async throws -> ResealStep {
        let table = first.table
        let wanted = table.rowsOfStep(atMost: rows)
        return try await read(atLeast: atLeast, deadline: deadline) { connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            var query = FilteredQuery()
            table.compare(">=", first.row, &query)
            let onward = "FROM \(table.name) \(query.condition) ORDER BY \(table.key)"
            let bounds = query.parameters
            let isDue = table.condition(sealedWith: rotation.earlierKeys, &query)
            let due = try connection.query(
                """
                SELECT \(table.key) FROM (SELECT \(table.key), \(table.sealedColumn) \(onward) LIMIT \(10 * wanted)) w
                WHERE \(isDue) ORDER BY \(table.key) LIMIT \(wanted)
                """, query.parameters)
            var last = UInt128.max
            if due.rowCount == wanted {
                last = try table.row(due, wanted - 1)
            } else {
                let end = try connection.query(
                    "SELECT \(table.key) \(onward) OFFSET \(10 * wanted - 1) LIMIT 1", bounds)
                if end.rowCount > 0 { last = try table.row(end, 0) }
            }
            let step = ResealStep(
                key: rotation.key, earlierKeys: rotation.earlierKeys, first: first, last: last,
                rows: UInt32(due.rowCount))
            return (step, applied)
        }
    }

    /// The keys of all sealed values in the tables. Reads all payments, over a connection of its own.
    public func sealingKeys() async throws -> Set<KeyID> {
        let interrupter = PostgresInterrupter()
        defer { interrupter.interrupt() }
        let configuration = PostgresConfiguration(
            connectionString: connectionString, applicationName: "redoubt keys", responseTimeoutMilliseconds: 60_000,
            waitsWhileServerWorks: true, sessionSettings: ["max_parallel_workers_per_gather": "0"])
        return try await onOwnThread("pg-keys") {
            let connection = try PostgresConnection(configuration, interrupter: interrupter)
            var keys: Set<KeyID> = []
            for table in ResealStep.Table.allCases where table != .changes {
                let found = try connection.query(
                    "SELECT DISTINCT \(table.keyID) FROM \(table.name) WHERE \(table.sealedColumn) IS NOT NULL")
                for row in 0..<found.rowCount { keys.formUnion([KeyID(try found.text(row, 0))].compactMap(\.self)) }
            }
            try connection.forEachListChange { _, change in
                _ = change.replacingTexts { sealed, _ in
                    if let key = KeyID(ofSealed: sealed) { keys.insert(key) }
                    return sealed
                }
            }
            return keys
        }
    }
}

extension PostgresConnection {
    /// In the applier's transaction.
    func reseal(_ step: ResealStep, _ sealer: Sealer) throws(PostgresError) {
        let resealer: Resealer
        do {
            resealer = try Resealer(sealer, to: step.key, from: step.earlierKeys)
        } catch {
            throw PostgresError(.unexpectedResult, "\(error)")
        }
        let table = step.first.table
        var range = FilteredQuery()
        table.compare(">=", step.first.row, &range)
        table.compare("<=", step.last, &range)
        let isDue = table.condition(sealedWith: step.earlierKeys, &range)
        // Rows of different partitions can have the same ctid.
        let (column, type) = table.name == "transactions" ? ("id", "uuid") : ("ctid", "tid")
        let rows = try query(
            """
            SELECT \(column)::text, \(table.sealedColumn), \(table.origin) FROM \(table.name)
            \(range.condition) AND \(isDue)
            """, range.parameters)
        var (places, values): ([String], [[UInt8]]) = ([], [])
        for row in 0..<rows.rowCount {
            let sealed = try rows.bytea(row, 1)
            places.append(try rows.text(row, 0))
            switch table {
            case .payments, .amendments: values.append(resealer.body(sealed, of: try rows.id(row, 2)))
            case .reasons: values.append(resealer.reasons(sealed, of: try rows.id(row, 2)))
            case .reviews: values.append(resealer.reviewNote(sealed, of: try rows.uuid(row, 2)))
            case .changes: values.append(try RegistryChange(stored: sealed).resealed(by: resealer).encoded)
            case .deadLetters:
                values.append(
                    resealer.letter(
                        sealed, id: try rows.optional(row, 5, rows.id), at: try rows.int8(row, 4),
                        of: StreamPartition(topic: try rows.text(row, 2), number: try rows.int4(row, 3))))
            }
        }
        try update(table.sealedColumn, of: table.name, by: (column, type), at: places, to: values)
    }

    /// Gives each change that has put entries into a list, with the index of its entry.
    func forEachListChange(_ body: (LogIndex, RegistryChange) throws(PostgresError) -> Void) throws(PostgresError) {
        var after = LogIndex.zero
        while true {
            let rows = try query(
                """
                SELECT log_index, change FROM detection_changes WHERE log_index > $1 AND \(ResealStep.Table.hasEntries)
                ORDER BY log_index LIMIT 16
                """, [.bits(after.rawValue)])
            guard rows.rowCount > 0 else { return }
            for row in 0..<rows.rowCount {
                after = try rows.index(row, 0)
                try body(after, try RegistryChange(stored: try rows.bytea(row, 1)))
            }
        }
    }
}

/// In the table of changes.
extension RegistryChange {
    init(stored bytes: [UInt8]) throws(PostgresError) {
        do {
            self = try bytes.withUnsafeBytes { bytes in
                var reader = ByteReader(bytes)
                return try RegistryChange(from: &reader)
            }
        } catch {
            throw PostgresError(.unexpectedResult, "a change of rules, lists or models can't be read: \(error)")
        }
    }
}
