import Detection
import Ledger
import Postgres
import Raft
import Security

/// Finds a page of alerts by their amounts, which PostgreSQL can't read: see `AmountMask`.
///
/// PostgreSQL applies all other conditions. For a least amount the node reads those alerts in their order until the page is
/// full. For the order of expected losses it reads them all, and keeps the highest.
struct AlertsByAmount {
    struct Found {
        let id: TransactionID
        let position: EntryPosition
        /// Score × amount, in euro cents.
        let loss: Int64
    }

    /// The first fetch is small, because most pages are full after it.
    private static let rowsOfFirstFetch = 500
    private static let rowsPerFetch = 20_000
    private static let highestLoss = 9e18

    let filter: AlertFilter
    let cursor: AlertCursor?
    let blindIndex: BlindIndex

    /// In a transaction that sees one moment.
    ///
    /// - Parameter query: has the cursor's condition, unless the order is that of losses.
    func first(_ limit: Int, passing query: FilteredQuery, _ connection: PostgresConnection) throws -> [Found] {
        let isByLoss = filter.order == .expectedLoss
        try connection.query(
            """
            DECLARE by_amount NO SCROLL CURSOR FOR SELECT id, log_index, position, score, currency, amount, euros
            FROM alert_search \(query.condition) \(isByLoss ? "" : "ORDER BY \(filter.order.columns())")
            """, query.parameters)
        var found: [Found] = []
        var count = isByLoss ? Self.rowsPerFetch : Self.rowsOfFirstFetch
        while true {
            let rows = try connection.query("FETCH \(count) FROM by_amount")
            for row in 0..<rows.rowCount {
                guard let alert = try passing(rows, row) else { continue }
                if isByLoss, found.count >= limit, !Self.precedes(alert, found[limit - 1]) { continue }
                found.append(alert)
                // From now on the last alert of the page is known, and most others need no sorting.
                if isByLoss, found.count == limit { found.sort(by: Self.precedes) }
            }
            if isByLoss { found.sort(by: Self.precedes) }
            found.removeLast(max(0, found.count - limit))
            if rows.rowCount < count || !isByLoss && found.count == limit { return found }
            count = Self.rowsPerFetch
        }
    }

    private func passing(_ rows: PostgresResult, _ row: Int) throws(PostgresError) -> Found? {
        let id = try rows.id(row, 0)
        let index = try rows.index(row, 1)
        var minorUnits = try rows.int8(row, 5)
        var euros = try rows.float8(row, 6)
        if euros.isNaN {
            minorUnits = AmountMask(alert: id, at: index, blindIndex).applied(to: minorUnits)
            let currency = Currency(try rows.text(row, 4))
            euros = currency.map { PaymentEvent.roughEuros(minorUnits, exponent: $0.exponent, in: $0.tag) } ?? 0
        }
        let centsPerEuro = 100.0
        if let least = filter.minimumAmount?.minorUnits {
            guard filter.currency == nil ? euros >= Double(least) / centsPerEuro : minorUnits >= least else {
                return nil
            }
        }
        let loss = Int64(min(Double(try rows.float4(row, 3)) * euros * centsPerEuro, Self.highestLoss).rounded())
        let position = EntryPosition(index: index, ordinal: UInt32(bitPattern: try rows.int4(row, 2)))
        let alert = Found(id: id, position: position, loss: loss)
        guard filter.order == .expectedLoss, let cursor, let lastLoss = cursor.loss else { return alert }
        return Self.precedes(Found(id: id, position: cursor.position, loss: lastLoss), alert) ? alert : nil
    }

    private static func precedes(_ one: Found, _ other: Found) -> Bool {
        one.loss == other.loss ? one.position < other.position : one.loss > other.loss
    }
}
