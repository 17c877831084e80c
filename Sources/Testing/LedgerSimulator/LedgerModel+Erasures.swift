internal import Basics
internal import Ledger

/// Which payments an erasure keeps from being stored again.
extension LedgerModel {
    func mustLeaveOut(_ record: ProposedRecord) -> Bool {
        record.occurredAtMicroseconds <= erasureTimes[record.userKey] ?? .min
            || erasedPayments[record.id] == record.userKey
    }

    /// The sweep decides about the ids and references of deleted payments that come with another customer, and about those
    /// that retention had deleted before their customer's erasure.
    func mayLeaveOut(_ record: ProposedRecord) -> Bool {
        guard version >= .v0_6, !erasureTimes.isEmpty else { return false }
        let holders = [record.id] + record.references.compactMap { references[$0]?.id }
        return holders.contains { deleted[$0] != nil }
    }
}
