import Basics
public import Ledger
import Postgres
public import Raft
import Security

/// A dead letter that is a user's, unless it is about another user's payment.
public struct SuspectedLetter: Sendable {
    public let stored: StoredDeadLetter
    /// If a stored payment has one of these, the letter belongs to that payment's user. Most letters have none.
    public let foreignReferences: [String]
}

extension LedgerStore {
    /// The suspected letters among the next 100 after a position, and where to go on.
    public func deadLetters(
        of userKeys: [UInt64], after position: EntryPosition, atLeast: LogIndex = .zero,
        deadline: ContinuousClock.Instant = .now
    ) async throws -> (letters: [SuspectedLetter], next: EntryPosition?) {
        try await read(atLeast: atLeast, deadline: deadline) { [links] connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            var letters = UserLetters(of: userKeys, links, connection)
            return (try letters.page(after: position), applied)
        }
    }
}

/// Finds the dead letters of one user.
///
/// An outcome or a label names only its payment. The first name that a stored payment has decides whose letter it is. Without
/// such a name, any word of the letter may be the user's id. No index finds a payment by its reference, so this starts from
/// the user's own references. Other references matter only for the few letters that seem to be the user's.
struct UserLetters {
    private let userKeys: [UInt64]
    private let search: DeadLetter.Search
    private let links: LinkReader
    private let connection: PostgresConnection
    /// Nil until a letter has a reference.
    private var ownReferences: Set<UInt128>?

    init(
        of userKeys: [UInt64], search: DeadLetter.Search = .avroStrings, _ links: LinkReader,
        _ connection: PostgresConnection
    ) {
        self.userKeys = userKeys
        self.search = search
        self.links = links
        self.connection = connection
    }

    /// In the applier's transaction, while the user's payments are still stored.
    mutating func deleteAll() throws(PostgresError) {
        var doubtful: [(position: EntryPosition, keys: [UInt128])] = []
        var next: EntryPosition? = .start
        while let position = next {
            let page = try page(after: position)
            let letters = page.letters.map { (position: $0.stored.position, keys: $0.foreignReferences.map(key(of:))) }
            try connection.deleteDeadLetters(at: letters.filter(\.keys.isEmpty).map(\.position))
            doubtful += letters.filter { !$0.keys.isEmpty }
            next = page.next
        }
        guard !doubtful.isEmpty else { return }
        // This reads the whole table. The state could answer, but its thread is at another entry on each node.
        let stored = try keys(
            "SELECT key FROM payment_references WHERE key = ANY($1)", [.uuidArray(doubtful.flatMap(\.keys))])
        try connection.deleteDeadLetters(at: doubtful.filter { stored.isDisjoint(with: $0.keys) }.map(\.position))
    }

    mutating func page(
        after position: EntryPosition
    ) throws(PostgresError) -> (letters: [SuspectedLetter], next: EntryPosition?) {
        let page = try connection.deadLetters(after: position, limit: LedgerStore.deadLetterPageLimits.upperBound)
        let names = page.letters.map { $0.letter.paymentNames(in: $0.partition, links.sealer) }
        let owners = try owners(ofPaymentsNamed: Array(names.joined()))
        let letters = zip(page.letters, names).compactMap { stored, names -> SuspectedLetter? in
            let isSuspected =
                names.compactMap { owners[$0] }.first.map(userKeys.contains)
                ?? stored.letter.concerns(
                    userKeys, in: stored.partition, links.sealer, links.blindIndex, search: search)
            guard isSuspected else { return nil }
            let unknown = names.prefix { owners[$0] == nil }
            return SuspectedLetter(stored: stored, foreignReferences: unknown.filter { TransactionID($0) == nil })
        }
        return (letters, page.hasMore ? page.letters.last?.position : nil)
    }

    /// The user's key for each id that a stored payment has, and for each reference of this user's payments.
    private mutating func owners(ofPaymentsNamed names: [String]) throws(PostgresError) -> [String: UInt64] {
        var owners: [String: UInt64] = [:]
        var ids: [(name: String, id: TransactionID)] = []
        for name in names {
            if let id = TransactionID(name) {
                ids.append((name, id))
            } else if try isOwnReference(name) {
                owners[name] = userKeys[0]
            }
        }
        guard !ids.isEmpty else { return owners }
        let rows = try connection.query(
            """
            SELECT n.number, t.user_key
            FROM unnest($1::uuid[]) WITH ORDINALITY AS n (wanted, number), \(LedgerStore.transaction(withID: "wanted"))
            """, [.uuidArray(ids.map(\.id.rawValue))])
        for row in 0..<rows.rowCount { owners[ids[Int(try rows.int8(row, 0)) - 1].name] = try rows.bits(row, 1) }
        return owners
    }

    private mutating func isOwnReference(_ reference: String) throws(PostgresError) -> Bool {
        if ownReferences == nil {
            var query = FilteredQuery()
            let payments = try connection.payments(of: userKeys, limit: .max, &query)
            ownReferences = try keys(
                """
                SELECT r.key FROM (\(payments)) t,
                    LATERAL (SELECT key FROM payment_references WHERE transaction_id = t.id OFFSET 0) r
                """, query.parameters)
        }
        return ownReferences?.contains(key(of: reference)) == true
    }

    private func key(of reference: String) -> UInt128 { IdempotencyKey(reference: reference, links.blindIndex).digest }

    private func keys(_ query: String, _ parameters: [PostgresParameter]) throws(PostgresError) -> Set<UInt128> {
        let rows = try connection.query(query, parameters)
        return Set(try rows.mapRows { row throws(PostgresError) in try rows.uuid(row, 0) })
    }
}
