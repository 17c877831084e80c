import API
import Basics
import ClientCommands
import Detection
import Ledger

/// A row of an import on its way through the `AttemptMatcher`.
struct PlannedRow {
    var payment: StagedPayment
    /// False if it repeats another row, and only brings labels.
    let isNew: Bool
    /// The stored payment that stands for it.
    var match: ImportMatches.Known?
    /// The ids of the row that a stored payment has.
    var taken: [String] = []
    /// The stored payment that has its shared id, its amount and about its time.
    var candidate: ImportMatches.Known?
    /// The stored payments that have one of its ids, and that it does not describe.
    var holders: [String: ImportMatches.Known] = [:]
    /// The `match` has another amount, as when less was captured than was authorised.
    var hasOtherAmount = false
    /// The row has the reference of a payment which is no other part or attempt of its order.
    var collides = false

    /// The cluster has it, or has its reference.
    var isStored: Bool { match != nil || taken.contains(payment.reference) }

    /// A refund or a failed attempt may have the reference of its order, but not that of another customer's.
    var hasStrangersReference: Bool {
        let attempt = payment.attempt
        guard let customer = holders[payment.reference]?.userID else { return false }
        return !attempt.isFromProvider && !attempt.customer.isEmpty && attempt.customer != customer
    }

    /// An id of the row that no stored payment has. An earlier import of the row can only have left out the second.
    var freeID: String? {
        let names = [payment.providerReference] + (match?.references == nil ? [] : [payment.reference])
        return names.first { !$0.isEmpty && !taken.contains($0) }
    }

    /// What the row knows and its stored payment lacks, as a line for `POST /outcomes`.
    func outcomeReport() -> [UInt8]? {
        guard let match, match.occurredAt != nil, !contradicts(match) else { return nil }
        let attempt = payment.attempt
        let outcome = match.outcome ?? attempt.outcome
        let second = match.hasProviderReference == false ? freeID : nil
        guard !outcome.isEmpty, match.outcome == nil || second != nil else { return nil }
        var json = JSONWriter()
        json.object { json in
            json.field("transaction_id", match.transactionID)
            json.field("outcome", outcome)
            if match.outcome == nil, !attempt.outcomeCode.isEmpty { json.field("outcome_code", attempt.outcomeCode) }
            if let second { json.field("provider_reference", second) }
        }
        return json.bytes + [UInt8(ascii: "\n")]
    }

    func contradicts(_ stored: ImportMatches.Known) -> Bool {
        stored.outcome != nil && !payment.attempt.outcome.isEmpty && stored.outcome != payment.attempt.outcome
    }
}

/// Finds the stored payment that stands for each row.
///
/// A shop asks for a decision before its provider has made a charge. So a live payment may have only the order's id, while
/// the provider's file has a row for each attempt to pay that order. A row is certain if the cluster has it under its
/// transaction id or the id of its attempt. A payment that is found only by a shared id stands for one row: one with its
/// outcome, else the one that went through, and among equals the nearest in time.
struct AttemptMatcher {
    typealias Ask = ([UInt8]) async throws -> ImportMatches

    private static let linesPerRequest = 2_000

    /// The payments that stand for a row already. They are kept while the rows of one order go on.
    private var claimed: Set<String> = []
    private var lastOrder = ""

    /// Rows with the same shared id must be neighbours.
    mutating func match(_ rows: inout [PlannedRow], ask: Ask) async throws {
        if lastOrder.isEmpty || rows.first?.payment.attempt.shared != lastOrder { claimed = [] }
        lastOrder = rows.last?.payment.attempt.shared ?? ""
        try await lookUp(&rows, ask)
        claimed.formUnion(rows.compactMap(\.match?.transactionID))
        let open = rows.indices.compactMap { index in Self.rank(of: rows[index]).map { (index: index, rank: $0) } }
        for (index, _) in open.sorted(by: { $0.rank.lexicographicallyPrecedes($1.rank) }) {
            guard let candidate = rows[index].candidate, claimed.insert(candidate.transactionID).inserted else {
                continue
            }
            rows[index].match = candidate
        }
        for index in rows.indices where rows[index].isNew && rows[index].match == nil {
            if rows[index].payment.isPaid {
                compareHolders(of: &rows[index])
            } else {
                rows[index].collides = rows[index].hasStrangersReference
            }
        }
        var matches: [TransactionID: ImportMatches.Known] = [:]
        for row in rows where row.isNew { matches[row.payment.id] = row.match }
        for index in rows.indices where !rows[index].isNew && rows[index].match == nil {
            rows[index].match = matches[rows[index].payment.id]
        }
    }

