import Basics
import Foundation
import HTTPSClient

/// One scenario with one seed, from an empty cluster to a verdict.
package struct ScenarioRun: Sendable {
    private let scenario: Scenario
    private let seed: UInt64
    private var milliseconds: Int { limitMilliseconds ?? scenario.milliseconds }
    /// Nil: every planned fault happens, however late.
    private let limitMilliseconds: Int?
    private let settings: TestCluster.Settings
    /// For the run's history and the nodes' logs.
    private let directory: String
    private let say: @Sendable (String) -> Void

    /// - Parameter milliseconds: how long faults go on; nil: as long as the scenario says.
    package init(
        _ scenario: Scenario, seed: UInt64, milliseconds: Int?, settings: TestCluster.Settings, directory: String,
        say: @escaping @Sendable (String) -> Void
    ) {
        self.scenario = scenario
        self.seed = seed
        limitMilliseconds = milliseconds
        self.settings = settings
        self.directory = directory
        self.say = say
    }

    /// Throws if the run was not possible. What went wrong in it is in the verdict.
    package func perform(isTimed: Bool) async throws -> (verdict: RunVerdict, history: RunHistory) {
        var random = SeededRandom(seed: seed)
        let steps = try scenario.possible(scenario.steps(&random, milliseconds), with: settings.capabilities)
        var settings = settings
        settings.dataMegabytes = scenario.dataMegabytes
        // A database grows by about a megabyte a second, and it takes long to fill a large file system.
        settings.databaseMegabytes = scenario.databaseMegabytes.map { $0 + milliseconds / 1_000 }
        settings.hasCheckouts = true
        settings.hasOffice = scenario.hasOffice
        settings.hasRelays = scenario.hasRelays
        settings.usesKafka = scenario.usesKafka
        settings.hasOwnTopics = scenario.hasOwnTopics
        settings.receivesAlerts = scenario.receivesAlerts
        settings.shims.formUnion(steps.flatMap(\.fault.shims))
        try ClusterHome.makeDirectory(directory, permissions: 0o755)
        let history = try await TestCluster.with(settings) { cluster in
            defer { keepLogs(of: cluster) }
            let recorder = try HistoryRecorder(path: directory + "/history.jsonl")
            recorder.record(.run(scenario: scenario.name, seed: seed, nodes: cluster.nodes))
            try await run(steps, in: cluster, recorder)
            return recorder.history
        }
        return (RunVerdict(history, isTimed: isTimed), history)
    }

    private func run(_ steps: [Scenario.Step], in cluster: TestCluster, _ recorder: HistoryRecorder) async throws {
        let workload = Workload(cluster, recorder, seed: seed)
        let observer = Observer(cluster, recorder)
        let checkouts = CheckoutWorkload(cluster, recorder, seed: seed)
        try await cluster.client.run { try await workload.prepare() }
        try await cluster.client.run { try await checkouts.prepare() }
        let stream = try await cluster.client.run {
            cluster.settings.usesKafka ? try StreamWorkload(cluster, recorder, seed: seed) : nil
        }
        let decisions = try await cluster.client.run {
            cluster.settings.hasOwnTopics ? try DecisionListener(cluster, recorder) : nil
        }
        async let listening: Void? = decisions?.run()
        let flood = try scenario.streamedPerSecond.map {
            try StreamFlood(cluster, perSecond: $0, seconds: milliseconds / 1_000 + 1, seed: seed)
        }

        let office = scenario.hasOffice ? try await Office(cluster, seed: seed) : nil
        async let working: Void = cluster.client.run { await workload.run() }
        async let paying: Void = cluster.client.run { await checkouts.run(perSecond: scenario.checkoutsPerSecond) }
        async let streaming: Void = cluster.client.run { await stream?.run() }
        async let watching: Void = cluster.client.run { await observer.run() }
        let end = limitMilliseconds.map { recorder.now + Int64($0) * 1_000 } ?? .max
        await FaultRunner(cluster: cluster, recorder: recorder, checkouts: checkouts, seed: seed, say: say)
            .run(steps, until: end)
        let healed = recorder.now
        if await !cluster.waitUntilReady(cluster.nodes, seconds: 120) {
            recorder.record(.trouble("not all nodes were ready 120 s after the last fault"))
        }
        // Time for the clients to show that everything works again.
        try await Task.sleep(for: .seconds(4))
        stream?.stop()
        try await cluster.client.run { workload.stop() }
        try await cluster.client.run { checkouts.stop() }
        try await paying
        try await working
        try await streaming
        await note(recorder) { try await flood?.end(recorder) }
        await note(recorder) {
            try await office?.stop()
            for result in try await office?.check() ?? [] { recorder.record(.result(result)) }
        }
        for node in cluster.processes.lost {
            let line = cluster.log(of: node).split(separator: UInt8(ascii: "\n")).last
            recorder.record(
                .trouble("node \(node) has ended by itself: \(String(decoding: line ?? Data(), as: UTF8.self))"))
        }
        await note(recorder) { try await readContent(of: cluster, recorder) }
        await decisions?.end(awaiting: Set(recorder.history.stored.first?.transactions ?? []), seconds: 60)
        await listening
        try await cluster.client.run { observer.stop() }
        try await watching
        if let office, let stored = recorder.history.stored.first, let index = stored.digestIndex,
            let digest = stored.digest
        {
            await note(recorder) {
                for result in try await office.checkRestore(to: index, digest: digest) {
                    recorder.record(.result(result))
                }
            }
        }
        recorder.record(.end(healed: healed, ended: recorder.now))
    }

    private func readContent(of cluster: TestCluster, _ recorder: HistoryRecorder) async throws {
        let seconds = 60.0
        let topics = cluster.settings.usesKafka ? try await TopicReader(cluster) : nil
        await note(recorder) { try await topics?.waitUntilTaken(seconds: seconds) }
        let users = Workload.users(seed) + CheckoutWorkload.checkedUsers
        let stored = try await ContentReader(cluster: cluster, users: users).read(seconds: seconds)
        for record in stored { recorder.record(.stored(record)) }
        let raised = Set(stored.flatMap(\.suspicious))
        await note(recorder) {
            try await topics?.waitForRecords(raised.count, on: cluster.topics.alerts, seconds: seconds)
            try await topics?.waitForRecords(
                stored.first?.deadLetters?.count ?? 0, on: cluster.topics.deadLetters, seconds: seconds)
        }
        await topics?.close()
        for listener in AlertListener.allCases where cluster.settings.receivesAlerts {
            recorder.record(
                .received(
                    try await cluster.alerts(at: listener, awaiting: raised, seconds: seconds).filter {
                        !Office.owns($0.alert)
                    }.map { alert in
                        var alert = alert
                        alert.at = recorder.time(of: alert.at)
                        return alert
                    }, by: listener))
        }
    }

    /// Records a failure at the end of the run. The checkers judge the rest all the same.
    private func note(_ recorder: HistoryRecorder, _ body: () async throws -> Void) async {
        do { try await body() } catch { recorder.record(.trouble("\(error)")) }
    }

    private func keepLogs(of cluster: TestCluster) {
        var logs = [cluster.layout.helperLog(.client): "clients.log"]
        for node in cluster.nodes {
            logs[cluster.layout.log(node)] = "node-\(node).log"
            logs[cluster.layout.postgresLog(node)] = "postgres-\(node).log"
        }
        for (path, name) in logs {
            try? FileManager.default.removeItem(atPath: "\(directory)/\(name)")
            try? FileManager.default.copyItem(atPath: path, toPath: "\(directory)/\(name)")
        }
    }
}

