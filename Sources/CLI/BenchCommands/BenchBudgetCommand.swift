import ArgumentParser
import ClientCommands
import DataCommands
import Foundation
import HTTPSClient
import NodeCommands
import Postgres

struct BenchBudgetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "budget",
        abstract: "Show the processor time of a payment, thread by thread.",
        discussion: """
            Posts single payments, then batches, and divides the time of the nodes and their PostgreSQLs by the payments \
            that were stored. With --watch it posts nothing, and measures any other load, or an idle cluster. Figures \
            are medians over the passes.

            Run it on the nodes' machine, as their user or as root. For one node, pass its --url and --database.
            """)

    @OptionGroup var throughput: ThroughputOptions

    @Option(name: .long, help: ArgumentHelp("Length of each measurement.", valueName: "seconds"))
    var seconds = 5.0

    @Flag(name: .long, help: "Post nothing: measure what the cluster does anyway.")
    var watch = false

    func validate() throws { try check("--seconds", seconds, in: 0.1...3_600) }

    func run() async throws {
        let cluster = try throughput.cluster.client()
        if !watch { try await throughput.madeUp.refuseUsedCluster(throughput.cluster) }
        warnIfUnoptimised(nodes: await cluster.reports())
        let meter = try await BudgetMeter(cluster, try throughput.databases())
        var loads: [BudgetResult.Load] = []
        for name in watch ? ["watched"] : ["single", "batch"] {
            var passes: [BudgetMeter.Reading] = []
            for pass in 1...throughput.passes {
                let before = try await meter.read()
                if watch {
                    try await Task.sleep(for: .seconds(seconds))
                } else {
                    try await post(inBatches: name == "batch")
                    try await cluster.waitUntilApplied()
                }
                passes.append(try await meter.read().since(before))
                throughput.note(pass, name, "\(passes[pass - 1].payments) payments")
            }
            loads.append(BudgetResult.Load(name, passes))
        }
        try throughput.format.print(BudgetResult(scoring: try await cluster.scoring(), loads: loads))
    }

    private func post(inBatches: Bool) async throws {
        let phase = try await IngestLoad(cluster: try throughput.cluster.ingestClient()).post(
            batchSize: inBatches ? throughput.batchSize : nil,
            connections: inBatches ? throughput.batchConnections : 64,
            seconds: seconds)
        if let error = phase.firstError { throw CommandFailure(error) }
    }
}

/// The processes of a cluster on this machine.
struct BudgetMeter {
    /// By the beginning of their names.
    static let threads = [
        "ledger": "ledger", "replica": "replica", "NIO": "http", "redoubt-log": "log", "pg-apply": "apply",
    ]
    static let parts = ["postgres", "ledger", "replica", "http", "pool", "log", "apply", "client"]

    /// All times are in seconds.
    struct Reading {
        var time: Double
        var payments: Int
        var parts: [String: Double]
        var servers: [Double]

        /// Of the nodes and their PostgreSQLs, for one payment.
        var microsecondsWithoutClient: Double {
            let seconds: Double = parts.filter { $0.key != "client" }.values.reduce(0, +)
            return seconds * 1e6 / Double(max(payments, 1))
        }

        func since(_ start: Reading) -> Reading {
            Reading(
                time: time - start.time, payments: payments - start.payments,
                parts: parts.merging(start.parts) { max(0, $0 - $1) }, servers: zip(servers, start.servers).map(-))
        }
    }

    private let databases: NodeDatabases
    private let nodes: [Int32]
    private let servers: [Int32]