    private mutating func compareHolders(of row: inout PlannedRow) {
        let attempt = row.payment.attempt
        for name in attempt.names {
            guard let holder = row.holders[name], holder.outcome != PaymentOutcome.declined.name else { continue }
            // Tables of guests may share ids, a day and a currency by chance. A provider's ids are its own.
            let isSameOrder = attempt.isFromProvider || !attempt.customer.isEmpty && attempt.customer == holder.userID
            // A live payment has the amount before its capture. An imported one may be another part of the order.
            let isSamePayment = holder.cameLive ? isSameOrder : attempt.isFromProvider && name == attempt.own
            if holder.differsOnlyInAmount == true, isSamePayment,
                !(holder.references ?? []).contains(where: attempt.isRival),
                claimed.insert(holder.transactionID).inserted
            {
                row.match = holder
                row.hasOtherAmount = true
                row.collides = false
                return
            }
            if name == row.payment.reference, !claimed.contains(holder.transactionID) { row.collides = true }
        }
    }

    /// The lowest gets the candidate. Nil if the row can't be that payment.
    private static func rank(of row: PlannedRow) -> [Int64]? {
        guard row.isNew, row.match == nil, let stored = row.candidate else { return nil }
        let attempt = row.payment.attempt
        if (stored.references ?? []).contains(where: attempt.isRival) { return nil }
        // Without an id of its own, nothing shows that the row is another attempt.
        if row.contradicts(stored), !attempt.own.isEmpty { return nil }
        let time = stored.occurredAt.flatMap { RFC3339.microseconds(from: $0) } ?? 0
        return [row.contradicts(stored) ? 1 : 0, row.payment.isPaid ? 0 : 1, abs(row.payment.microseconds - time)]
    }

    /// Asks with one line for each id.
    private func lookUp(_ rows: inout [PlannedRow], _ ask: Ask) async throws {
        let questions: [(row: Int, name: String)] = rows.indices.flatMap { index in
            let names = rows[index].payment.attempt.names
            return (names.isEmpty ? [""] : names).map { (index, $0) }
        }
        for start in stride(from: 0, to: questions.count, by: Self.linesPerRequest) {
            let part = Array(questions[start...].prefix(Self.linesPerRequest))
            let answer = try await ask(part.flatMap { rows[$0.row].payment.question(reference: $0.name) })
            let free = Set(answer.known.filter { $0.isReferenceFree == true }.map(\.line))
            for line in answer.takenReferences + answer.known.map(\.line) {
                guard part.indices.contains(line - 1) else {
                    throw CommandFailure("the cluster names a payment that was not asked for")
                }
                if !free.contains(line) { rows[part[line - 1].row].taken.append(part[line - 1].name) }
            }
            for holder in answer.holders ?? [] where part.indices.contains(holder.line - 1) {
                rows[part[holder.line - 1].row].holders[part[holder.line - 1].name] = holder
            }
            for found in answer.known {
                let (index, name) = part[found.line - 1]
                let payment = rows[index].payment
                let id = TransactionID(found.transactionID)
                if name == payment.attempt.own || id == payment.id || payment.earlierIDs.contains(where: { $0 == id }) {
                    // Only one of the row's lines may bring all details.
                    if rows[index].match?.hasProviderReference == nil { rows[index].match = found }
                } else {
                    rows[index].candidate = found
                }
            }
        }
    }
}
