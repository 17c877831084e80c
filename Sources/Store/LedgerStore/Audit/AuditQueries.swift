import Basics
public import Ledger
import Postgres
public import Raft

/// Selects records of the audit log. All that is given must hold.
public struct AuditFilter: Sendable, Equatable {
    /// From this time on, and before the other.
    public var fromMicroseconds, toMicroseconds: Int64?
    public var subject: String?
    public var kind: AuditRecord.Kind?
    /// Keyed hashes.
    public var customer, device, address: UInt64?
    public var isNewestFirst = true

    public init() {}

    fileprivate func accepts(_ record: AuditRecord) -> Bool {
        guard record.timeMicroseconds >= fromMicroseconds ?? .min, record.timeMicroseconds < toMicroseconds ?? .max,
            subject == nil || subject == record.subject, kind == nil || kind == record.kind
        else { return false }
        return [(customer, record.customers), (device, record.devices), (address, record.addresses)]
            .allSatisfy { wanted, keys in wanted.map { keys.contains($0) } ?? true }
    }

    /// Bytes that a block contains if it has such a record.
    fileprivate var patterns: [[UInt8]] {
        let keys = [customer, device, address].compactMap { $0 }
        let texts = [subject, kind?.rawValue].compactMap { $0 }
        return keys.map(\.encoded) + texts.map(\.encoded)
    }
}

public struct StoredAuditRecord: Sendable, Equatable {
    public let position: EntryPosition
    public let number: UInt64
    public let record: AuditRecord
    public let hash: [UInt8]
}

extension LedgerStore {
    /// A page ends when its records have so many bytes, or when the search has taken so long.
    private static let auditPageBytes = 2 << 20
    private static let auditSearchTime = Duration.seconds(2)

    /// The records that follow `position` in the filter's order, and where the search goes on; nil at the end of the
    /// log. Damaged records are left out: a verification names them.
    ///
    /// No index has single records, because keeping one would cost more than the reads that are recorded. PostgreSQL
    /// looks through the blocks instead, in growing steps. Returns nil if the schema has no audit log yet.
    public func auditRecords(
        _ filter: AuditFilter, after position: EntryPosition?, limit: Int, atLeast: LogIndex = .zero,
        deadline: ContinuousClock.Instant = .now
    ) async throws -> (records: [StoredAuditRecord], next: EntryPosition?)? {
        try check(limit, Self.pageLimits)
        let isThere: Bool = try await read(atLeast: atLeast, deadline: deadline) { connection in
            let row = try connection.query("SELECT to_regclass('audit_log') IS NOT NULL, applied_index FROM ledger")
            return (try row.bool(0, 0), try row.index(0, 1))
        }
        guard isThere else { return nil }
        let end = ContinuousClock.now + Self.auditSearchTime
        var records: [StoredAuditRecord] = []
        var (position, scale, bytes) = (position, 1, 0)
        repeat {
            let began = ContinuousClock.now
            let blocks: [ScannedBlock] = try await read(atLeast: atLeast, deadline: deadline) { [position, scale] in
                try $0.scanAuditLog(filter, after: position, scale: scale)
            }
            guard !blocks.isEmpty else { return (records, nil) }
            for block in blocks {
                for found in block.records(filter, after: position) {
                    // There is one more, so the page has a successor.
                    if records.count == limit || bytes >= Self.auditPageBytes {
                        return (records, records.last?.position)
                    }
                    records.append(found)
                    bytes += found.record.byteCount
                }
                position = filter.isNewestFirst ? EntryPosition(index: block.index, ordinal: 0) : .end(of: block.index)
            }
            scale = min(2 * scale, backgroundShare.isGivingWay ? 4 : 64)
            // An ordinary page ends with a step that finds nothing, and need not rest before that.
            if scale > 2 { try await backgroundShare.giveWay(since: began) }
        } while ContinuousClock.now < end
        return (records, position)
    }
}

private struct ScannedBlock: Sendable {
    let index: LogIndex
    /// Empty if it has nothing that the filter wants.
    let links: [UInt8]

