import ArgumentParser
import ClientCommands
import DataCommands
import Glibc
import NodeCommands

struct BenchIngestCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ingest",
        abstract: "Measure batch and single-POST throughput against PostgreSQL alone.",
        discussion: """
            Each pass posts generated transactions in batches, copies their rows with raw binary COPY into a scratch \
            table of every PostgreSQL at once, and posts transactions one by one: as fast as possible, then at half that \
            rate. Last, pgbench inserts the same row into a temporary PostgreSQL with two synchronous standbys (ANY 1) on \
            this machine. Figures are medians over the passes. The cluster's active model scores the transactions.

            batch_tx_per_s counts until every PostgreSQL has the rows, as copy_tx_per_s does; batch_ratio is their \
            ratio. The transactions stay in the cluster; the scratch tables are dropped.

            On the nodes' machine it also reports the processor time of a single payment in all nodes and their \
            PostgreSQLs, beside that of an insert in the three replicated servers. Neither includes its client.
            """)

    @OptionGroup var throughput: ThroughputOptions

    @Option(name: .long, help: ArgumentHelp("Length of the batch phase of a pass.", valueName: "seconds"))
    var batchSeconds = 5.0

    @Option(name: .long, help: ArgumentHelp("Length of the single-POST phase of a pass.", valueName: "seconds"))
    var singleSeconds = 5.0

    @Option(name: .long, help: ArgumentHelp("Connections that post single transactions.", valueName: "number"))
    var singleConnections = 64

    @Flag(name: .long, help: "Leave out PostgreSQL's synchronous replication.")
    var noReplication = false

    @Flag(name: .long, help: "Give each transaction 12 own fields.")
    var fields = false

    @Flag(name: .long, help: "Only print rules with 8 counters for those fields, to be given to `redoubt rules put`.")
    var printRules = false

    func validate() throws {
        try check("--batch-seconds", batchSeconds, in: 0.1...30)
        try check("--single-seconds", singleSeconds, in: 0.1...600)
        try check("--single-connections", singleConnections, in: 1...1_024)
    }

    func run() async throws {
        if printRules { return print(SampleFields.rules, terminator: "") }
        let cluster = try throughput.cluster.client()
        try await throughput.madeUp.refuseUsedCluster(throughput.cluster)
        warnIfUnoptimised(nodes: await cluster.reports())
        let load = IngestLoad(cluster: try throughput.cluster.ingestClient(), hasFields: fields)
        let databases = try throughput.databases()
        // A database that cannot be reached ends the command before anything is posted.
        _ = try await databases.transactions()
        var (batches, singles) = (IngestLoad.Phase(), IngestLoad.Phase())
        var rates: [(batch: Double, acknowledged: Double, single: Double, copy: Double)] = []
        var result = IngestBenchResult()
        result.scoring = try await cluster.scoring()
        var (halves, halfP99s) = (IngestLoad.Phase(), [Double]())
        var replicated: ReplicatedPostgres?
        var replicationRates: [Double] = []
        var (ownTimes, replicationTimes) = ([Double](), [Double]())
        var meter: BudgetMeter?
        do {
            meter = try await BudgetMeter(cluster, databases)
        } catch {
            throughput.note(1, "processor time", "left out: \(error)")
        }
        for pass in 1...throughput.passes {
            let before = try await cluster.waitUntilApplied()
            // No phase pays for what the one before has left to write.
            sync()
            let began = ContinuousClock.now
            let batch = try await load.post(
                batchSize: throughput.batchSize, connections: throughput.batchConnections, seconds: batchSeconds)
            let after = try await cluster.waitUntilApplied()
            let batchRate = batch.rate(in: ContinuousClock.now - began)
            throughput.note(pass, "batches", "\(Int(batchRate)) tx/s until applied everywhere")

            sync()
            let copyRate = try await databases.copyRate(after: before, through: after)
            throughput.note(pass, "raw COPY", "\(Int(copyRate)) rows/s into every PostgreSQL")

            sync()
            // After a node has restarted, only the rates are measured.
            let start = try? await meter?.read()
            let single = try await load.post(batchSize: nil, connections: singleConnections, seconds: singleSeconds)
            let singleRate = single.rate(in: single.duration)
            throughput.note(pass, "single POSTs", "\(Int(singleRate)) tx/s")
            try await cluster.waitUntilApplied()
            if let start, let end = try? await meter?.read() {
                ownTimes.append(end.since(start).microsecondsWithoutClient)
            }

            sync()
            let half = try await load.post(
                batchSize: nil, connections: singleConnections, seconds: singleSeconds, rate: max(1, singleRate / 2))
            halfP99s.append(half.latencies.milliseconds(quantile: 0.99))
            throughput.note(pass, "half that rate", "p99 \(halfP99s[pass - 1]) ms")
            try await cluster.waitUntilApplied()

            sync()
            do {
                if pass == 1, !noReplication { replicated = try await ReplicatedPostgres(like: databases) }
                if let (rate, time) = try await replicated?.measure(clients: singleConnections, seconds: singleSeconds)
                {
                    replicationRates.append(rate)
                    replicationTimes.append(time)
                    throughput.note(pass, "replicated PostgreSQL", "\(Int(rate)) inserts/s")
                }
            } catch {
                throughput.note(pass, "replicated PostgreSQL", "left out: \(error)")
                await replicated.take()?.stop()
            }

            halves.merge(half)
            rates.append((batchRate, batch.rate(in: batch.duration), singleRate, copyRate))
            batches.merge(batch)
            singles.merge(single)
        }
        await replicated?.stop()

        if ownTimes.count == throughput.passes { result.processor = ProcessorComparison(ownTimes, replicationTimes) }
        if !replicationRates.isEmpty {
            let (median, spread) = Sample(replicationRates).rounded
            (result.replicationTxPerS, result.replicationSpread) = (median, spread)
            result.singleRatio = Sample(zip(rates, replicationRates).map { $0.single / max($1, 1) }).median.rounded(
                places: 3)
        }
        (result.halfLoadP99Ms, result.halfLoadSpread) = Sample(halfP99s).rounded
        (result.batchTxPerS, result.batchSpread) = Sample(rates.map(\.batch)).rounded
        result.batchAckTxPerS = Sample(rates.map(\.acknowledged)).rounded.median
        (result.singleTxPerS, result.singleSpread) = Sample(rates.map(\.single)).rounded
        (result.copyTxPerS, result.copySpread) = Sample(rates.map(\.copy)).rounded
        result.batchRatio = Sample(rates.map { $0.copy > 0 ? $0.batch / $0.copy : 0 }).median.rounded(places: 3)
        result.batchP50Ms = batches.latencies.milliseconds(quantile: 0.5)
        result.batchP99Ms = batches.latencies.milliseconds(quantile: 0.99)
        result.singleP50Ms = singles.latencies.milliseconds(quantile: 0.5)
        result.singleP99Ms = singles.latencies.milliseconds(quantile: 0.99)
        singles.merge(halves)
        result.transactions = batches.acknowledged + singles.acknowledged
        result.errors = batches.errors + singles.errors
        result.firstError = batches.firstError ?? singles.firstError
        result.passes = throughput.passes
        try throughput.format.print(result)
    }
}

