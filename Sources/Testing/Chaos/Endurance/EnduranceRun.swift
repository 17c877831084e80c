import API
import Foundation
import HTTPSClient

/// Long runs under a steady load: what clients notice while members come and go, and what nodes take of memory and
/// disk.
package final class EnduranceRun: LongRun {
    package enum Stage: String, Sendable, CaseIterable {
        case grow, replace, transfer, stop, absent, volume
    }

    /// How much the stages do.
    package struct Extent: Sendable {
        var transfers = 10
        var stops = 5
        /// The time in which latencies are measured before and after a node comes back.
        var windowSeconds = 60.0
        var absentPayments = 1_000_000
        var volumePayments = 5_000_000
        var volumeStep = 250_000

        package static let full = Extent()
        package static let short = Extent(
            transfers: 3, stops: 2, windowSeconds: 10, absentPayments: 400_000, volumePayments: 100_000,
            volumeStep: 50_000)
    }

    let extent: Extent
    let directory: String

    private init(
        _ cluster: TestCluster, _ extent: Extent, directory: String, say: @escaping @Sendable (String) -> Void
    ) {
        self.extent = extent
        self.directory = directory
        super.init(cluster, say: say)
    }

    /// Returns what did not hold.
    /// - Parameter directory: for the drawing of `volume`.
    package static func perform(
        _ stages: [Stage], _ extent: Extent, settings: TestCluster.Settings, directory: String,
        say: @escaping @Sendable (String) -> Void
    ) async throws -> [String] {
        try ClusterHome.makeDirectory(directory, permissions: 0o755)
        var settings = settings
        settings.spares = [4, 5]
        // The least that a node may keep, so that a node that was away for long needs a snapshot.
        settings.logRetainedBytes = 64 << 20
        return try await TestCluster.with(settings) { cluster in
            let run = EnduranceRun(cluster, extent, directory: directory, say: say)
            for stage in stages {
                say(stage.rawValue)
                try await run.perform(stage)
                try await run.verify()
            }
            return run.failures
        }
    }

    private func perform(_ stage: Stage) async throws {
        switch stage {
        case .grow: try await grow()
        case .replace: try await replace()
        case .transfer: try await transfer()
        case .stop: try await stop()
        case .absent: try await absent()
        case .volume: try await volume()
        }
    }

    // MARK: Stages

    /// From three nodes to five and back. The leader is one of those that are removed.
    private func grow() async throws {
        try await underLoad(at: cluster.nodes) { [self] in
            for node in cluster.settings.spares {
                try await cluster.makeNode(node, joins: true)
                let seconds = try await timed { try await cluster.add(node, seconds: 900) }
                say("  node \(node) was added in \(seconds) s")
            }
            try await verify(at: cluster.nodes + cluster.settings.spares)
            try await cluster.change("POST", "/cluster/leader", body: "{\"target\":5}", at: cluster.nodes)
            for node in cluster.settings.spares.reversed() {
                let seconds = try await timed { try await cluster.remove(node) }
                say("  node \(node) was removed in \(seconds) s")
            }
        }
    }

    /// A node is lost with its disk, first a follower, then the leader.
    private func replace() async throws {
        for isLeader in [false, true] {
            let leader = try await cluster.awaitLeader()
            let victim = isLeader ? leader : cluster.nodes.first { $0 != leader }!
            try await underLoad(at: cluster.others(than: victim)) { [self] in
                try await cluster.loseDisk(victim)
                let seconds = try await timed { try await cluster.replace(victim, seconds: 900) }
                say("  node \(victim), \(isLeader ? "the leader" : "a follower"), was replaced in \(seconds) s")
            }
        }
    }

    private func transfer() async throws {
        var pauses: [Double] = []
        var waits: [Bool: [Double]] = [true: [], false: []]
        let batches = try load.start(.batches, at: cluster.nodes)
        for _ in 0..<extent.transfers {
            for hasTransfer in [true, false] {
                let singles = try load.start(.singles, at: cluster.nodes)
                try await Task.sleep(for: .seconds(2))
                if hasTransfer {
                    let answer = try await cluster.change("POST", "/cluster/leader", body: "{}", at: cluster.nodes)
                    pauses.append(answer.decoded(TransferReceipt.self)?.pauseMs ?? .infinity)
                }
                try await Task.sleep(for: .seconds(1))
                waits[hasTransfer]!.append(try await end(singles).max_ms)
            }
        }
        try await end(batches)
        say("  from the request until another node leads: \(ReplayLoad.spread(pauses))")
        for (hasTransfer, waits) in waits {
            say(
                "  the longest payment in 3 s \(hasTransfer ? "with" : "without") a transfer: \(ReplayLoad.spread(waits))"
            )
        }
        expect("no transfer took more than 100 ms", pauses.allSatisfy { $0 <= 100 })
        // The median, because other work on the machine delays payments too.
        expect("the median of the longest payments is at most 100 ms", ReplayLoad.median(waits[true]!) <= 100)
    }

    /// The leader is stopped in good order, and started again.
    private func stop() async throws {
        var waits: [Double] = []
        var handovers = 0
        for _ in 0..<extent.stops {
            let leader = try await cluster.awaitLeader()
            let logBytes = cluster.log(of: leader).count
            let singles = try load.start(.singles, at: cluster.others(than: leader))
            try await Task.sleep(for: .seconds(2))
            try await cluster.stopNode(leader)
            try await Task.sleep(for: .seconds(1))
            waits.append(try await end(singles).max_ms)
            let log = String(decoding: cluster.log(of: leader).dropFirst(logBytes), as: UTF8.self)
            if log.contains("another node leads") { handovers += 1 }
            try cluster.startNode(leader)
            try await awaitReady(cluster.nodes)
        }
        say("  the longest payment at the other nodes: \(ReplayLoad.spread(waits))")
        expect("each time another node led before the leader stopped", handovers == extent.stops)
    }

    /// A follower is away while many payments arrive, and comes back by a snapshot.
    private func absent() async throws {
        let leader = try await cluster.awaitLeader()
        let victim = cluster.nodes.first { $0 != leader }!
        let others = cluster.others(than: victim)
        let window = extent.windowSeconds
        func latency(_ words: String, _ work: () async throws -> Void) async throws -> Double {
            let loads = [try load.start(.singles, at: others), try load.start(.batches, at: others)]
            try await work()
            let p99 = try await end(loads[0]).p99_ms
            try await end(loads[1])
            say("  p99 \(p99) ms \(words)")
            return p99
        }
        try await load.ingest(extent.absentPayments / 4, at: cluster.nodes)
        try await Task.sleep(for: .seconds(window / 2))
        let fresh = try await latency("with three nodes and few payments") {
            try await Task.sleep(for: .seconds(window))
        }
        let before = await cluster.view(victim)
        try await cluster.killNode(victim)
        try await load.ingest(extent.absentPayments, at: others)
        let isCompacted = await holds(within: 60, every: 500) {
            await cluster.view(leader)?.firstIndex ?? 0 > before?.lastIndex ?? .max
        }
        expect("the leader's log begins behind the end of the follower's", isCompacted)
        // The comparison has the same payments stored, the same load, and nothing else going on.
        try await Task.sleep(for: .seconds(window / 2))
        let alone = try await latency("before node \(victim) comes back") {
            try await Task.sleep(for: .seconds(window))
        }
        let during = try await latency("while it comes back") {
            try await Task.sleep(for: .seconds(3))
            let seconds = try await timed { try await bringBack(victim) }
            say("  node \(victim) was ready after \(seconds) s")
            try await Task.sleep(for: .seconds(3))
        }
        let after = try await latency("afterwards") { try await Task.sleep(for: .seconds(window)) }
        say(
            "  \(Self.ratio(during, fresh)) times that of the beginning, \(Self.ratio(during, after)) times that afterwards"
        )
        let life = await cluster.view(victim)?.identity?.life
        expect("the node is in its old life", life != nil && life == before?.identity?.life)
        expect("p99 is \(Self.ratio(during, alone)) times that before, at most twice", during <= 2 * alone)
    }

    /// Memory and disk of each node while millions of payments are stored.
    private func volume() async throws {
        var curves = VolumeCurves()
        say(VolumeCurves.header)
        var count = 0
        var rate = 0.0
        while true {
            for node in cluster.nodes {
                let figures = try await curves.measure(node, in: cluster, payments: count)
                say(figures.line(rate: node == cluster.nodes[0] ? rate : nil))
            }
            if count >= extent.volumePayments { break }
            let result = try await load.ingest(extent.volumeStep, at: cluster.nodes)
            count += result.acknowledged
            rate = result.tx_per_s
            if result.errors > 0 { expect("no errors", false) }
        }
        let path = directory + "/endurance.svg"
        try curves.draw(to: path)
        say("  drawing: \(path)")
    }

    // MARK: Checks

    /// Two clients post while `work` is done. They know only these nodes.
    private func underLoad(at nodes: [Int], _ work: () async throws -> Void) async throws {
        let loads = [try load.start(.singles, at: nodes), try load.start(.batches, at: nodes)]
        try await Task.sleep(for: .seconds(3))
        try await work()
        try await Task.sleep(for: .seconds(3))
        for load in loads { try await end(load) }
    }

    private func timed(_ work: () async throws -> Void) async throws -> Double {
        let began = ContinuousClock.now
        try await work()
        return ((ContinuousClock.now - began) / .milliseconds(100)).rounded() / 10
    }

    private static func ratio(_ value: Double, _ other: Double) -> Double { (value / other * 100).rounded() / 100 }
}
