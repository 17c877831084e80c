import Basics
import Detection
package import Ledger
import Postgres
package import Raft
package import Security

/// The values in a customer's payments, by the keyed hashes under which lists and blocks would have them.
///
/// A device or an e-mail address is the customer's own, even if others have used it too. Any other own field may be a
/// phone number as well as the name of a tariff. So it counts only if no other customer has it in the newest payments.
package struct CustomerValues: Sendable {
    /// The payments among which a common value is looked for.
    private static let paymentsCompared = 10_000
    /// A shorter id or value may be a word or a number of any reason.
    private static let shortestTextInReasons = 5
    /// A name or an address in a reason has at most so many words.
    private static let longestPhrase = 12
    private static let digitsOfPhoneNumber = 7
    private static let mailboxesKept = 8

    private let blindIndex: BlindIndex
    private var identifying: Set<UInt64> = []
    private var others: Set<UInt64> = []
    /// Numbers that mean the customer in a reason, but may mean anything as an entry.
    private var namedInReasons: Set<UInt64> = []
    /// The `SharedDetail.searchKey` of the customer's first few e-mail addresses.
    package private(set) var mailboxes: [UInt64] = []

    package init(_ blindIndex: BlindIndex) { self.blindIndex = blindIndex }

    /// For a value that the request names, which no payment need have.
    package mutating func add(identifying text: String) { identifying.formUnion(keys(of: text)) }

    /// The name under which others have sent transfers to the customer.
    package mutating func add(payeeName name: String) {
        add(identifying: name)
        identifying.insert(blindIndex.merchant(name: name))
    }

    package mutating func add(_ payment: Transaction, id: TransactionID) {
        add(identifying: id.description)
        for reference in payment.references {
            // The entry 1001 is more likely a postcode than the order 1001.
            reference.allSatisfy(\.isNumber)
                ? namedInReasons.formUnion(keys(of: reference)) : add(identifying: reference)
        }
        if let device = payment.deviceID {
            add(identifying: device)
            identifying.insert(blindIndex.index(device, in: .device))
        }
        if let ip = payment.ip {
            add(identifying: ip)
            if let key = BlockKind.ip.key(of: ip, blindIndex) { identifying.insert(key) }
            if let entry = ListKind.ip.entry(ip, blindIndex.field) { identifying.insert(entry.key) }
        }
        for field in payment.fields.all where field.form != .boolean {
            guard let detail = SharedDetail(field: field.name) else {
                others.formUnion(keys(of: field.value))
                if field.value.count(where: \.isNumber) >= Self.digitsOfPhoneNumber {
                    namedInReasons.formUnion(keys(of: field.value))
                }
                continue
            }
            add(identifying: field.value)
            guard detail == .email, mailboxes.count < Self.mailboxesKept else { continue }
            let mailbox = detail.searchKey(of: field.value, blindIndex.field)
            if !mailboxes.contains(mailbox) { mailboxes.append(mailbox) }
        }
    }

    /// As it is written, in small letters, and as a mailbox.
    private func keys(of text: String) -> [UInt64] {
        let hash = blindIndex.field
        let exact = hash.key(of: ArraySlice(text.utf8))
        let small = hash.key(of: ArraySlice(text.utf8).lowercased)
        return text.utf8.contains(UInt8(ascii: "@"))
            ? [exact, small, SharedDetail.email.searchKey(of: text, hash)] : [exact, small]
    }

    /// The keys of a change's entries that have one of the values, and of its reason if that names one.
    fileprivate func findings(in change: RegistryChange, _ sealer: Sealer) -> (certain: [UInt64], doubtful: [UInt64]) {
        let readable = change.listedValues.filter { !$0.sealed.isEmpty }
        // An allowance has the keys of what it covers, and is erased with its customer.
        if case .addToList(Allowances.list, _, _) = change { return (reasonKeys(of: change, sealer), []) }
        let certain = readable.filter { $0.keys.contains(where: identifying.contains) }.map(\.key)
        let doubtful = readable.map(\.key).filter(others.contains)
        return (certain + reasonKeys(of: change, sealer), doubtful)
    }

    private func reasonKeys(of change: RegistryChange, _ sealer: Sealer) -> [UInt64] {
        guard let reason = change.listedReason,
            let plain = try? sealer.open(reason.sealed, associatedData: reason.key.encoded)
        else { return [] }
        let words = String(decoding: plain, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        for first in words.indices {
            for last in words.indices[first...].prefix(Self.longestPhrase) {
                let phrase = words[first...last].joined(separator: " ").trimmingPunctuation
                guard phrase.count >= Self.shortestTextInReasons else { continue }
                if keys(of: phrase).contains(where: { identifying.contains($0) || namedInReasons.contains($0) }) {
                    return [reason.key]
                }
            }
        }
        return []
    }

    /// Removes the keys that the newest payments of other customers have.
    fileprivate func removeCommon(
        from doubtful: inout Set<UInt64>, userKeys: [UInt64], _ reader: LinkReader, _ connection: PostgresConnection
    ) throws(PostgresError) {
        var reader = reader
        let own = Set(userKeys)
        let rows = try connection.query(
            """
            SELECT id, user_key, \(LaterFacts.body())
            FROM (SELECT * FROM transactions ORDER BY occurred_at DESC, id DESC LIMIT \(Self.paymentsCompared)) t
            """)
        for row in 0..<rows.rowCount where !doubtful.isEmpty {
            guard !own.contains(try rows.bits(row, 1)) else { continue }
            let payment = try reader.transaction(rows.id(row, 0), rows.bytea(row, 2))
            for field in payment.fields.all { doubtful.subtract(keys(of: field.value)) }
        }
    }
}

/// What an erasure finds of a customer in the tables.
package struct CustomerTraces: Sendable {
    package var payments = 0
    /// The keys of the entries and reasons that have the customer's values, in the lists or in their history.
    package var listedKeys: [UInt64] = []
    package var mailboxes: [UInt64] = []
}

extension LedgerStore {
    private static let paymentsPerFetch = 5_000

    /// Reads all the customer's payments, and the history of the lists.
    ///
    /// - Parameters:
    ///   - known: values that the payments need not have.
    ///   - pending: the changes that wait for a second person.
    package func traces(
        of userKeys: [UInt64], known: CustomerValues, pending: [RegistryChange], atLeast: LogIndex,
        deadline: ContinuousClock.Instant
    ) async throws -> CustomerTraces {
        try await read(atLeast: atLeast, deadline: deadline) { [links] connection in
            var reader = links
            var values = known
            var traces = CustomerTraces()
            try connection.beginReading("transactions")
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            var query = FilteredQuery()
            let payments = try connection.payments(of: userKeys, limit: .max, &query)
            try connection.query(
                "DECLARE own NO SCROLL CURSOR FOR SELECT t.id, \(LaterFacts.body()) FROM (\(payments)) t",
                query.parameters)
            while case let rows = try connection.query("FETCH \(Self.paymentsPerFetch) FROM own"), rows.rowCount > 0 {
                for row in 0..<rows.rowCount {
                    let id = try rows.id(row, 0)
                    // A damaged body must not keep its customer from being erased.
                    if let payment = try? reader.transaction(id, rows.bytea(row, 1)) { values.add(payment, id: id) }
                }
                traces.payments += rows.rowCount
            }
            var certain: Set<UInt64> = []
            var doubtful: Set<UInt64> = []
            func search(_ change: RegistryChange) {
                let found = values.findings(in: change, links.sealer)
                certain.formUnion(found.certain)
                doubtful.formUnion(found.doubtful)
            }
            pending.forEach(search)
            try connection.forEachListChange { _, change in search(change) }
            doubtful.subtract(certain)
            if !doubtful.isEmpty { try values.removeCommon(from: &doubtful, userKeys: userKeys, links, connection) }
            try connection.rollBack()
            traces.listedKeys = certain.union(doubtful).sorted()
            traces.mailboxes = values.mailboxes
            return (traces, applied)
        }
    }
}

extension String {
    fileprivate var trimmingPunctuation: String {
        let isWordCharacter: (Character) -> Bool = { $0.isLetter || $0.isNumber }
        guard let first = firstIndex(where: isWordCharacter), let last = lastIndex(where: isWordCharacter) else {
            return ""
        }
        return String(self[first...last])
    }
}
