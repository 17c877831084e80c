import ArgumentParser
import Foundation
import LedgerSimulator
import RaftSimulator

/// Runs simulated clusters from seeds, and reports what was wrong.
@main
struct SimulatorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "redoubt-sim",
        abstract:
            "Runs consensus, or the whole ledger, in simulated clusters with random faults, and checks every invariant.",
        discussion: "A seed decides everything: the same seed gives the same run, to the byte.")

    @Option(help: "The seeds to run, such as 1..1000 or 42.")
    var seeds: SeedRange = SeedRange(range: 1...1_000)

    @Flag(help: "Run the whole ledger on the clusters, and check it against a model.")
    var ledger = false

    @Option(help: "Clusters at a time (default: one for each processor).")
    var jobs: Int?

    @Flag(help: "Print the summary as JSON.")
    var json = false

    @Option(help: "Run this one seed and print everything that happens.")
    var trace: UInt64?

    @Option(help: "How many of the last lines of a failing seed's trace to print.")
    var traceLines = 60

    @Flag(inversion: .prefixedNo, help: "Make the plans of failing seeds smaller.")
    var shrink = true

    @Option(help: "Stop after this many failing seeds.")
    var maxFailures = 10

    @Option(help: "Give the simulated nodes' driver a bug that must be found.")
    var defect: DriverDefect = .none

    func validate() throws {
        if let jobs, jobs < 1 { throw ValidationError("--jobs \(jobs) is not positive") }
        if maxFailures < 1 { throw ValidationError("--max-failures \(maxFailures) is not positive") }
    }

    private var batch: Batch {
        var batch = Batch(seeds: seeds.range, jobs: jobs ?? ProcessInfo.processInfo.activeProcessorCount)
        if ledger { batch.subject = .ledger }
        batch.defect = defect
        batch.maxFailures = maxFailures
        return batch
    }

    private func run(_ plan: Plan, tracing: Bool) -> SimulationResult {
        Simulation.runGuarded(plan, of: batch.subject, tracing: tracing)
    }

    func run() throws {
        if let trace { return try traceOne(trace) }
        let summary = batch.run()
        let report = Report(summary)
        print(json ? report.json : report.text)
        // One is enough to begin with; the others may have the same cause.
        if let failure = summary.failures.first { explain(failure.seed) }
        if !summary.isGood { throw ExitCode.failure }
    }

    private func traceOne(_ seed: UInt64) throws {
        let result = run(batch.plan(of: seed), tracing: true)
        for line in result.trace?.lines ?? [] { print(line) }
        guard let failure = result.failure else { return }
        print("seed \(seed) fails: \(failure)")
        throw ExitCode.failure
    }

    /// On standard error, because standard output may be JSON.
    private func explain(_ seed: UInt64) {
        var plan = batch.plan(of: seed)
        if shrink, var shrinker = Shrinker(plan, fails: { run($0, tracing: false).failure }) {
            shrinker.run()
            plan = shrinker.plan
        }
        let result = run(plan, tracing: true)
        var text = "\nseed \(seed): \(result.failure ?? "did not fail again")\n" + Report.text(of: plan)
        text += "the last \(traceLines) lines of its trace:\n"
        for line in (result.trace?.lines ?? []).suffix(traceLines) { text += line + "\n" }
        FileHandle.standardError.write(Data(text.utf8))
    }
}

extension DriverDefect: ExpressibleByArgument {}

/// `a..b` (both included), or one seed.
struct SeedRange: ExpressibleByArgument {
    var range: ClosedRange<UInt64>

    init(range: ClosedRange<UInt64>) { self.range = range }

    init?(argument: String) {
        let ends = argument.split(separator: "..", omittingEmptySubsequences: false).map { UInt64($0) }
        guard let first = ends.first, let lower = first, let last = ends.last, let upper = last, lower <= upper,
            ends.count <= 2
        else { return nil }
        range = lower...upper
    }
}
