import API
import Detection
import Ledger
import Postgres
import Raft

/// The newest alerts and what links them, in memory.
///
/// Cases are a function of the tables, and this is its cache. So all nodes have the same cases at the same entry, nothing
/// is stored or replicated for them, and payments don't wait for them. A refresh that fails goes on at the next one.
struct CaseIndex: Sendable {
    /// Two or more alerts with one key, each close in time to the next.
    private struct Run: Sendable {
        let numbers: [Int]
        /// Equal for the same alerts, whatever their numbers.
        let signature: Int
        let isPublic: Bool
    }

    private let capacity: Int
    /// In the order of the log. An alert's number is its place plus `dropped`.
    private(set) var alerts: [CaseAlert] = []
    private(set) var grouping = CaseGrouping([], runs: [])
    private var numbers: [TransactionID: Int] = [:]
    private var dropped = 0
    private var runs: [CaseKey: [Run]] = [:]
    /// Keys whose runs are out of date.
    private var stale: Set<CaseKey> = []
    private var isGrouped = true
    private var applied = LogIndex.zero
    /// Changes when a snapshot or a repair replaces rows.
    private var content = ""
    /// Changes when payments are deleted.
    private var deletions = ""

    init(capacity: Int) { self.capacity = capacity }

    /// Older alerts are in no case. Nil: all are in one.
    var coversFrom: Int64? { alerts.count < capacity ? nil : alerts.first?.createdAt }

    func place(of id: TransactionID) -> Int? { numbers[id].map { $0 - dropped } }

    /// What several of these alerts share and are linked by, with their places; the most common first.
    func links(among places: [Int]) -> [(key: CaseKey, places: [Int])] {
        guard places.count > 1 else { return [] }
        let own = Set(places)
        var links: [(key: CaseKey, places: [Int])] = []
        for key in Set(places.flatMap { alerts[$0].payment.keys }) {
            let linked = (runs[key] ?? []).filter { !$0.isPublic }.flatMap(\.numbers).map { $0 - dropped }
            let shared = linked.filter { own.contains($0) }
            if shared.count > 1 { links.append((key, shared)) }
        }
        return links.sorted {
            ($1.places.count, $0.key.kind.rawValue, $0.key.value) < (
                $0.places.count, $1.key.kind.rawValue, $1.key.value
            )
        }
    }

    /// Catches up with the snapshot that the connection sees, which is at `index`.
    mutating func refresh(to index: LogIndex, _ connection: PostgresConnection, _ reader: LinkReader) throws {
        let marks = try connection.search(
            "SELECT pg_relation_filenode('alert_search')::text, s.xmin::text FROM ledger \(SearchableAlert.ready)", [])
        let (newContent, newDeletions) = (try marks.text(0, 0), try marks.text(0, 1))
        if newContent != content { self = CaseIndex(capacity: capacity) }
        if newDeletions != deletions || index < applied {
            let all = try read(after: .zero, connection, reader)
            (alerts, numbers, dropped) = ([], [:], 0)
            // Fewer payments make no origin public.
            runs = runs.mapValues { $0.filter { !$0.isPublic } }
            stale = Set(runs.keys)
            isGrouped = false
            append(all)
        } else if index > applied {
            try readReviews(connection)
            append(try read(after: applied, connection, reader))
        }
        (applied, content, deletions) = (index, newContent, newDeletions)
        guard !isGrouped else { return }
        try findRuns(connection, reader)
        let first = dropped
        let links = runs.values.joined().filter { !$0.isPublic }.map { run in run.numbers.map { $0 - first } }
        grouping = CaseGrouping(alerts, runs: links)
        isGrouped = true
    }

    private mutating func append(_ new: [CaseAlert]) {
        for alert in new {
            numbers[alert.payment.id] = dropped + alerts.count
            alerts.append(alert)
            stale.formUnion(alert.payment.keys)
            isGrouped = false
        }
        let excess = max(0, alerts.count - capacity)
        for place in 0..<excess {
            numbers[alerts[place].payment.id] = nil
            stale.formUnion(alerts[place].payment.keys)
        }
        alerts.removeFirst(excess)
        dropped += excess
    }

