public import API
import Basics
public import Coordinator
import Ledger
public import LedgerStore
import Raft
import Security

/// Reads that decrypt one payment after the other. Each has a bound, and says how far it has come.
extension PaymentService {
    /// Beside decisions most of it is rest.
    private var scanTime: Duration { store.backgroundShare.isGivingWay ? .seconds(2) : .milliseconds(500) }
    private static let busiestAmong = 20_000

    public func scan(
        _ query: TransactionQuery, _ sieve: PaymentSieve
    ) async throws(BackendError) -> (Page<TransactionView, TransactionCursor>, ScanProgress) {
        var filter = query.filter
        filter.userKeys = query.userID.map { blindIndex.keys(of: $0, in: .user) } ?? []
        let result = try await coordinator.query(query.consistency) {
            try await $0.scan(
                filter, sieve, limit: query.limit, after: query.after, for: scanTime, atLeast: $1, deadline: $2)
        }
        return (Page(try result.found.map(view), next: result.next), result.scanned)
    }

    public func totals(_ query: TransactionQuery) async throws(BackendError) -> ActivityTotals {
        try await coordinator.query(query.consistency) {
            try await $0.totals(query.filter, after: query.after, for: scanTime, atLeast: $1, deadline: $2)
        }
    }

    public func busiest(_ query: TransactionQuery) async throws(BackendError) -> BusiestOrigins {
        try await coordinator.query(query.consistency) {
            try await $0.busiest(
                query.filter, limit: query.limit, amongNewest: Self.busiestAmong, atLeast: $1, deadline: $2)
        }
    }
}
