internal import Basics
internal import Detection
internal import Ledger

/// What the records must have, and what they must not.
extension LedgerModel {
    /// Takes over the profiles that retention may end.
    mutating func noteLosses(in state: LedgerState, by command: Command) throws(Violation) {
        if case .change(_, _, PrivacyChange.erase(_, let keys, _, _)) = command {
            try require(keys.allSatisfy { state.profiles[merchant: $0] == nil }, "erasure: a payee's profile stays")
        }
        guard case .change(let time, _, let sweep as RecordSweep) = command else { return }
        if sweep.deleted.contains(where: { $0.kind == .id }) { count(Counted.idSwept) }
        for user in LedgerClients.userKeys
        where sweep.deleted.contains(RecordKey(.user, user)) && state.profiles[user: user] == nil {
            let isUnused = lastPayments[user, default: 0] < time - 90 * SimulatedTime.day
            try require(
                isUnused && settings.retention != nil && !settings.holds.contains(user),
                "retention: a profile ends too early")
            forgottenPayments[user] = paymentsOfUsers[user]
        }
        if sweep.finishedErasures > 0 { try checkErasedUsers(in: state) }
    }

    private func checkErasedUsers(in state: LedgerState) throws(Violation) {
        var writer = ByteWriter()
        state.records.encode(into: &writer)
        for user in erasedUsers.subtracting(state.privacy.unswept.flatMap(\.userKeys)) {
            count(Counted.erasureSwept)
            try require(!writer.bytes.contains(user.encoded), "erasure: a record has the key of an erased customer")
        }
    }

    func checkProfiles(in state: LedgerState) throws(Violation) {
        for user in LedgerClients.userKeys {
            let lacking = paymentsOfUsers[user, default: 0] - (state.profiles[user: user]?.count ?? 0)
            try require(
                lacking >= 0 && lacking <= forgottenPayments[user, default: 0],
                "exactly once: the count of payments in a profile is off by \(-lacking)")
        }
    }

    /// The index has every payment that is stored, and every counter that is filled is exact.
    func checkNothingIsForgotten(in state: LedgerState) throws(Violation) {
        for (id, payment) in payments {
            let keys = [RecordKey(.id, bits: id.rawValue)] + payment.references.map { RecordKey(.key, bits: $0.digest) }
            try require(keys.allSatisfy { !state.records[bytes: $0].isEmpty }, "index: a stored payment is forgotten")
        }
        for entry in state.profiles.counters.entries where entry.filling == nil {
            try require(entry.isExact(at: latestEvent), "counters: a count is forgotten")
        }
    }
}
