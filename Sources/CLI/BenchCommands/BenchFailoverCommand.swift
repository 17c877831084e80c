import API
import ArgumentParser
import Basics
import ClientCommands
import DataCommands
import Glibc
import HTTPSClient
import NIOCore
import NodeCommands

struct BenchFailoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover",
        abstract: "Kill the leader repeatedly, and measure the pause.",
        discussion: """
            Each round kills the leader with SIGKILL through the cluster's scripts while transactions are posted to \
            the other nodes every 5 ms, and measures from the moment before the signal to the first acknowledged \
            write that was posted after it. Then the node is started again, and the next round waits until every \
            node is ready.

            errors counts failed posts to live nodes. Exit code: 0 when there were none, 1 otherwise.
            """)

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var madeUp: MadeUpPayments

    @Option(name: .long, help: ArgumentHelp("How often to kill the leader.", valueName: "number"))
    var rounds = 20

    @Option(name: .long, help: ArgumentHelp("Where the scripts kill and start are.", valueName: "path"))
    var clusterDirectory = "./cluster"

    @Flag(name: .long, help: "Post a business's payments with their outcomes, as `bench checkout` does.")
    var business = false

    @Option(name: .long, help: ArgumentHelp("Customers of those payments.", valueName: "number"))
    var customers = 1_000_000

    @OptionGroup var format: OutputFormat

    func validate() throws {
        try check("--rounds", rounds, in: 1...10_000)
        try check("--customers", customers, in: 1...1_000_000_000)
    }

    func run() async throws {
        guard ["kill", "start"].allSatisfy({ access("\(clusterDirectory)/\($0)", X_OK) == 0 }) else {
            throw ValidationError(
                "There is no \(clusterDirectory)/kill and \(clusterDirectory)/start to run. "
                    + "Run this from the repository, or pass --cluster-directory.")
        }
        let cluster = try cluster.client()
        warnIfUnoptimised(nodes: await cluster.reports())
        guard cluster.endpoints.count >= 3 else {
            throw ValidationError("A cluster that survives its leader has three nodes or more; name all of them.")
        }
        try await madeUp.refuseUsedCluster(self.cluster)
        let ingest = try self.cluster.ingestClient()
        let prober = try await ingest.client.run {
            var samples = SampleTransactions()
            let bare = FailoverProber.Payments.bare {
                var body = ByteBuffer()
                samples.write(id: ClientTransactionID.random(), into: &body)
                return body
            }
            return FailoverProber(
                client: ingest.client, token: ingest.token, payments: business ? .business(customers: customers) : bare)
        }
        var pauses: [Double] = []
        for round in 1...rounds {
            let (leader, others) = try await cluster.waitUntilReady(before: "round \(round)")
            pauses.append(try await pause(killing: leader, others, prober, ingest.client))
            StandardError.line("round \(round) of \(rounds): \(pauses[round - 1]) ms")
        }
        _ = try await cluster.waitUntilReady(before: "the end")
        let sample = Sample(pauses)
        var result = FailoverBenchResult()
        result.rounds = rounds
        (result.p50Ms, result.p95Ms) = (sample.median.rounded(places: 1), sample.quantile(0.95))
        (result.p99Ms, result.maxMs) = (sample.quantile(0.99), sample.max)
        (result.errors, result.posts, result.firstError) = try await ingest.client.run {
            (prober.failures, prober.posts, prober.firstFailure)
        }
        try format.print(result)
    }

    /// Kills the leader, and starts it again. Returns the pause in milliseconds.
    private func pause(
        killing leader: UInt64, _ others: [HTTPSEndpoint], _ prober: FailoverProber, _ client: HTTPSClient
    ) async throws -> Double {
        try await client.run {
            try await prober.start(at: others)
            guard await prober.flow(seconds: 30) else {
                throw CommandFailure("No write succeeds before the kill: \(prober.firstFailure ?? "no answers").")
            }
        }
        var killedAt = FailoverProber.now
        let output = try await SystemCommand.run(["\(clusterDirectory)/kill", "\(leader)"])
        // The script prints when it sent the signal: `… at=1700000000.123456`.
        let time = output.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix("at=") }
        if let microseconds = time.flatMap({ Int64($0.filter(\.isNumber)) }) {
            killedAt = FailoverProber.now - (wallClockMicroseconds() - microseconds)
        }
        let recoveredAt = try await firstWrite(since: killedAt, prober, client)
        // Late errors count too.
        try await Task.sleep(for: .milliseconds(500))
        try await client.run { await prober.stop() }
        try await SystemCommand.run(["\(clusterDirectory)/start", "\(leader)"])
        guard let recoveredAt else { throw CommandFailure("No write was acknowledged within 30 s after the kill.") }
        return (Double(recoveredAt - killedAt) / 1_000).rounded(places: 1)
    }

    /// When the first write was acknowledged that was sent after the kill: only such a write shows that another node leads.
    private func firstWrite(
        since killedAt: Int64, _ prober: FailoverProber, _ client: HTTPSClient
    ) async throws -> Int64? {
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            let received = try await client.run {
                prober.acknowledgements.lazy.filter { $0.sent >= killedAt }.map(\.received).min()
            }
            if let received { return received }
            try await Task.sleep(for: .milliseconds(20))
        }
        return nil
    }
}

extension ClusterClient {
    /// Waits until every node is ready and reports the same leader. Returns the leader's number, and the other nodes.
    fileprivate func waitUntilReady(before what: String) async throws -> (leader: UInt64, others: [HTTPSEndpoint]) {
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline {
            let nodes = await observe(timeoutSeconds: 2)
            if let leader = nodes.first?.status?.leader,
                nodes.allSatisfy({ $0.isReady && $0.status?.leader == leader })
            {
                let others = nodes.filter { $0.status?.node != leader }
                guard others.count < nodes.count else {
                    throw CommandFailure("Node \(leader) leads and is not among the addresses; name all nodes.")
                }
                return (leader, others.map(\.endpoint))
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        throw CommandFailure(
            "Not every node was ready before \(what) within 60 s. See `redoubt cluster status`.")
    }
}

package struct FailoverBenchResult: CommandResult {
    var rounds = 0
    var p50Ms = 0.0
    var p95Ms = 0.0
    var p99Ms = 0.0
    var maxMs = 0.0
    var errors = 0
    var posts = 0
    var firstError: String?

    package init() {}

    package var isFailure: Bool { errors > 0 }

    package var text: String {
        """
        \(rounds) leaders killed; writes stood still for p50 \(p50Ms) ms, p95 \(p95Ms) ms, p99 \(p99Ms) ms, max \(maxMs) ms
        \(errors) of \(posts) posts to live nodes failed
        """ + (firstError.map { "\nfirst error: \($0)" } ?? "")
    }
}
