package import Ledger

extension Command {
    /// The most payments in a request for which a customer is assumed to wait. A larger request counts as bulk work.
    package static let paymentsOfLiveRequest = 10

    /// The number of the command's requests that background work gives way to.
    package var liveRequestCount: Int {
        guard case .transactions(_, let groups, _) = self else { return 0 }
        return groups.count { (1...Self.paymentsOfLiveRequest).contains($0.records.count) }
    }

    /// The number of payments in the command's larger requests and batches of streams.
    package var batchedPaymentCount: Int {
        guard case .transactions(_, let groups, _) = self else { return 0 }
        var count = 0
        for group in groups where group.records.count > Self.paymentsOfLiveRequest { count += group.records.count }
        return count
    }
}