/// Microseconds of processor time for a single payment and for a replicated insert, without the clients.
struct ProcessorComparison: Encodable, Sendable {
    private var singleUs = 0.0
    private var singleSpread = 0.0
    /// Nil if that reference was left out.
    private var replicationUs, replicationSpread, ratio: Double?

    /// Both have one value for each pass.
    init(_ singles: [Double], _ inserts: [Double]) {
        (singleUs, singleSpread) = Sample(singles).rounded
        guard !inserts.isEmpty else { return }
        let (median, spread) = Sample(inserts).rounded
        (replicationUs, replicationSpread) = (median, spread)
        ratio = Sample(zip(singles, inserts).map { $0 / max($1, 1) }).median.rounded(places: 3)
    }

    var text: String {
        let own = "\(singleUs) µs a single payment (spread \(singleSpread))"
        guard let replicationUs, let replicationSpread, let ratio else { return own }
        return "\(own), \(replicationUs) µs a replicated insert (spread \(replicationSpread)); ratio \(ratio)"
    }
}

/// Rates are medians over the passes. A spread is the largest less the smallest rate, over the median.
package struct IngestBenchResult: CommandResult {
    /// Until every node's PostgreSQL had them.
    var batchTxPerS = 0.0
    /// Until the last batch was acknowledged.
    var batchAckTxPerS = 0.0
    var singleTxPerS = 0.0
    var copyTxPerS = 0.0
    var batchRatio = 0.0
    /// Of a whole batch.
    var batchP50Ms = 0.0
    var batchP99Ms = 0.0
    var singleP50Ms = 0.0
    var singleP99Ms = 0.0
    var transactions = 0
    var errors = 0
    var firstError: String?
    var passes = 0
    var batchSpread = 0.0
    var singleSpread = 0.0
    var copySpread = 0.0
    /// Nil if that reference was left out.
    var replicationTxPerS, replicationSpread, singleRatio: Double?
    /// Nil unless all nodes run on this machine.
    var processor: ProcessorComparison?
    var halfLoadP99Ms = 0.0
    var halfLoadSpread = 0.0
    var scoring = ""

    package init() {}

    package var isFailure: Bool { errors > 0 }

    package var text: String {
        let replication = replicationTxPerS.map {
            "\($0) inserts/s with two synchronous standbys (spread \(replicationSpread ?? 0)); ratio \(singleRatio ?? 0)"
        }
        return """
            scored by:    \(scoring)
            batches:      \(batchTxPerS) tx/s in every PostgreSQL (spread \(batchSpread)); acknowledged at \
            \(batchAckTxPerS) tx/s
            raw COPY:     \(copyTxPerS) rows/s into every PostgreSQL (spread \(copySpread)); ratio \(batchRatio)
            single POSTs: \(singleTxPerS) tx/s (spread \(singleSpread)); p50 \(singleP50Ms) ms, p99 \(singleP99Ms) ms
            half of that: p99 \(halfLoadP99Ms) ms (spread \(halfLoadSpread))
            PostgreSQL:   \(replication ?? "left out")
            processor:    \(processor?.text ?? "left out")
            \(transactions) transactions, \(errors) errors
            """ + (firstError.map { "\nfirst error: \($0)" } ?? "")
    }
}
