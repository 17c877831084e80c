import HTTPSClient

/// Faults that clients cause.
extension ClusterFault {
    /// Hundreds of clients pay at once. Nodes may answer 429, and are excused for nothing else. A fast machine may take
    /// all payments.
    static let overload = ClusterFault("overload") { site in
        guard let checkouts = site.checkouts else { throw ChaosError.missing("overload needs a run with checkouts") }
        let client = site.cluster.client
        site.atEnd { try await client.run { await checkouts.endBurst() } }
        try await client.run { checkouts.beginBurst() }
        // The handshakes come first.
        _ = try await holds(within: 30) { try await client.run { checkouts.burstCounts.taken > 0 } }
        return {
            let counts = try await client.run { checkouts.burstCounts }
            return counts.taken == 0 ? nil : "\(counts.taken) more payments were taken, \(counts.refused) got 429"
        }
    }
}