    /// The newest alerts behind an entry. Only the payments of unknown ones are decrypted.
    private func read(after index: LogIndex, _ connection: PostgresConnection, _ reader: LinkReader) throws
        -> [CaseAlert]
    {
        let rows = try connection.query(
            """
            SELECT id, state::text, assignee, revision, log_index, position, created_at, score, decision FROM alerts
            WHERE log_index > $1 ORDER BY log_index DESC, position DESC LIMIT $2
            """, [.bits(index.rawValue), .int8(Int64(capacity))])
        var (found, reader) = ([CaseAlert](), reader)
        for end in stride(from: rows.rowCount, to: 0, by: -1_000) {
            let piece = (max(0, end - 1_000)..<end).reversed()
            var (payments, unknown) = ([TransactionID: CasePayment](), [UInt128]())
            for row in piece {
                let (id, entry) = (try rows.id(row, 0), try rows.index(row, 4))
                if let known = place(of: id), alerts[known].position.index == entry {
                    payments[id] = alerts[known].payment
                } else {
                    unknown.append(id.rawValue)
                }
            }
            let bodies = try connection.query(
                """
                SELECT t.id, t.body, (
                    SELECT coalesce(string_agg(reason ->> 'code', ' '), '') FROM jsonb_array_elements(t.reasons) AS reason
                ) FROM unnest($1::uuid[]) AS w (wanted), \(LedgerStore.transaction(withID: "wanted"))
                """,
                [.uuidArray(unknown)])
            for row in 0..<bodies.rowCount {
                var payment = try CasePayment(try bodies.id(row, 0), try bodies.bytea(row, 1), &reader)
                payment.rules = try bodies.text(row, 2).split(separator: " ").map { String($0).hashValue }
                payments[payment.id] = payment
            }
            for row in piece {
                guard let payment = payments[try rows.id(row, 0)] else { continue }
                var alert = CaseAlert(
                    payment: payment,
                    position: EntryPosition(
                        index: try rows.index(row, 4), ordinal: UInt32(bitPattern: try rows.int4(row, 5))),
                    createdAt: try rows.timestamp(row, 6), score: try rows.float4(row, 7),
                    isBlocked: try rows.decision(row, 8) == .block)
                try alert.readStanding(rows, row)
                found.append(alert)
            }
        }
        return found
    }

    private mutating func readReviews(_ connection: PostgresConnection) throws {
        let rows = try connection.query(
            """
            SELECT id, state::text, assignee, revision FROM alerts
            WHERE id = ANY(ARRAY(SELECT transaction_id FROM alert_reviews WHERE log_index > $1))
            """, [.bits(applied.rawValue)])
        for row in 0..<rows.rowCount {
            guard let known = place(of: try rows.id(row, 0)) else { continue }
            isGrouped = false
            try alerts[known].readStanding(rows, row)
        }
    }

    private mutating func findRuns(_ connection: PostgresConnection, _ reader: LinkReader) throws {
        guard !stale.isEmpty else { return }
        let (all, first, kinds) = (alerts, dropped, CaseLink.Kind.allCases)
        var users: [CaseKey: [Int]] = [:]
        // Keys are hashes already, and their last bits rule out nearly all of them.
        var endings = [Bool](repeating: false, count: 1 << 12)
        for key in stale { endings[Int(key.value & 0xFFF)] = true }
        for place in all.indices {
            for kind in kinds {
                guard let key = all[place].payment.key(kind), endings[Int(key.value & 0xFFF)] else { continue }
                if stale.contains(key) { users[key, default: []].append(place) }
            }
        }
        var survey = OriginSurvey(connection, reader)
        for key in stale {
            var chains: [[Int]] = []
            for place in (users[key] ?? []).sorted(by: { (all[$0].payment.time, $0) < (all[$1].payment.time, $1) }) {
                if let last = chains.last?.last, all[place].payment.time - all[last].payment.time <= key.gap {
                    chains[chains.count - 1].append(place)
                } else {
                    chains.append([place])
                }
            }
            var found: [Run] = []
            for chain in chains where chain.count > 1 {
                let own = chain.map { all[$0] }
                let signature = own.map(\.position).hashValue
                var isPublic = runs[key]?.first { $0.signature == signature }?.isPublic
                if isPublic == nil, key.isOrigin { isPublic = try survey.isPublic(key, of: own) }
                found.append(Run(numbers: chain.map { $0 + first }, signature: signature, isPublic: isPublic ?? false))
            }
            runs[key] = found.isEmpty ? nil : found
        }
        stale = []
    }
}

extension CaseAlert {
    /// State, assignee and revision, from the second column on.
    fileprivate mutating func readStanding(_ rows: PostgresResult, _ row: Int) throws(PostgresError) {
        state = try rows.alertState(row, 1)
        assignee = try rows.optional(row, 2, rows.text)
        revision = UInt32(bitPattern: try rows.int4(row, 3))
    }
}
