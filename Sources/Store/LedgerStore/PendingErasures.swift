package import Ledger

/// The erasures that a replay has yet to come to.
///
/// An erasure deletes the customer's own payments, but other customers' transfers to that customer stay stored. A replay
/// makes the erased account again from them. So it must erase too, before the customer can return as a new one.
///
/// The state has the time of each erasure, and the history has the time of each payment that came live. An imported payment
/// has its own time instead. But if it is the erased customer's, it came after the erasure, or it would be deleted.
package struct PendingErasures {
    /// Oldest first.
    private var erasures: ArraySlice<Erasure> = []
    /// For each customer among them, the number and time of the latest erasure.
    private var latest: [UInt64: (number: UInt64, timeMicroseconds: Int64)] = [:]
    private var lastNumber: UInt64 = 0

    package init(_ known: [Erasure] = []) { add(known) }

    var count: Int { erasures.count }

    /// - Parameter known: oldest first. Those that were added before are left out.
    mutating func add(_ known: [Erasure]) {
        for erasure in known where erasure.number > lastNumber {
            erasures.append(erasure)
            for key in erasure.userKeys { latest[key] = (erasure.number, erasure.timeMicroseconds) }
            lastNumber = erasure.number
        }
    }

    /// Removes the erasures that came before the payment, and returns their customers.
    package mutating func removeUsers(erasedBefore payment: HistoryTransaction, isImport: Bool) -> [UInt64] {
        guard !erasures.isEmpty else { return [] }
        let time = payment.acceptedAtMicroseconds
        var ownErasure: UInt64 = 0
        // Entries have equal times while the leader's clock is behind.
        if let own = latest[payment.userKey], isImport || own.timeMicroseconds <= time { ownErasure = own.number }
        return removeUsers { $0.number <= ownErasure || $0.timeMicroseconds < time }
    }

    mutating func removeUsers(while isDue: (Erasure) -> Bool) -> [UInt64] {
        var users: [UInt64] = []
        while let erasure = erasures.first, isDue(erasure) {
            erasures.removeFirst()
            for key in erasure.userKeys where latest[key]?.number == erasure.number { latest[key] = nil }
            users += erasure.profileKeys
        }
        return users
    }
}
