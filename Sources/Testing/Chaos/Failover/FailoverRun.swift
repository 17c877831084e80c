import API
import Basics
import HTTPSClient

/// Takes the leader away again and again, and measures for how long no payment is acknowledged.
package struct FailoverRun: Sendable {
    private let kinds: [FailoverKind]
    private let rounds: Int
    private let settings: TestCluster.Settings
    private let seed: UInt64
    private let say: @Sendable (String) -> Void

    package init(
        _ kinds: [FailoverKind], rounds: Int, settings: TestCluster.Settings, seed: UInt64,
        say: @escaping @Sendable (String) -> Void
    ) {
        self.kinds = kinds
        self.rounds = rounds
        self.settings = settings
        self.seed = seed
        self.say = say
    }

    package func perform() async throws -> [FailoverSample] {
        var settings = settings
        settings.hasCheckouts = true
        for kind in kinds { settings.shims.formUnion(kind.fault.shims) }
        return try await TestCluster.with(settings) { cluster in
            var samples: [FailoverSample] = []
            for kind in kinds {
                samples.append(try await sample(kind, in: cluster))
                say(samples.last!.line)
            }
            return samples
        }
    }

    private func sample(_ kind: FailoverKind, in cluster: TestCluster) async throws -> FailoverSample {
        let prober = try await cluster.client.run {
            FailoverProber(client: cluster.client, token: cluster.ingestToken, payments: .business(customers: 50_000))
        }
        var sample = FailoverSample(kind: kind)
        for round in 1...rounds {
            let site = FaultSite(
                cluster: cluster, tag: "fault-\(kind.rawValue)-\(round)", seed: seed &+ UInt64(round))
            let result: (pause: Double, evidence: String?)
            do {
                result = try await pause(kind, at: site, prober)
                try await cluster.client.run { await prober.stop() }
            } catch {
                try? await site.end()
                throw error
            }
            try await site.end()
            if result.evidence == nil { sample.toothless += 1 } else { sample.pauses.append(result.pause) }
            say("  \(kind.rawValue) \(round) of \(rounds): \(result.pause) ms, \(result.evidence ?? "had no effect")")
        }
        (sample.posts, sample.failed, sample.firstFailure) = try await cluster.client.run {
            (prober.posts, prober.failures, prober.firstFailure)
        }
        return sample
    }

    /// One round. The fault still lasts when it returns.
    private func pause(
        _ kind: FailoverKind, at site: FaultSite, _ prober: FailoverProber
    ) async throws -> (Double, String?) {
        let cluster = site.cluster
        guard await cluster.waitUntilReady(cluster.nodes, seconds: 60) else {
            throw ChaosError.late("not all nodes are ready before a round of \(kind.rawValue)")
        }
        let leader = try await cluster.awaitLeader()
        let others = cluster.others(than: leader)
        func flow() async throws {
            try await cluster.client.run {
                guard await prober.flow(seconds: 20) else {
                    throw ChaosError.late("no payments are acknowledged: \(prober.firstFailure ?? "no answers")")
                }
            }
        }
        let probed = (kind == .transfer ? cluster.nodes : others).map(cluster.endpoint)
        try await cluster.client.run { try await prober.start(at: probed) }
        try await flow()
        let began = FailoverProber.now
        let effect = try await kind.fault.begin(site)
        let isReplaced = await holds(within: 20, every: 20) {
            for node in others {
                if let found = await cluster.view(node)?.leader, found != UInt64(leader) { return true }
            }
            return false
        }
        guard isReplaced else { throw ChaosError.late("node \(leader) still leads after 20 s") }
        try await flow()
        // A second more, for failures that come late.
        try await Task.sleep(for: .seconds(1))
        let evidence = try await effect()
        let times = try await cluster.client.run { prober.acknowledgements.map(\.received) }
        return (FailoverSample.pause(since: began, times), evidence)
    }
}
