import Detection
import Ledger
import Postgres
import Raft

/// Puts payments into the blocks of `payment_links`.
struct LinkWriter {
    private static let columns = "log_index, position, first_at, last_at, filter, entries"

    private let hasDetails: Bool
    private var blocks: [LinkBlock] = []

    init(schema: Int) { hasDetails = schema >= LedgerSchema.encryptedValuesVersion }

    /// Goes on with the newest block if it has room and the schema's form: that block is taken out of the table.
    static func continuing(schema: Int, _ connection: PostgresConnection) throws(PostgresError) -> LinkWriter {
        var writer = LinkWriter(schema: schema)
        let newest = try connection.query(
            """
            DELETE FROM payment_links WHERE (log_index, position) = (
                SELECT log_index, position FROM payment_links ORDER BY log_index DESC, position DESC LIMIT 1
            ) AND octet_length(entries) < $1 AND octet_length(filter) = $2 RETURNING \(columns)
            """,
            [
                .int4(Int32(LinkBlock.capacity * LinkBlock.entryBytes)),
                .int4(Int32(LinkBlock.filterBytes(withDetails: writer.hasDetails))),
            ])
        if newest.rowCount > 0 { writer.blocks.append(try LinkBlock(newest, 0)) }
        return writer
    }

    /// - Parameters:
    ///   - index: the entry that carried the payment.
    ///   - position: the payment's place in that entry.
    mutating func add(
        _ id: TransactionID, at index: LogIndex, _ position: Int32, _ payment: LinkedPayment, _ decision: Decision
    ) {
        if blocks.last?.isFull ?? true {
            blocks.append(LinkBlock(index: index, position: position, hasDetails: hasDetails))
        }
        blocks[blocks.count - 1].add(id, payment, decision)
    }

    /// Writes the selected blocks again from their payments, without those that were deleted. A filter can't forget a key.
    /// Returns the number of blocks.
    @discardableResult
    static func rewrite(
        _ selection: FilteredQuery, limit: Int = .max, _ reader: inout LinkReader, _ connection: PostgresConnection
    ) throws(PostgresError) -> Int {
        let schema = try LedgerSchema.foundVersion(connection)
        var selection = selection
        let end = selection.limit(limit)
        let old = try connection.query(
            "SELECT log_index, position FROM payment_links \(selection.condition) \(end)", selection.parameters)
        for row in 0..<old.rowCount {
            let index = try old.index(row, 0)
            let position = try old.int4(row, 1)
            let entries = try connection.query(
                "DELETE FROM payment_links WHERE (log_index, position) = ($1, $2) RETURNING entries",
                [.bits(index.rawValue), .int4(position)])
            // The applier may have taken the newest block meanwhile, to add later payments to it.
            guard entries.rowCount > 0 else { continue }
            let ids = LinkSearch(.zero, nil).candidates(in: try entries.bytea(0, 0)).map { $0.id }
            let left = try connection.query(
                "SELECT id, decision, \(LaterFacts.body()) FROM transactions t WHERE id = ANY($1)", [.uuidArray(ids)])
            var writer = LinkWriter(schema: schema)
            for payment in 0..<left.rowCount {
                let id = try left.id(payment, 0)
                let linked = try reader.payment(id, try left.bytea(payment, 2))
                writer.add(id, at: index, position, linked, try left.decision(payment, 1))
            }
            if left.rowCount > 0 { try writer.write(connection) }
        }
        return old.rowCount
    }

    func write(_ connection: PostgresConnection) throws(PostgresError) {
        var rest = blocks[...]
        try connection.copyIn("COPY payment_links (\(Self.columns)) FROM STDIN (FORMAT binary)") { encoder in
            guard let block = rest.popFirst() else { return false }
            encoder.beginRow(fields: 6)
            encoder.append(bits: block.index.rawValue)
            encoder.append(block.position)
            encoder.appendTimestamp(block.first)
            encoder.appendTimestamp(block.last)
            encoder.append(block.filter)
            encoder.append(block.entries)
            return true
        }
    }
}
