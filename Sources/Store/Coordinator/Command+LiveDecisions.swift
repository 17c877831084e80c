package import Ledger

extension Command {
    /// A request with more payments is bulk work itself.
    package static let paymentsOfLiveRequest = 10

    /// Whether it has payments that background work gives way to.
    package var hasLiveDecisions: Bool {
        guard case .transactions(_, let groups, _) = self else { return false }
        return groups.contains { (1...Self.paymentsOfLiveRequest).contains($0.records.count) }
    }
}
