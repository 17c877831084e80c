import Basics
import Ledger
import Postgres
import Raft

/// The pieces that this database remembers, in its table `pieces`. It saves reading, and never changes a digest.
///
/// Each of them is right, unless a row of `piece_touches` overlaps it:
///
/// - Triggers note every `UPDATE`, `DELETE` and `TRUNCATE`, also those of other programs.
/// - Only pieces before a `Horizon` are remembered. New rows lie beyond it, except for payments with old ids, which the
///   applier notes. So a usual payment costs nothing here.
/// - Whatever drops a partition, or inserts rows in another way, calls `touch`.
enum PieceCatalog {
    /// The keys that no later entry inserts without a note. Neither an entry's index nor its time ever falls.
    struct Horizon {
        let applied: LogIndex
        let lastEntryMicroseconds: Int64

        var firstOpenID: UInt128 { UInt128(max(0, lastEntryMicroseconds / 1_000 - 10_000)) << 80 }

        func closes(_ piece: Piece) -> Bool {
            switch piece.table.keyColumn {
            case .id, .transactionID: piece.keys.upperBound < firstOpenID
            case .logIndex: piece.keys.upperBound <= UInt128(applied.rawValue)
            case .key, nil: false
            }
        }
    }

    /// The script of the migration. The triggers follow as `TableChange`s.
    static let schema =
        """
        CREATE TABLE pieces (
            table_name text COLLATE "C", first_key uuid, summary bytea NOT NULL, PRIMARY KEY (table_name, first_key));
        -- Changes whenever `pieces` does.
        CREATE TABLE piece_edition (
            only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row), stamp uuid NOT NULL DEFAULT gen_random_uuid());
        INSERT INTO piece_edition DEFAULT VALUES;
        -- One row for each minute of ids, or each 4,096 entries, in which rows have changed.
        CREATE TABLE piece_touches (
            table_name text COLLATE "C", span text COLLATE "C", first_key uuid NOT NULL, last_key uuid NOT NULL,
            stamp uuid NOT NULL DEFAULT gen_random_uuid(), PRIMARY KEY (table_name, span));

        CREATE FUNCTION touch_pieces(text, text, uuid, uuid) RETURNS void LANGUAGE sql AS $$
            INSERT INTO piece_touches AS t VALUES ($1, $2, $3, $4) ON CONFLICT (table_name, span) DO UPDATE
            SET first_key = least(t.first_key, $3), last_key = greatest(t.last_key, $4), stamp = excluded.stamp
        $$;

        CREATE FUNCTION note_touches() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
        DECLARE
            is_index boolean := TG_ARGV[0] = 'log_index';
            digits text := CASE WHEN is_index THEN 'lpad(to_hex(greatest(log_index, 0)), 32, ''0'')'
                ELSE format('encode(uuid_send(%I), ''hex'')', TG_ARGV[0]) END;
        BEGIN
            IF TG_OP = 'TRUNCATE' THEN
                PERFORM touch_pieces(TG_TABLE_NAME, 'all', repeat('0', 32)::uuid, repeat('f', 32)::uuid);
            ELSE
                -- Ids from the year 2100 on share a row.
                EXECUTE format(
                    'SELECT touch_pieces($1, least(left(k, $2), ''03bc''), min(k)::uuid, max(k)::uuid)
                    FROM (SELECT %s COLLATE "C" AS k FROM (TABLE old_rows %s) r) t GROUP BY least(left(k, $2), ''03bc'')',
                    digits, CASE TG_OP WHEN 'UPDATE' THEN 'UNION ALL TABLE new_rows' END
                ) USING TG_TABLE_NAME::text, CASE WHEN is_index THEN 29 ELSE 8 END;
            END IF;
            RETURN NULL;
        END $$;

        """

    /// Takes the migration back.
    static let removal = """
        DROP FUNCTION note_touches, touch_pieces CASCADE; DROP TABLE pieces, piece_edition, piece_touches;
        DELETE FROM schema_migrations WHERE version >= \(LedgerSchema.piecesVersion)
        """

    static func triggers(on table: LedgerTable) -> String {
        guard let key = table.keyColumn, key != .key else { return "" }
        let call = "EXECUTE FUNCTION note_touches('\(key.rawValue)');"
        return """
            CREATE OR REPLACE TRIGGER pieces_updated AFTER UPDATE ON \(table.rawValue)
                REFERENCING OLD TABLE old_rows NEW TABLE new_rows \(call)
            CREATE OR REPLACE TRIGGER pieces_deleted AFTER DELETE ON \(table.rawValue) REFERENCING OLD TABLE old_rows \(call)
            CREATE OR REPLACE TRIGGER pieces_truncated AFTER TRUNCATE ON \(table.rawValue) \(call)

            """
    }
}

