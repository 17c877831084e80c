package import Ledger

extension Command {
    /// A request with more payments is bulk work itself.
    package static let paymentsOfLiveRequest = 10

    /// The number of its requests that background work gives way to.
    package var liveRequestCount: Int {
        guard case .transactions(_, let groups, _) = self else { return 0 }
        return groups.count { (1...Self.paymentsOfLiveRequest).contains($0.records.count) }
    }

    /// The payments of its other requests, and of the larger batches of streams.
    package var batchedPaymentCount: Int {
        guard case .transactions(_, let groups, _) = self else { return 0 }
        var count = 0
        for group in groups where group.records.count > Self.paymentsOfLiveRequest { count += group.records.count }
        return count
    }
}