    init(_ cluster: ClusterClient, _ databases: NodeDatabases) async throws {
        self.databases = databases
        nodes = try cluster.endpoints.map { endpoint in
            guard let node = ProcessorTimes.process(listeningOn: endpoint.port),
                ProcessorTimes.threads(of: node).contains(where: { $0.name == "ledger" })
            else { throw CommandFailure("\(endpoint) is no node of this machine and this user.") }
            return node
        }
        guard Set(nodes).count == nodes.count else {
            throw CommandFailure("Not all nodes run on this machine. Pass --url and --database of those that do.")
        }
        servers = try await databases.onEach { database in
            let backend = ProcessorTimes.status(of: try database.query("SELECT pg_backend_pid()").int4(0, 0))
            guard let backend, backend.name.hasPrefix("post") else {
                throw CommandFailure("it runs on another machine")
            }
            return backend.parent
        }
    }

    func read() async throws -> Reading {
        func running(_ seconds: Double?) throws -> Double {
            guard let seconds else { throw CommandFailure("A node or a PostgreSQL has ended.") }
            return seconds
        }
        var reading = Reading(
            time: BenchClock.wall(), payments: try await databases.transactions()[0], parts: [:],
            servers: try servers.map { try running(ProcessorTimes.seconds(ofFamily: $0)) })
        reading.parts = ["postgres": reading.servers.reduce(0, +), "client": ProcessorTimes.seconds(of: getpid()) ?? 0]
        for node in nodes {
            var rest = try running(ProcessorTimes.seconds(of: node))
            // Threads of the pool come and go, and have the name of the thread that started them. That one is older.
            var names: Set<String> = []
            for thread in ProcessorTimes.threads(of: node) where names.insert(thread.name).inserted {
                guard let part = Self.threads.first(where: { thread.name.hasPrefix($0.key) })?.value else { continue }
                reading.parts[part, default: 0] += thread.seconds
                rest -= thread.seconds
            }
            reading.parts["pool", default: 0] += rest
        }
        return reading
    }
}

private struct BudgetResult: CommandResult {
    struct Load: Encodable {
        let name: String
        let txPerS: Double
        /// Microseconds a payment, or percent of a core if a pass had no payments.
        let unit: String
        let parts: [String: Double]
        /// Without PostgreSQL and the client.
        let nodes: Double
        let total, totalSpread: Double
        /// For each pass, the part of each PostgreSQL.
        let postgresByPass: [[Double]]

        init(_ name: String, _ passes: [BudgetMeter.Reading]) {
            let isIdle = passes.contains { $0.payments <= 0 }
            func scale(_ pass: BudgetMeter.Reading) -> Double { isIdle ? 100 / pass.time : 1e6 / Double(pass.payments) }
            func sum(_ isMeant: (String) -> Bool) -> Sample {
                Sample(passes.map { pass in pass.parts.filter { isMeant($0.key) }.values.reduce(0, +) * scale(pass) })
            }
            self.name = name
            unit = isIdle ? "% of a core" : "µs a payment"
            txPerS = Sample(passes.map { Double($0.payments) / $0.time }).rounded.median
            parts = Dictionary(
                uniqueKeysWithValues: BudgetMeter.parts.map { part in
                    (part, sum { $0 == part }.median.rounded(places: 2))
                })
            nodes = sum { $0 != "postgres" && $0 != "client" }.median.rounded(places: 2)
            (total, totalSpread) = sum { _ in true }.rounded
            postgresByPass = passes.map { pass in pass.servers.map { ($0 * scale(pass)).rounded(places: 2) } }
        }
    }

    let scoring: String
    let loads: [Load]

    var text: String {
        func row(_ name: String, _ value: (Load) -> Double?) -> [(any CustomStringConvertible)?] {
            [name] + loads.map { "\(value($0) ?? 0)" }
        }
        let sums = [
            row("total", \.total), row("its spread", \.totalSpread), row("nodes alone", \.nodes),
            row("payments/s", \.txPerS),
        ]
        let rows = BudgetMeter.parts.map { part in row(part) { $0.parts[part] } } + sums
        return "scored by \(scoring)\n" + TextTable.text(["thread"] + loads.map { "\($0.name), \($0.unit)" }, rows)
    }
}
