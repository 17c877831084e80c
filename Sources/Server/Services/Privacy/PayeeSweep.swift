import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft
import Security

/// Finds other customers' transfers to erased customers, and proposes a `PayeeErasure` for each page of them.
///
/// A transfer that is done is not found again. So a new leader simply begins again, and so does a restored cluster.
struct PayeeSweep {
    private var erasures: ArraySlice<Erasure>
    private var cursor: TransactionCursor?

    init(for erasures: [Erasure]) { self.erasures = erasures.filter { $0.possiblePayeeKey != nil }[...] }

    var isDone: Bool { erasures.isEmpty }

    /// Returns the number of transfers.
    mutating func step(_ coordinator: Coordinator) async throws -> Int {
        guard let erasure = erasures.first else { return 0 }
        var filter = TransactionFilter()
        filter.merchantIDKey = erasure.possiblePayeeKey
        let page = try await coordinator.store.transactions(
            filter, limit: PayeeErasure.maximumCount, after: cursor, atLeast: coordinator.stateIndex,
            deadline: .now + .seconds(60))
        // A later transfer goes to the customer who has returned. A merchant with the same id is somebody else.
        let transfers = try page.transactions.filter { stored in
            let payment = try coordinator.open(stored.body, of: stored.id)
            return stored.acceptedAtMicroseconds <= erasure.timeMicroseconds
                && payment.channel == PaymentChannel.transfer.name
                && payment.merchantID.map { coordinator.blindIndex.index($0, in: .user) } == erasure.userKeys[0]
        }
        if !transfers.isEmpty { try await coordinator.change(PayeeErasure(transfers: transfers.map(\.id))) }
        cursor = page.next
        if cursor == nil { erasures.removeFirst() }
        return transfers.count
    }
}
