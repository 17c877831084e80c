import Ledger
import Postgres
import Security

extension PostgresConnection {
    /// Changes the bodies of some payments and of their amendments, in the applier's transaction. A body that can't be opened
    /// stays as it is, on every node alike.
    ///
    /// - Parameter isMeant: the condition on the column with a payment's id.
    func rewriteBodies(
        where isMeant: (String) -> String, _ parameters: [PostgresParameter], _ sealer: Sealer,
        _ change: (inout Transaction) -> Void
    ) throws(PostgresError) {
        // Rows of different partitions can have the same ctid.
        let tables = [
            (name: "transactions", id: "id", place: "id", type: "uuid"),
            (name: "amendments", id: "transaction_id", place: "ctid", type: "tid"),
        ]
        for table in tables {
            let rows = try query(
                "SELECT \(table.place)::text, \(table.id), body FROM \(table.name) WHERE \(isMeant(table.id))",
                parameters)
            var places: [String] = []
            var bodies: [[UInt8]] = []
            for row in 0..<rows.rowCount {
                let id = try rows.id(row, 1)
                let sealed = try rows.bytea(row, 2)
                try sealer.checkHasKey(of: sealed)
                guard let body = try? TransactionBody.rewritten(sealed, of: id, sealer, change) else { continue }
                places.append(try rows.text(row, 0))
                bodies.append(body)
            }
            try update("body", of: table.name, by: (table.place, table.type), at: places, to: bodies)
        }
    }

    /// Sets a column of bytes in the rows that have these values in the column `place`.
    func update(
        _ column: String, of table: String, by place: (column: String, type: String), at places: [String],
        to values: [[UInt8]]
    ) throws(PostgresError) {
        guard !places.isEmpty else { return }
        try query(
            """
            UPDATE \(table) t SET \(column) = r.value
            FROM unnest($1::text[], $2::bytea[]) AS r (place, value) WHERE t.\(place.column) = r.place::\(place.type)
            """, [.textArray(places), .byteaArray(values)])
    }
}

extension Sealer {
    /// Unlike damage, a missing key is this node's own fault. If the node went on, its rows would differ from the others'.
    func checkHasKey(of sealed: [UInt8]) throws(PostgresError) {
        guard let key = KeyID(ofSealed: sealed), key != keyID, !ring.keyIDs.contains(key) else { return }
        throw PostgresError(.unexpectedResult, "\(SecurityError.missingKey(key))")
    }
}
