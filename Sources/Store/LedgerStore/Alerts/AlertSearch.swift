import Detection
import Ledger
import Postgres
import Raft
import Security

/// A row of `alert_search`: an alert with everything that a list selects it by.
///
/// So a list reads one table, however its conditions combine. The applier alone changes rows; the background step adds
/// those of old alerts. From version 0.6 on, `amount` is masked (see `AmountMask`), and `euros` is NaN to say so.
struct SearchableAlert {
    let id: TransactionID
    let index: LogIndex
    /// Among the alerts of the entry.
    private let position: Int32
    private let createdAtMicroseconds: Int64
    private let userKey: UInt64
    private let decision: Decision
    private let score: Float
    private let state: AlertState
    private let assignee: String?
    private let keys: LinkKeys
    private let event: PaymentEvent
    private let rules: [String]

    init(
        _ record: LedgerRecord, in entry: ApplyBatch.Entry, _ position: Int32, _ keys: LinkKeys, _ event: PaymentEvent
    ) {
        id = record.id
        index = entry.index
        self.position = position
        createdAtMicroseconds = entry.time
        userKey = record.userKey
        decision = record.ruling.alertDecision
        score = record.score
        state = .open
        assignee = nil
        self.keys = keys
        self.event = event
        rules = StoredReasons.codes(in: record.reasons)
    }

    /// Of the alert `a` and its transaction `t`.
    static let sourceColumns = """
        a.id, a.log_index, a.position, a.created_at, a.user_key, a.decision, a.score, a.state::text, a.assignee,
        t.reasons, t.body
        """

    init(_ result: PostgresResult, _ row: Int, _ reader: inout LinkReader) throws(PostgresError) {
        id = try result.id(row, 0)
        index = try result.index(row, 1)
        position = try result.int4(row, 2)
        createdAtMicroseconds = try result.timestamp(row, 3)
        userKey = try result.bits(row, 4)
        decision = try result.decision(row, 5)
        score = try result.float4(row, 6)
        state = try result.alertState(row, 7)
        assignee = try result.optional(row, 8, result.text)
        rules = StoredReasons.codes(in: try result.jsonb(row, 9))
        let payment = try reader.payment(id, try result.bytea(row, 10))
        keys = payment.keys
        event = payment.event
    }

    fileprivate static let columns = """
        id, log_index, position, created_at, user_key, decision, score, state, assignee, merchant_key, \
        merchant_id_key, currency, amount, euros, rules, rules_key
        """

    /// - Parameter blindIndex: masks the amount. Nil until the upgrade is finished.
    fileprivate func encode(into encoder: inout BinaryCopyEncoder, maskedBy blindIndex: BlindIndex?) {
        encoder.beginRow(fields: 16)
        encoder.appendUUID(id.rawValue)
        encoder.append(bits: index.rawValue)
        encoder.append(position)
        encoder.appendTimestamp(createdAtMicroseconds)
        encoder.append(bits: userKey)
        encoder.append(decision)
        encoder.append(score)
        encoder.append(state.name)
        encoder.append(assignee)
        encoder.append(bits: keys[2])
        if keys[1] == 0 { encoder.appendNull() } else { encoder.append(bits: keys[1]) }
        encoder.append(event.currency.description)
        let mask = blindIndex.map { AmountMask(alert: id, at: index, $0) }
        encoder.append(mask?.applied(to: event.amountMinor) ?? event.amountMinor)
        encoder.append(mask == nil ? event.amountEuros : .nan)
        encoder.append(rules)
        encoder.append(bits: RuleNames.fingerprint(rules.joined(separator: " ").utf8))
    }

    /// Joins with no row before the table is complete.
    static let ready = "JOIN background_steps s ON s.name = 'alert_search' AND s.is_finished"

    /// Takes over what reviews have changed in alerts `a`.
    static func update(from alerts: String) -> String {
        """
        UPDATE alert_search s SET state = a.state, assignee = a.assignee FROM \(alerts) a
        WHERE (s.created_at, s.log_index, s.position) = (a.created_at, a.log_index, a.position)
        """
    }
}

extension PostgresConnection {
    func insert(_ alerts: [SearchableAlert], schema: Int, _ blindIndex: BlindIndex) throws(PostgresError) {
        guard !alerts.isEmpty else { return }
        let isMasked = schema >= LedgerSchema.encryptedValuesVersion
        var rest = alerts[...]
        try copyIn("COPY alert_search (\(SearchableAlert.columns)) FROM STDIN (FORMAT binary)") { encoder in
            guard let alert = rest.popFirst() else { return false }
            alert.encode(into: &encoder, maskedBy: isMasked ? blindIndex : nil)
            return true
        }
    }

    /// Opens `alert_search` to queries if the background step has copied all old alerts. Some may have been reviewed
    /// between its look at them and its commit. Only the applier can know that no review is under way.
    ///
    /// Returns true if the step is finished by this.
    func finishAlertSearch() throws(PostgresError) -> Bool {
        try query(
            """
            WITH step AS (
                UPDATE background_steps SET is_finished = true
                WHERE name = 'alert_search' AND done = total AND NOT is_finished RETURNING through
            ), reviewed AS (
                SELECT * FROM alerts WHERE id IN (
                    SELECT transaction_id FROM alert_reviews, step WHERE log_index > through)
            ), updated AS (\(SearchableAlert.update(from: "reviewed")))
            SELECT through FROM step
            """
        ).rowCount > 0
    }

    /// Runs a query that has `SearchableAlert.ready` and gives a row at least. Throws why there is none.
    func search(_ statement: String, _ parameters: [PostgresParameter]) throws -> PostgresResult {
        guard try query("SELECT to_regclass('alert_search') IS NOT NULL").bool(0, 0) else {
            throw LedgerStoreError.alertSearchMissing
        }
        let result = try query(statement, parameters)
        if result.rowCount > 0 { return result }
        let step = try query("SELECT done, total FROM background_steps WHERE name = 'alert_search'")
        let (done, total) = step.rowCount == 0 ? (0, 0) : (Int(try step.int8(0, 0)), Int(try step.int8(0, 1)))
        throw LedgerStoreError.alertSearchIncomplete(
            BackgroundProgress(step: BackgroundStep.alertSearch.name, done: done, total: total))
    }
}
