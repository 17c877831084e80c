import Detection
package import Security

/// Says which payments retention or one of the newest erasures has deleted, or would have.
///
/// A topic brings a payment again with every change of its row, with a mirror's copy and after a reset. Its readers leave
/// out expired payments and the dead letters of erased customers, and deliveries leave out all deleted payments. The leader
/// keeps erased payments from being stored again: see `LedgerState.wasErased`.
public struct DeletedPayments: Sendable {
    /// When each customer was last erased, by the user key.
    private var erasureTimes: [UInt64: Int64] = [:]
    /// Payments before this time have expired, whatever their label.
    private var cutoffMicroseconds = Int64.min
    private var heldUsers: Set<UInt64> = []

    /// Contains no payment.
    public init() {}

    /// - Parameter earliest: the caller will ask about no payment before this time.
    public init(_ privacy: PrivacyState, since earliest: Int64, at now: Int64) {
        for erasure in privacy.erasures.reversed().prefix(while: { $0.timeMicroseconds >= earliest }) {
            for key in erasure.userKeys where erasureTimes[key] == nil { erasureTimes[key] = erasure.timeMicroseconds }
        }
        guard let policy = privacy.retention, let expired = privacy.expiredBeforeMicroseconds else { return }
        // A majority has agreed on the time of a deletion, whereas this clock may be wrong.
        cutoffMicroseconds = min(expired, policy.cutoff(for: .fraud, at: now), policy.cutoff(for: .legitimate, at: now))
        if earliest < cutoffMicroseconds { heldUsers = Set(privacy.heldUsers) }
    }

    public func contains(paymentOf userKey: UInt64, references: ReferenceKeys = ReferenceKeys(), at time: Int64) -> Bool
    {
        if isErased(userKey, since: time) || references.contains(where: { isErased($0.guestKey, since: time) }) {
            return true
        }
        return hasExpired(paymentOf: userKey, at: time)
    }

    public func hasExpired(paymentOf userKey: UInt64, at time: Int64) -> Bool {
        time < cutoffMicroseconds && !heldUsers.contains(userKey)
    }

    /// Whether an erasure would have deleted the letter, had it been made when its record was written.
    package func contains(
        _ letter: DeadLetter, in partition: StreamPartition, writtenAt time: Int64, _ sealer: Sealer,
        _ blindIndex: BlindIndex
    ) -> Bool {
        guard !erasureTimes.isEmpty else { return false }
        let guests = letter.paymentNames(in: partition, sealer).map {
            IdempotencyKey(reference: $0, blindIndex).guestKey
        }
        return (letter.users(in: partition, sealer, blindIndex) + guests).contains { isErased($0, since: time) }
    }

    private func isErased(_ key: UInt64, since time: Int64) -> Bool { erasureTimes[key].map { time <= $0 } ?? false }
}

extension IdempotencyKey {
    /// The key of a reference in the erasure of a guest. A guest's user key comes from the payment's id, and each record
    /// of a topic gets another id, so only the reference shows that a later record is the same guest's.
    package var guestKey: UInt64 { UInt64(truncatingIfNeeded: digest) }
}
