import ArgumentParser
import Chaos
import Foundation

/// `redoubt-chaos run`: one scenario or all of them.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Runs scenarios, and judges them.",
        discussion: """
            Exit code: 0 if every run passed; 3 if nodes were late or faults had no effect, which a busy machine can \
            cause, and nothing else is wrong; 1 for anything else.
            """)

    @Argument(help: "Scenarios; `list` has their names.")
    var scenarios: [String] = []

    @Flag(name: .long, help: "Run all scenarios.")
    var all = false

    @Flag(name: .long, help: "Run those of continuous integration, which takes about five minutes.")
    var quick = false

    @Flag(name: .long, help: "Run `mixed` for an hour.")
    var nightly = false

    @Option(name: .long, help: "Decides which faults happen when. Default: random.")
    var seed: UInt64?

    @Option(name: .long, help: "The number of runs of each scenario, with seeds from --seed on.")
    var seeds = 1

    @Option(name: .long, help: "How long faults go on in each run. Default: as the scenario says.")
    var minutes: Double?

    @Flag(name: .long, help: "Hold the nodes to no time limits. For a busy machine or an unoptimised program.")
    var untimed = false

    @Option(name: .long, help: "The directory for a subdirectory of each run.")
    var output = "chaos-runs"

    @Flag(name: .long, help: "Print one JSON object for each run.")
    var json = false

    @Option(
        name: .long, help: "Kafka brokers to use instead of mock brokers, with commas between them. Needs --loopback.")
    var brokers: String?

    @OptionGroup var cluster: TestClusterOptions

    func validate() throws {
        guard (0.1...10_000).contains(minutes ?? 1) else { throw ValidationError("--minutes must be 0.1 to 10000.") }
        guard brokers == nil || cluster.loopback else {
            throw ValidationError("--brokers needs --loopback: network namespaces don't reach them.")
        }
    }

    func run() async throws {
        var settings = try cluster.settings()
        settings.brokers = brokers?.split(separator: ",").map(String.init) ?? []
        var worst = Outcome.passed
        for scenario in try chosen() {
            for offset in 0..<UInt64(max(1, seeds)) {
                let seed = (seed ?? UInt64.random(in: 1...999_999)) &+ offset
                worst = max(worst, await run(scenario, seed, settings))
            }
        }
        if worst != .passed { throw ExitCode(worst == .late ? 3 : 1) }
    }

    private enum Outcome: Comparable { case passed, late, failed }

    private func chosen() throws -> [Scenario] {
        if all { return ScenarioCatalogue.all }
        if quick { return ScenarioCatalogue.all.filter(\.isQuick) }
        if nightly { return [ScenarioCatalogue.nightly] }
        guard !scenarios.isEmpty else { throw ValidationError("Name a scenario, or give --all, --quick or --nightly.") }
        return try scenarios.map { name in
            guard let scenario = ScenarioCatalogue.named(name) else {
                throw ValidationError("There is no scenario \(name); `redoubt-chaos list` names them.")
            }
            return scenario
        }
    }

    private func run(_ scenario: Scenario, _ seed: UInt64, _ settings: TestCluster.Settings) async -> Outcome {
        let directory = absolute("\(output)/\(scenario.name)-\(seed)")
        let isQuiet = json
        let run = ScenarioRun(
            scenario, seed: seed, milliseconds: minutes.map { Int($0 * 60_000) }, settings: settings,
            directory: directory
        ) { line in if !isQuiet { say(line) } }
        if !json { say("\(scenario.name), seed \(seed)") }
        do {
            let (verdict, history) = try await run.perform(isTimed: !untimed)
            try RunChart.write(verdict, history, to: directory)
            if json {
                say(String(decoding: try JSONEncoder().encode(verdict), as: UTF8.self))
            } else {
                say("\(verdict.line)\n  \(verdict.strength)\n  \(directory)")
            }
            return verdict.isPass ? .passed : verdict.isMatterOfTime ? .late : .failed
        } catch {
            say("ERROR \(scenario.name) seed \(seed): \(error)")
            return .failed
        }
    }
}
