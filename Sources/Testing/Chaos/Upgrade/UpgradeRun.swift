import API
import Foundation
import HTTPSClient

/// Takes a cluster from a released version to today's and back, node by node, while payments are posted; then finishes
/// the upgrade.
package final class UpgradeRun: LongRun {
    /// The longest that a payment at another node may take while a node is restarted, beyond the waits for the machine.
    private static let limitMilliseconds = 150.0

    enum Program: String {
        case released = "the released version"
        case today = "today's version"

        var other: Program { self == .released ? .today : .released }
    }

    private let released: String
    private var waits: [Double] = []
    private var machineWaits: [Double] = []
    var acknowledged = 0

    private init(_ cluster: TestCluster, released: String, say: @escaping @Sendable (String) -> Void) {
        self.released = released
        super.init(cluster, say: say)
    }

    /// Returns what did not hold.
    /// - Parameters:
    ///   - released: the path of the released program.
    ///   - needsSnapshots: store so many payments first that a node which joins needs a snapshot.
    ///   - isTimed: whether a restart may delay payments only by `limitMilliseconds`.
    ///   - payments: store so many, and measure what migrating them costs, instead of going back and forth.
    package static func perform(
        from released: String, rounds: Int, needsSnapshots: Bool, isTimed: Bool, payments: Int?,
        settings: TestCluster.Settings, say: @escaping @Sendable (String) -> Void
    ) async throws -> [String] {
        var settings = settings
        settings.firstProgram = released
        settings.logRetainedBytes = 64 << 20
        return try await TestCluster.with(settings) { cluster in
            let run = UpgradeRun(cluster, released: released, say: say)
            if let payments {
                try await run.migrate(payments)
            } else {
                try await run.perform(rounds: rounds, needsSnapshots: needsSnapshots, isTimed: isTimed)
            }
            return run.failures
        }
    }

    private func perform(rounds: Int, needsSnapshots: Bool, isTimed: Bool) async throws {
        try await storeRulesOfFirstLanguage()
        if needsSnapshots { try await ingestUntilLogsBeginLater() }
        for round in 1...rounds {
            say("round \(round) of \(rounds)")
            for program in [Program.today, .released] {
                // Another node is the first each time, the leader or not.
                let order = cluster.nodes.indices.map { cluster.nodes[($0 + round) % cluster.nodes.count] }
                for (place, node) in order.enumerated() {
                    try await restart(node, with: program)
                    guard round == 1, place == 0 else { continue }
                    // Versions are mixed now.
                    if program == .today { try await refuseToFinish(while: order[1]) }
                    if needsSnapshots { try await replace(order[1], with: program.other) }
                    try await killWhileItStarts(node, with: program)
                }
            }
        }
        for node in cluster.nodes { try await restart(node, with: .today) }
        say("  the longest payment while a node was restarted: \(ReplayLoad.spread(waits))")
        say("  the waits for disk and cores meanwhile: \(ReplayLoad.spread(machineWaits))")
        if isTimed {
            expect(
                "no payment took more than \(Int(Self.limitMilliseconds)) ms longer than disk and cores",
                zip(waits, machineWaits).allSatisfy { $0 - $1 <= Self.limitMilliseconds })
        }
        try await expectNamedRules()
        try await finish()
        try await expectConvertedRules()
        try await verify("the upgrade is finished")
        try await refuseTheReleased(cluster.nodes[0])
        try await admitNoReleased(cluster.nodes[1])
        try await count()
    }

    // MARK: Steps

    private func use(_ program: Program, for node: Int) {
        cluster.setProgram(program == .released ? released : cluster.settings.binary, of: node)
    }

    /// As an operator upgrades a node: stopped in good order, started with the other program.
    func restart(_ node: Int, with program: Program, verifies: Bool = true) async throws {
        let singles = try load.start(.singles, at: cluster.others(than: node))
        let disk = DiskProbe(directory: cluster.layout.run)
        let cores = try CoreProbe(processes: cluster.others(than: node).compactMap { cluster.processes.node($0)?.pid })
        try await Task.sleep(for: .seconds(1))
        try await cluster.stopNode(node)
        use(program, for: node)
        try await bringBack(node)
        let result = try await end(singles)
        waits.append(result.max_ms)
        let (forDisk, forCores) = (disk.end(), CoreProbe.longestWait(in: cores.end(), within: result.max_ms))
        machineWaits.append(forDisk + forCores)
        acknowledged += result.acknowledged
        let what =
            "node \(node) runs \(program.rawValue), longest payment \(Int(result.max_ms)) ms "
            + "(disk \(Int(forDisk)), cores \(Int(forCores)))"
        if verifies { try await verify(what) } else { say("  \(what)") }
    }

    /// A node loses its disk while versions are mixed, and gets a snapshot from a leader of the other version.
    private func replace(_ node: Int, with program: Program) async throws {
        let others = cluster.others(than: node)
        let giver = others.first { runs($0, program.other) }!
        try await lead(giver)
        try await cluster.loseDisk(node)
        try await cluster.replace(node, seconds: 900)
        try await awaitReady([node])
        let log = String(decoding: cluster.log(of: node), as: UTF8.self)
        expect("node \(node) got a snapshot from node \(giver)", log.contains("snapshot installed"))
        try await verify("node \(node), with \(program.rawValue), was replaced while versions were mixed")
    }

    private func ingestUntilLogsBeginLater() async throws {
        for _ in 0..<20 {
            acknowledged += try await load.ingest(200_000, at: cluster.nodes).acknowledged
            var first: [UInt64] = []
            for node in cluster.nodes { first.append(await cluster.view(node)?.firstIndex ?? 0) }
            if first.allSatisfy({ $0 > 1 }) { return }
        }
        throw ChaosError.late("the nodes' logs still begin at the first entry")
    }

    private func lead(_ node: Int) async throws {
        guard try await cluster.awaitLeader() != node else { return }
        try await cluster.change("POST", "/cluster/leader", body: "{\"target\":\(node)}", at: cluster.nodes)
    }

    private func runs(_ node: Int, _ program: Program) -> Bool {
        (cluster.program(of: node) == released) == (program == .released)
    }

    /// Killed at moments that a start passes through, and started again.
    private func killWhileItStarts(_ node: Int, with program: Program) async throws {
        try await cluster.stopNode(node)
        for milliseconds in [20, 100, 300, 700] {
            try cluster.startNode(node)
            try await Task.sleep(for: .milliseconds(milliseconds))
            try await cluster.killNode(node)
        }
        try await bringBack(node)
        try await verify("node \(node) was killed four times while it started with \(program.rawValue)")
    }

    private func refuseToFinish(while node: Int) async throws {
        let leader = cluster.nodes.first { runs($0, .today) }!
        try await lead(leader)
        var refusal = ""
        // A new leader has yet to hear from the others.
        let isRefused = try await holds(within: 10, every: 200) {
            let response = try await cluster.request("POST", "/cluster/upgrade/finish", at: leader, seconds: 20)
            refusal = "\(response.status) \(response.problem)"
            return response.status == 409 && refusal.contains("node \(node) runs")
        }
        expect("the upgrade can't be finished while node \(node) runs the released version: \(refusal)", isRefused)
    }

    func finish() async throws {
        let before = await cluster.view(cluster.nodes[0])
        let response = try await cluster.change("POST", "/cluster/upgrade/finish", at: cluster.nodes)
        let receipt = response.decoded(UpgradeReceipt.self)
        expect("the upgrade from \(receipt?.from ?? "-") to \(receipt?.to ?? "-") is finished", receipt?.index != nil)
        let isFinished = await holds(within: 10, every: 50) {
            for node in cluster.nodes {
                guard let view = await cluster.view(node), view.clusterVersion == view.version,
                    view.clusterVersion != before?.clusterVersion
                else { return false }
            }
            return true
        }
        expect("every node keeps to the new version", isFinished)
    }

    private func refuseTheReleased(_ node: Int) async throws {
        try await cluster.stopNode(node)
        let logBytes = cluster.log(of: node).count
        use(.released, for: node)
        try cluster.startNode(node)
        cluster.expectEnd(of: node)
        let hasEnded = await holds(within: 20, every: 50) { !cluster.isNodeRunning(node) }
        let log = String(decoding: cluster.log(of: node).dropFirst(logBytes), as: UTF8.self)
        let reasons = log.split(separator: "\n").filter { $0.contains("format version") }
        expect("the released version refuses to start: \(reasons.first ?? "-")", hasEnded && reasons.count == 1)
        try await cluster.killNode(node)
        use(.today, for: node)
        try await bringBack(node)
        try await verify("node \(node) runs today's version again")
    }

    /// A node of the released version that lost its disk may not return to an upgraded cluster.
    private func admitNoReleased(_ node: Int) async throws {
        try await cluster.loseDisk(node)
        use(.released, for: node)
        let logBytes = cluster.log(of: node).count
        try await cluster.startEmpty(node)
        let isTold = await holds(within: 20, every: 100) {
            String(decoding: cluster.log(of: node).dropFirst(logBytes), as: UTF8.self).contains(
                "was upgraded to version")
        }
        expect("an empty node of the released version is not admitted, and its log says why", isTold)
        try await cluster.killNode(node)
        use(.today, for: node)
        try await cluster.replace(node, seconds: 900)
        try await verify("node \(node) is back with today's version")
    }

    // MARK: Checks

    /// Every payment that was acknowledged is in each database once.
    private func count() async throws {
        for node in cluster.nodes {
            let stored = Int(try await cluster.query(node, "SELECT count(*) FROM transactions")) ?? 0
            expect("node \(node) has \(stored) payments, \(acknowledged) were acknowledged", stored == acknowledged)
        }
    }
}
