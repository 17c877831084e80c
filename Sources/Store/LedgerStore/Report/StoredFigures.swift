import Detection
import Postgres
import Security

/// Reads and writes the sums of money in `daily_figures`.
///
/// A day may have only one payment with some cause, and its sum is then that payment's amount. So a sum is masked, and
/// PostgreSQL can't add to it. A row without a `nonce` is from before version 0.6, and is not masked.
struct StoredFigures {
    let connection: PostgresConnection
    let blindIndex: BlindIndex

    private static let keyColumns = "day, kind, currency, cause, measures"
    private static let keyArrays = "$1::timestamptz[], $2::text[], $3::text[], $4::text[], $5::int4[]"

    /// For `minorUnits`.
    static let amountColumns = "amount::text, nonce"

    func minorUnits(_ rows: PostgresResult, _ row: Int, _ column: Int) throws(PostgresError) -> Int128 {
        guard let stored = Int128(try rows.text(row, column)) else {
            throw PostgresError(.unexpectedResult, "a sum of amounts is no whole number")
        }
        let nonce = try rows.optional(row, column + 1, rows.int8)
        return nonce.map { AmountMask(nonce: $0, blindIndex).applied(to: stored) } ?? stored
    }

    /// Only the `BackgroundWorker` writes these rows, so none changes between the reading and the writing.
    func add(_ sums: FigureSums) throws(PostgresError) {
        let rows = Array(sums.rows.filter { $0.value != (0, 0) })
        guard !rows.isEmpty else { return }
        let keys: [PostgresParameter] = [
            .timestampArray(rows.map(\.key.day)), .textArray(rows.map(\.key.kind.name)),
            .textArray(rows.map(\.key.currency.description)), .textArray(rows.map(\.key.cause)),
            .int4Array(rows.map(\.key.measures.rawValue)),
        ]
        let before = try connection.query(
            """
            SELECT number, \(Self.amountColumns)
            FROM unnest(\(Self.keyArrays)) WITH ORDINALITY AS wanted (\(Self.keyColumns), number)
            JOIN daily_figures USING (\(Self.keyColumns))
            """, keys)
        var amounts = rows.map(\.value.minorUnits)
        for row in 0..<before.rowCount { amounts[Int(try before.int8(row, 0)) - 1] += try minorUnits(before, row, 1) }
        let isMasked = try LedgerSchema.foundVersion(connection) >= LedgerSchema.encryptedValuesVersion
        // `unnest` gives null for the nonces if their array is empty.
        let stored = isMasked ? masked(amounts) : [.textArray(amounts.map(\.description)), .int8Array([])]
        try connection.query(
            """
            INSERT INTO daily_figures AS f (\(Self.keyColumns), payments, amount, nonce)
            SELECT * FROM unnest(\(Self.keyArrays), $6::int8[], $7::text[]::numeric[], $8::int8[])
            ON CONFLICT ON CONSTRAINT daily_figures_pkey
            DO UPDATE SET payments = f.payments + excluded.payments, amount = excluded.amount, nonce = excluded.nonce
            """, keys + [.int8Array(rows.map(\.value.payments))] + stored)
    }

    /// Masks the next sums from before version 0.6. True if there are no more.
    func maskNext(_ limit: Int) throws(PostgresError) -> Bool {
        let rows = try connection.query(
            "SELECT ctid::text, \(Self.amountColumns) FROM daily_figures WHERE nonce IS NULL LIMIT $1",
            [.int8(Int64(limit))])
        let places = try rows.mapRows { row throws(PostgresError) in try rows.text(row, 0) }
        let amounts = try rows.mapRows { row throws(PostgresError) in try minorUnits(rows, row, 1) }
        try connection.query(
            """
            UPDATE daily_figures f SET amount = r.amount, nonce = r.nonce
            FROM unnest($1::text[]::tid[], $2::text[]::numeric[], $3::int8[]) AS r (place, amount, nonce)
            WHERE f.ctid = r.place
            """, [.textArray(places)] + masked(amounts))
        return rows.rowCount < limit
    }

    /// The arrays of the masked amounts and of their nonces.
    private func masked(_ amounts: [Int128]) -> [PostgresParameter] {
        let nonces = amounts.map { _ in Int64.random(in: .min ... .max) }
        let masked = zip(amounts, nonces).map { AmountMask(nonce: $1, blindIndex).applied(to: $0).description }
        return [.textArray(masked), .int8Array(nonces)]
    }
}
