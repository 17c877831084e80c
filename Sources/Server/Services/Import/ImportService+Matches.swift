public import API
import Basics
public import Coordinator
public import Detection
public import Ledger
import LedgerStore

/// A row that an import is about to send.
public struct ImportCandidate: Sendable, Equatable {
    /// An export's time may lack its zone, or be that of the booking.
    private static let toleranceMicroseconds: Int64 = 2 * 86_400_000_000

    public let line: Int
    /// The ids that it may be stored under.
    public let ids: [TransactionID]
    public let occurredAtMicroseconds: Int64
    /// In its normal form, like the customer.
    public var reference: String?
    public var userID: String?
    public var amount = Amount.noMoney
    public var kind = EventKind.payment

    public init(line: Int, ids: [TransactionID], occurredAtMicroseconds: Int64) {
        (self.line, self.ids, self.occurredAtMicroseconds) = (line, ids, occurredAtMicroseconds)
    }

    /// Whether it describes the payment that has its reference, except perhaps for the size of the amount.
    fileprivate func resembles(_ stored: Transaction) -> Bool {
        guard kind == stored.eventKind, amount.currency == stored.amount.currency,
            abs(occurredAtMicroseconds - stored.occurredAtMicroseconds) <= Self.toleranceMicroseconds
        else { return false }
        return userID == nil || stored.userID.isEmpty || userID == stored.userID
    }
}

extension ImportService {
    /// How a row has found its stored payment.
    private enum Way { case id, idWithFreeReference, reference }

    /// Takes one query, and another one if some rows are found.
    public func matches(of rows: [ImportCandidate]) async throws(BackendError) -> ImportMatches {
        let references: [IdempotencyKey?] = rows.map { row in
            row.reference.map { IdempotencyKey(reference: $0, blindIndex) }
        }
        let ids: [TransactionID] = rows.flatMap(\.ids)
        let holders = try await coordinator.knownKeys(among: references.compactMap { $0 }, .linearizable)
        let stored = try await coordinator.query(.linearizable) {
            try await $0.lookUp(ids: ids, keys: [], atLeast: $1, deadline: $2)
        }
        var matches = ImportMatches()
        var named: [(row: ImportCandidate, id: TransactionID, way: Way)] = []
        for (row, reference) in zip(rows, references) {
            if let id = row.ids.first(where: { stored.ids[$0] != nil }) {
                named.append((row, id, reference.map { holders[$0] == nil } == true ? .idWithFreeReference : .id))
            } else if let reference, let key = holders[reference] {
                named.append((row, key.first, .reference))
            }
        }
        guard !named.isEmpty else { return matches }
        let wanted: [TransactionID] = named.map(\.id)
        let found = try await coordinator.query(.linearizable) {
            try await $0.payments(wanted, atLeast: $1, deadline: $2)
        }
        var holdersOfTaken: [ImportMatches.Known] = []
        for (row, id, way) in named {
            // It may have been erased between the queries.
            guard let payment = try content(of: id, in: found) else { continue }
            var known = ImportMatches.Known(line: row.line, transactionID: id.description)
            known.occurredAt = RFC3339.text(payment.occurredAtMicroseconds)
            known.outcome = payment.outcome
            if way != .id { known.hasProviderReference = payment.providerReference != nil }
            if way == .idWithFreeReference { known.isReferenceFree = true }
            if way == .reference {
                known.references = payment.references
                known.userID = payment.userID.isEmpty ? nil : payment.userID
            }
            if way != .reference || row.resembles(payment) && row.amount == payment.amount {
                matches.known.append(known)
            } else {
                known.differsOnlyInAmount = row.resembles(payment)
                holdersOfTaken.append(known)
            }
        }
        matches.takenReferences = holdersOfTaken.map(\.line)
        matches.holders = holdersOfTaken.isEmpty ? nil : holdersOfTaken
        matches.known.sort { $0.line < $1.line }
        return matches
    }

    /// A stored payment with what its outcome has added.
    func content(of id: TransactionID, in stored: KnownPayments) throws(BackendError) -> Transaction? {
        guard let payment = stored.payments[id] else { return nil }
        return try open(payment.body, of: id).with(payment.outcome)
    }
}