    func records(_ filter: AuditFilter, after last: EntryPosition?) -> [StoredAuditRecord] {
        var found: [StoredAuditRecord] = []
        for (ordinal, link) in AuditLink.all(in: links).links.enumerated() {
            let position = EntryPosition(index: index, ordinal: UInt32(ordinal))
            if let last, filter.isNewestFirst ? position >= last : position <= last { continue }
            guard let record = link.record, filter.accepts(record) else { continue }
            found.append(StoredAuditRecord(position: position, number: link.number, record: record, hash: link.hash))
        }
        return filter.isNewestFirst ? found.reversed() : found
    }
}

extension PostgresConnection {
    /// The next blocks in the filter's times: at most `scale` times 128 of them, or 256 KiB.
    fileprivate func scanAuditLog(
        _ filter: AuditFilter, after position: EntryPosition?, scale: Int
    ) throws(PostgresError) -> ([ScannedBlock], applied: LogIndex) {
        var range = FilteredQuery()
        range.conditions = ["true"]
        if let position {
            let isDone = position.ordinal == (filter.isNewestFirst ? 0 : .max)
            let comparison = (filter.isNewestFirst ? "<" : ">") + (isDone ? "" : "=")
            range.add("log_index \(comparison)", .bits(position.index.rawValue))
        }
        if let from = filter.fromMicroseconds { range.add("last_at >=", .timestamp(from)) }
        if let to = filter.toMicroseconds { range.add("first_at <", .timestamp(to)) }
        let matches = ["true"] + filter.patterns.map { "position(\(range.place(.bytea($0))) IN b.records) > 0" }
        let order = filter.isNewestFirst ? "log_index DESC" : "log_index"
        let sql = """
            SELECT l.applied_index, b.log_index, CASE WHEN \(matches.joined(separator: " AND ")) THEN b.records END
            FROM ledger l LEFT JOIN (
                SELECT *, sum(octet_length(records)) OVER (ORDER BY \(order)) - octet_length(records) AS bytes_before
                FROM (
                    SELECT log_index, records FROM audit_log \(range.condition)
                    ORDER BY \(order) \(range.limit(scale * 128))
                ) n
            ) b ON b.bytes_before < \(range.place(.int8(Int64(scale) << 18))) ORDER BY b.\(order)
            """
        let result = try query(sql, range.parameters)
        var blocks: [ScannedBlock] = []
        for row in 0..<result.rowCount where !result.isNull(row, 1) {
            let links = result.isNull(row, 2) ? [] : try result.bytea(row, 2)
            blocks.append(ScannedBlock(index: try result.index(row, 1), links: links))
        }
        return (blocks, try result.index(0, 0))
    }

    /// Reads the whole audit log, in the transaction that the caller has begun.
    func checkAuditLog(share: BackgroundShare) throws(PostgresError) -> AuditCheck {
        var check = AuditCheck()
        var first = Int64.min
        while true {
            let began = ContinuousClock.now
            let rows = try query(
                """
                SELECT log_index, first_at, last_at, records FROM audit_log WHERE log_index >= $1
                ORDER BY log_index LIMIT 100
                """, [.int8(first)])
            share.giveWay(serverTime: .now - began)
            var last = Int64.max
            for row in 0..<rows.rowCount {
                last = try rows.int8(row, 0)
                check.read(
                    try rows.bytea(row, 3), ofEntry: UInt64(bitPattern: last),
                    times: (try rows.timestamp(row, 1), try rows.timestamp(row, 2)))
            }
            guard last < .max else { return check }
            first = last + 1
        }
    }
}

extension ApplyBatch {
    func insertAuditBlocks(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.auditLog, connection) { entry, encoder in
            guard case .audit(_, let block) = entry.command else { return }
            encoder.beginRow(fields: 4)
            encoder.append(bits: entry.index.rawValue)
            encoder.appendTimestamp(block.earliestMicroseconds)
            encoder.appendTimestamp(block.latestMicroseconds)
            encoder.append(block.links)
        }
    }
}
