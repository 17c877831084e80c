import Basics
public import Ledger
import Postgres
public import Raft
import Security

/// All rows of one user, to be shown or erased. Users are the keyed hashes of an id's spellings, at least one.
extension LedgerStore {
    public func paymentCount(
        of userKeys: [UInt64], atLeast: LogIndex, deadline: ContinuousClock.Instant
    ) async throws -> Int {
        try await read(atLeast: atLeast, deadline: deadline) { connection in
            var query = FilteredQuery()
            let payments = try connection.payments(of: userKeys, limit: .max, &query)
            let row = try connection.query(
                "SELECT applied_index, (SELECT count(*) FROM (\(payments)) t) FROM ledger", query.parameters)
            return (Int(try row.int8(0, 1)), try row.index(0, 0))
        }
    }

    /// All labels of these payments, oldest first, including those that later ones have replaced.
    public func labels(
        of ids: [TransactionID], atLeast: LogIndex = .zero, deadline: ContinuousClock.Instant = .now
    ) async throws -> [(id: TransactionID, label: StoredLabel)] {
        try await read(atLeast: atLeast, deadline: deadline) { connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            let rows = try connection.query(
                """
                SELECT transaction_id, verdict, source, labelled_at, log_index FROM labels WHERE transaction_id = ANY($1)
                ORDER BY log_index, position
                """, [.uuidArray(ids.map(\.rawValue))])
            let labels = try (0..<rows.rowCount).map { row in
                (id: try rows.id(row, 0), label: try StoredLabel(rows, row, 1))
            }
            return (labels, applied)
        }
    }

    /// The user's dead letters among the next 100 after a position, and where to go on.
    public func deadLetters(
        of userKeys: [UInt64], after position: EntryPosition, atLeast: LogIndex = .zero,
        deadline: ContinuousClock.Instant = .now
    ) async throws -> (letters: [StoredDeadLetter], next: EntryPosition?) {
        try await read(atLeast: atLeast, deadline: deadline) { [links] connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            return (try connection.deadLetters(of: userKeys, after: position, links), applied)
        }
    }
}

extension PostgresConnection {
    /// Selects the user's newest payments.
    func payments(
        of userKeys: [UInt64], limit: Int, _ query: inout FilteredQuery
    ) throws(PostgresError) -> String {
        precondition(!userKeys.isEmpty, "without a key all users would be selected")
        query.add("user_key", among: userKeys)
        let end = query.limit(limit)
        return try UserIndex.isBuilt(self)
            ? UserIndex.payments(on: UserIndex.days(), where: query.conditions, end)
            : "SELECT * FROM transactions \(query.condition) \(end)"
    }

    fileprivate func deadLetters(
        of userKeys: [UInt64], after position: EntryPosition, _ links: LinkReader, readsUTF16: Bool = true
    ) throws(PostgresError) -> (letters: [StoredDeadLetter], next: EntryPosition?) {
        let page = try deadLetters(after: position, limit: LedgerStore.deadLetterPageLimits.upperBound)
        let names = page.letters.map { $0.letter.paymentNames(in: $0.partition, links.sealer) }
        let owners = try users(ofPaymentsNamed: Array(names.joined()), links.blindIndex)
        let letters = zip(page.letters, names).filter { stored, names in
            // A stored payment is better evidence than a word that may be an id.
            if let owner = names.compactMap({ owners[$0] }).first { return userKeys.contains(owner) }
            return stored.letter.concerns(
                userKeys, in: stored.partition, links.sealer, links.blindIndex, readsUTF16: readsUTF16)
        }
        return (letters.map { stored, _ in stored }, page.hasMore ? page.letters.last?.position : nil)
    }

    /// The user's key for each of these ids and references that a stored payment has.
    private func users(ofPaymentsNamed names: [String], _ blindIndex: BlindIndex) throws(PostgresError) -> [String:
        UInt64]
    {
        guard !names.isEmpty else { return [:] }
        let keys = names.map { TransactionID($0)?.rawValue ?? IdempotencyKey(reference: $0, blindIndex).digest }
        let rows = try query(
            """
            SELECT n.number, t.user_key FROM unnest($1::uuid[]) WITH ORDINALITY AS n (key, number),
                LATERAL (SELECT coalesce((SELECT transaction_id FROM payment_references r WHERE r.key = n.key), n.key))
                    AS w (wanted),
                \(LedgerStore.transaction(withID: "wanted"))
            """, [.uuidArray(keys)])
        var users: [String: UInt64] = [:]
        for row in 0..<rows.rowCount { users[names[Int(try rows.int8(row, 0)) - 1]] = try rows.bits(row, 1) }
        return users
    }

    /// In the applier's transaction. Returns the number of deleted payments.
    ///
    /// - Parameter isFirstForm: see `PrivacyChange.erase`.
    func erase(
        _ userKeys: [UInt64], inFirstForm isFirstForm: Bool, _ links: inout LinkReader
    ) throws(PostgresError) -> Int {
        // Dead letters come first, because some name only a payment.
        var position: EntryPosition? = .start
        while let after = position {
            let page = try deadLetters(of: userKeys, after: after, links, readsUTF16: !isFirstForm)
            try deleteDeadLetters(at: page.letters.map(\.position))
            position = page.next
        }
        var deleted = 0
        while true {
            var user = FilteredQuery()
            let rows = try query(
                "SELECT id FROM (\(try payments(of: userKeys, limit: 5_000, &user))) t", user.parameters)
            guard rows.rowCount > 0 else { break }
            let ids = try rows.mapRows { row throws(PostgresError) in try rows.id(row, 0) }
            deleted += try deletePayments(ids)
        }
        // Waits for the blocks that the background worker is writing again.
        try execute("LOCK stale_links IN EXCLUSIVE MODE")
        // Links have the key of the id's normal form, which is the first.
        var blocks = FilteredQuery()
        let hasUser = blocks.condition(for: LinkSearch(LinkKeys(userKeys[0], 0, 0, 0, 0, 0, 0, 0), nil))
        blocks.conditions.append(hasUser)
        try LinkWriter.rewrite(blocks, &links, self)

        try forEachListChange { (index, change) throws(PostgresError) in
            let erased = change.erasing(userKeys, withSharedReasons: isFirstForm)
            guard erased != change else { return }
            try query(
                "UPDATE detection_changes SET change = $2 WHERE log_index = $1",
                [.bits(index.rawValue), .bytea(erased.encoded)])
        }
        return deleted
    }
}