/// Brings the faults of a run about, each at its time, and records them.
private struct FaultRunner: Sendable {
    let cluster: TestCluster
    let recorder: HistoryRecorder
    let checkouts: CheckoutWorkload
    let seed: UInt64
    let say: @Sendable (String) -> Void

    /// Returns when all faults have ended. If one takes longer than planned, the later ones are delayed, but not those
    /// that happen during it. None begins after `end`.
    func run(_ steps: [Scenario.Step], until end: Int64) async {
        let numbered = steps.enumerated().map { (number: $0.offset + 1, step: $0.element) }
        var rest = numbered[...]
        var began = recorder.now
        while recorder.now < end, let first = rest.popFirst() {
            let due = began + Int64(first.step.atMilliseconds) * 1_000
            try? await Task.sleep(for: .microseconds(max(0, due - recorder.now)))
            guard await cluster.waitUntilCalm(seconds: 60) else {
                recorder.record(.trouble("not all nodes are ready 60 s after the faults before"))
                return
            }
            began += max(0, recorder.now - due)
            let companions = rest.prefix { $0.step.overlaps }
            rest = rest.dropFirst(companions.count)
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await perform(first.step, number: first.number) }
                for companion in companions {
                    group.addTask {
                        let delay = companion.step.atMilliseconds - first.step.atMilliseconds
                        try? await Task.sleep(for: .milliseconds(max(0, delay)))
                        await perform(companion.step, number: companion.number)
                    }
                }
            }
        }
    }

    private func perform(_ step: Scenario.Step, number: Int) async {
        let name = step.fault.name
        var random = SeededRandom(seed: seed &+ UInt64(number))
        let site = FaultSite(cluster: cluster, tag: "fault-\(number)", seed: random.next(), checkouts: checkouts)
        let started = recorder.now
        var evidence: String?
        do {
            let effect = try await step.fault.begin(site)
            try await Task.sleep(for: .milliseconds(step.forMilliseconds))
            evidence = try await effect()
        } catch {
            recorder.record(.trouble("fault \(number) \(name): \(error)"))
        }
        do {
            try await site.end()
        } catch {
            recorder.record(.trouble("fault \(number) \(name) could not be ended: \(error)"))
        }
        recorder.record(
            .fault(
                FaultRecord(
                    number: number, name: name, started: started, ended: recorder.now, excused: site.excused,
                    evidence: evidence)))
        say("  \(started / 1_000) ms  \(name): \(evidence ?? "had no effect")")
    }
}