extension PostgresConnection {
    func hasPieces() throws(PostgresError) -> Bool { try LedgerSchema.foundVersion(self) >= LedgerSchema.piecesVersion }

    /// In the transaction that changes these rows.
    func touch(_ piece: Piece) throws(PostgresError) {
        guard try hasPieces() else { return }
        try query(
            "SELECT touch_pieces($1, $2::text, $2, $3)",
            [.text(piece.table.rawValue), .uuid(piece.keys.lowerBound), .uuid(piece.keys.upperBound)])
    }

    /// The next remembered pieces in their order, and those of them that are still right. In a transaction that sees
    /// one moment.
    func rememberedPieces(
        of table: LedgerTable, from first: UInt128 = 0, limit: Int = .max
    ) throws(PostgresError) -> (all: [PieceSummary], untouched: [PieceSummary]) {
        let rows = try query(
            "SELECT summary FROM pieces WHERE table_name = $1 AND first_key >= $2 ORDER BY first_key LIMIT $3",
            [.text(table.rawValue), .uuid(first), .int8(Int64(limit))])
        let touches = try query(
            "SELECT first_key, last_key FROM piece_touches WHERE table_name = $1 ORDER BY first_key",
            [.text(table.rawValue)])
        var (all, untouched, next): ([PieceSummary], [PieceSummary], Int) = ([], [], 0)
        for row in 0..<rows.rowCount {
            let bytes = try rows.bytea(row, 0)
            // Its rows are read again instead.
            guard let summary = try? PieceSummary(decoding: bytes), summary.piece.next != nil else { continue }
            all.append(summary)
            while next < touches.rowCount, try touches.uuid(next, 1) < summary.piece.keys.lowerBound { next += 1 }
            if next < touches.rowCount, try touches.uuid(next, 0) <= summary.piece.keys.upperBound { continue }
            untouched.append(summary)
        }
        return (all, untouched)
    }

    func remember(_ pieces: [PieceSummary]) throws(PostgresError) {
        try query(
            """
            INSERT INTO pieces SELECT * FROM unnest($1::text[], $2::uuid[], $3::bytea[])
            ON CONFLICT (table_name, first_key) DO UPDATE SET summary = excluded.summary
            """, pieces.catalogKeys + [.byteaArray(pieces.map(\.encoded))])
    }

    func forget(_ pieces: [PieceSummary]) throws(PostgresError) {
        try query(
            "DELETE FROM pieces WHERE (table_name, first_key) IN (SELECT * FROM unnest($1::text[], $2::uuid[]))",
            pieces.catalogKeys)
    }
}

extension [PieceSummary] {
    fileprivate var catalogKeys: [PostgresParameter] {
        [.textArray(map(\.piece.table.rawValue)), .uuidArray(map(\.piece.keys.lowerBound))]
    }
}

extension ApplyBatch {
    /// Notes the payments whose ids may belong to remembered pieces: imports, ids that clients chose, and payments
    /// that get a further reference.
    func touchOldIDs(before horizon: PieceCatalog.Horizon, _ connection: PostgresConnection) throws(PostgresError) {
        let limit = horizon.firstOpenID
        var minutes: [UInt128: ClosedRange<UInt128>] = [:]
        for group in entries.lazy.flatMap(\.groups) {
            for place in group.records.indices {
                let id = group.records[place].id.rawValue
                if id < limit { minutes[id >> 96] = (id...id).including(minutes[id >> 96]) }
            }
        }
        for id in lateReferences.map(\.id.rawValue) where id < limit {
            minutes[id >> 96] = (id...id).including(minutes[id >> 96])
        }
        guard !minutes.isEmpty else { return }
        // An import may have few payments in each of thousands of minutes, and a row costs as much as a payment.
        var ranges = minutes.values.sorted { $0.lowerBound < $1.lowerBound }
        while ranges.count > 64 {
            let narrow = ranges
            ranges = stride(from: 0, to: narrow.count, by: 2).map {
                narrow[$0].including(narrow[min($0 + 1, narrow.count - 1)])
            }
        }
        try connection.query(
            """
            SELECT touch_pieces(t, left(f::text, 8), f, l)
            FROM unnest($1::uuid[], $2::uuid[]) AS r (f, l), unnest('{transactions,payment_references}'::text[]) t
            """, [.uuidArray(ranges.map(\.lowerBound)), .uuidArray(ranges.map(\.upperBound))])
    }
}
