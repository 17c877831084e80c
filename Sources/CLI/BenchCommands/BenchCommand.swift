import API
package import ArgumentParser
package import ClientCommands

package struct BenchCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Measure a running cluster, or detection alone.",
        subcommands: [
            BenchIngestCommand.self, BenchStreamCommand.self, BenchFailoverCommand.self, BenchDetectCommand.self,
            BenchBudgetCommand.self, BenchCheckoutCommand.self,
        ])

    package init() {}
}

/// The options that `bench ingest`, `bench stream` and `bench budget` share.
package struct ThroughputOptions: ParsableArguments {
    @OptionGroup package var cluster: ClusterOptions
    @OptionGroup package var madeUp: MadeUpPayments

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A node's PostgreSQL, a libpq URI. Repeat it for each node. Default: $REDOUBT_DATABASES.",
            valueName: "uri"))
    package var database: [String] = []

    @Option(name: .long, help: ArgumentHelp("Repetitions of all measurements.", valueName: "number"))
    package var passes = 3

    @Option(name: .long, help: ArgumentHelp("Transactions in a batch.", valueName: "number"))
    package var batchSize = 1_000

    @Option(name: .long, help: ArgumentHelp("Connections that post batches.", valueName: "number"))
    package var batchConnections = 6

    @OptionGroup package var format: OutputFormat

    package init() {}

    package func validate() throws {
        try check("--passes", passes, in: 1...100)
        try check("--batch-size", batchSize, in: 1...10_000)
        try check("--batch-connections", batchConnections, in: 1...1_024)
    }

    func databases() throws -> NodeDatabases {
        let uris = database.isEmpty ? ClusterOptions.words("REDOUBT_DATABASES") : database
        guard !uris.isEmpty else {
            throw ValidationError(
                "No PostgreSQL. Run `source .redoubt/env`, set REDOUBT_DATABASES, or pass --database URI.")
        }
        return NodeDatabases(uris: uris)
    }

    /// Reports one measurement of a pass.
    func note(_ pass: Int, _ what: String, _ text: String) {
        StandardError.line("pass \(pass) of \(passes), \(what): \(text)")
    }
}

extension ClusterClient {
    /// What scores the payments, in words.
    func scoring() async throws -> String {
        let models: ModelCollection = try await send(.models)
        guard let active = models.models.first(where: { $0.state == .active }) else { return "rules alone" }
        return "rules and model \(active.id) (\(active.name))" + (models.shadow.map { ", \($0) in shadow" } ?? "")
    }

    /// Waits until every node's PostgreSQL has the entries that are committed now. Returns the last one's index.
    @discardableResult
    func waitUntilApplied() async throws -> UInt64 {
        let deadline = ContinuousClock.now + .seconds(120)
        var goal: UInt64?
        while ContinuousClock.now < deadline {
            let reports = await reports(timeoutSeconds: 5)
            if reports.count == endpoints.count {
                let index = goal ?? reports.map(\.commitIndex).max() ?? 0
                if reports.allSatisfy({ $0.appliedIndex >= index }) { return index }
                goal = index
            }
            try await Task.sleep(for: .milliseconds(10))
        }
        throw CommandFailure("Not every node's PostgreSQL caught up within 120 s. See `redoubt cluster status`.")
    }
}
