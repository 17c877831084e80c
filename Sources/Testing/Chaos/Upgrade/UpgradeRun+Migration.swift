import API
import Foundation

/// What clients notice of the migration that follows an upgrade.
extension UpgradeRun {
    private static let paymentsPerDevice = 50
    /// The longest that a payment may take when the upgrade is finished: an election.
    private static let limitMilliseconds = 150.0
    /// How much the 99th percentile may rise.
    private static let allowedFactor = 1.1
    private static let window = Duration.seconds(20)

    /// Stores payments with the released version, finishes the upgrade, and kills a node while it migrates them.
    func migrate(_ payments: Int) async throws {
        let devices = payments / Self.paymentsPerDevice
        load.device = { "device \($0 % devices)" }
        acknowledged += try await load.ingest(devices * Self.paymentsPerDevice, at: cluster.nodes).acknowledged
        // What follows comes from a device of its own.
        load.device = { _ in "another device" }
        let stored = acknowledged
        // Digests of so many payments take a while.
        for node in cluster.nodes { try await restart(node, with: .today, verifies: false) }
        try await verify("all nodes run today's version")

        let before = try await measure("before the finish", windows: 3)
        let singles = try load.start(.singles, at: cluster.nodes)
        let probe = DiskProbe(directory: cluster.layout.run)
        try await Task.sleep(for: .seconds(2))
        try await finish()
        try await Task.sleep(for: .seconds(2))
        let atFinish = try await end(singles)
        let flush = probe.end()
        acknowledged += atFinish.acknowledged
        expect(
            "the longest payment at the finish took \(atFinish.max_ms) ms, two flushes up to \(flush) ms",
            atFinish.max_ms - flush <= Self.limitMilliseconds)

        try await killInTheMiddle()
        // A few payments are migrated before a window is over.
        var during: [Double] = []
        while during.count < 3 {
            let values = try await measure("during the migration", windows: 1)
            guard try await left() > 0 else { break }
            during += values
        }
        try await awaitMigration()
        let after = try await measure("after it", windows: 3)
        for (what, values) in [("during the migration", during), ("after it", after)] where !values.isEmpty {
            let factor = ReplayLoad.median(values) / ReplayLoad.median(before)
            expect(
                "p99 \(what) is \((factor * 100).rounded() / 100) times that before", factor <= Self.allowedFactor)
        }
        try await findByDevice(devices, stored)
        try await verify("the migration is finished")
    }

    /// The 99th percentiles of windows with 200 single payments a second, milliseconds.
    private func measure(_ what: String, windows: Int) async throws -> [Double] {
        var values: [Double] = []
        for _ in 0..<windows {
            let singles = try load.start(.singles, at: cluster.nodes)
            try await Task.sleep(for: Self.window)
            let result = try await end(singles)
            acknowledged += result.acknowledged
            values.append(result.p99_ms)
        }
        say("  p99 \(what): \(ReplayLoad.spread(values)), \(try await left()) payments left to migrate")
        return values
    }

    /// Payments that the nodes have yet to migrate, all together.
    private func left() async throws -> Int {
        var sum = 0
        for node in cluster.nodes { sum += try await left(node) }
        return sum
    }

    private func left(_ node: Int) async throws -> Int {
        guard try await cluster.query(node, "SELECT to_regclass('background_steps') IS NOT NULL") == "t" else {
            return 0
        }
        let sum = try await cluster.query(
            node, "SELECT coalesce(sum(total - done + 1), 0) FROM background_steps WHERE NOT is_finished")
        return Int(sum) ?? 0
    }

    private func awaitMigration() async throws {
        let isOver = try await holds(within: 7_200, every: 500) { try await left() == 0 }
        guard isOver else { throw ChaosError.late("the migration does not end") }
    }

    private func killInTheMiddle() async throws {
        let node = cluster.nodes[2]
        let before = try await left(node)
        try await cluster.killNode(node)
        try await bringBack(node)
        let after = try await left(node)
        expect(
            "node \(node) was killed with \(before) payments left to migrate, and went on with \(after)",
            before > 0 && after <= before)
    }

    /// Every payment is linked once on each node, and a sample of devices gives all of its payments.
    private func findByDevice(_ devices: Int, _ stored: Int) async throws {
        struct Page: Decodable {
            let transactions: [Payment]
            struct Payment: Decodable { let deviceID: String? }
        }
        for node in cluster.nodes {
            let linked = try await cluster.query(
                node, "SELECT sum(octet_length(entries)) / 32 - (SELECT transactions FROM ledger) FROM payment_links")
            expect("node \(node) has linked each payment once", linked == "0")
            var milliseconds: [Double] = []
            var wrong = 0
            for sample in 0..<100 {
                let name = "device \(sample * 7_919 % devices)"
                let start = ContinuousClock.now
                let path = "/transactions?limit=1000&device_id=\(name.replacing(" ", with: "%20"))"
                let page: Page? = await cluster.get(path, at: node)
                milliseconds.append(Double((ContinuousClock.now - start) / .microseconds(1)) / 1_000)
                let isWhole = page?.transactions.count == Self.paymentsPerDevice
                if !isWhole || page?.transactions.contains(where: { $0.deviceID != name }) != false { wrong += 1 }
            }
            expect(
                "node \(node) finds the \(Self.paymentsPerDevice) payments of a device in "
                    + "\(ReplayLoad.spread(milliseconds)), 100 devices of \(stored) payments, \(wrong) wrong",
                wrong == 0)
        }
    }
}
