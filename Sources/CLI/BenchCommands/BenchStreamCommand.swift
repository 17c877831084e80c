package import ArgumentParser
import ClientCommands
import DataCommands
import Kafka
package import KafkaCommands
import NodeCommands

package struct BenchStreamCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "stream",
        abstract: "Measure throughput through Kafka against batches posted straight to the log.",
        discussion: """
            Each pass puts generated payments on the topic as fast as the cluster reads them, and posts batches that go \
            straight to the replicated log (they carry an Idempotency-Key); every other pass begins with the batches. \
            Both count until every PostgreSQL has the rows, and the rows are counted. Figures are medians over the passes.

            The topic is never more than --window records ahead of the ledger, because mock brokers keep only the newest \
            5 MB of a partition. Their acknowledgements say nothing about Kafka's own speed.

            The transactions stay in the cluster. Let no other client write meanwhile.
            """)

    @OptionGroup package var throughput: ThroughputOptions
    @OptionGroup package var kafka: KafkaOptions

    @Option(name: .long, help: "The topic. Default: $REDOUBT_KAFKA_TOPIC, or payments.")
    package var topic: String?

    @Option(name: .long, help: ArgumentHelp("Length of each way in a pass.", valueName: "seconds"))
    package var seconds = 10.0

    @Option(name: .long, help: ArgumentHelp("How far the topic may be ahead of the ledger.", valueName: "records"))
    package var window = 20_000

    package init() {}

    package func validate() throws {
        try check("--seconds", seconds, in: 0.1...600)
        try check("--window", window, in: 1_000...10_000_000)
    }

    package func run() async throws {
        let cluster = try throughput.cluster.client()
        try await throughput.madeUp.refuseUsedCluster(throughput.cluster)
        warnIfUnoptimised(nodes: await cluster.reports())
        let load = IngestLoad(cluster: try throughput.cluster.ingestClient())
        let databases = try throughput.databases()
        let connection = try kafka.connection()
        let backlog = try await StreamBacklog(cluster, connection, topic: KafkaOptions.topic(topic))
        // Records of earlier producers must not count.
        try await backlog.waitUntilTaken()
        var total = IngestLoad.Phase()
        var rates: [(isStream: Bool, applied: Double, acknowledged: Double)] = []
        for pass in 1...throughput.passes {
            // Neither way always comes first.
            for isStream in pass.isMultiple(of: 2) ? [false, true] : [true, false] {
                let before = try await databases.transactions()
                let began = ContinuousClock.now
                var phase =
                    isStream
                    ? try await produce(connection, backlog)
                    : try await load.post(
                        batchSize: throughput.batchSize, connections: throughput.batchConnections, seconds: seconds,
                        isDirect: true)
                try await cluster.waitUntilApplied()
                let applied = phase.rate(in: ContinuousClock.now - began)
                throughput.note(
                    pass, isStream ? "through Kafka" : "direct", "\(Int(applied)) tx/s until applied everywhere")
                // The rate of a way is wrong if the stored transactions are not the acknowledged ones.
                for (position, counts) in zip(before, try await databases.transactions()).enumerated() {
                    let stored = counts.1 - counts.0
                    guard stored != phase.acknowledged else { continue }
                    phase.fail(
                        "PostgreSQL \(position + 1) of the list took \(stored) transactions, and "
                            + "\(phase.acknowledged) were acknowledged; does another client write?")
                }
                rates.append((isStream, applied, phase.rate(in: phase.duration)))
                total.merge(phase)
            }
        }
        await backlog.close()

        let (streams, directs) = (rates.filter(\.isStream), rates.filter { !$0.isStream })
        let ratio = Sample(zip(streams, directs).map { $1.applied > 0 ? $0.applied / $1.applied : 0 })
        var result = StreamBenchResult()
        (result.streamTxPerS, result.streamSpread) = Sample(streams.map(\.applied)).rounded
        (result.directTxPerS, result.directSpread) = Sample(directs.map(\.applied)).rounded
        result.streamAckTxPerS = Sample(streams.map(\.acknowledged)).rounded.median
        result.directAckTxPerS = Sample(directs.map(\.acknowledged)).rounded.median
        (result.streamRatio, result.ratioSpread) = (ratio.median.rounded(places: 3), ratio.rounded.spread)
        (result.transactions, result.errors, result.firstError) = (total.acknowledged, total.errors, total.firstError)
        (result.passes, result.window) = (throughput.passes, window)
        try throughput.format.print(result)
    }

    /// Puts payments on the topic, and waits until the ledger has taken them.
    private func produce(
        _ connection: KafkaConnection, _ backlog: StreamBacklog
    ) async throws -> IngestLoad.Phase {
        let production = StreamProduction(
            connection, StreamSamples.Shape(topic: KafkaOptions.topic(topic), seed: .random(in: 0...(.max))),
            StreamProduction.Limits(seconds: seconds, window: (window, backlog)), keepsAcknowledgements: false)
        var progress = ProgressLine(isQuiet: true)
        let produced = try await production.perform(progress: &progress) { _ in }
        try await backlog.waitUntilTaken()
        return IngestLoad.Phase(
            acknowledged: produced.acknowledged, errors: max(produced.failed, produced.firstError == nil ? 0 : 1),
            firstError: produced.firstError, duration: .seconds(produced.seconds))
    }
}

/// Rates are medians over the passes. A spread is the largest less the smallest rate, over the median.
package struct StreamBenchResult: CommandResult {
    /// Through Kafka, until every node's PostgreSQL had them.
    var streamTxPerS = 0.0
    /// Until the brokers had acknowledged the last.
    var streamAckTxPerS = 0.0
    /// Posted in batches, until every node's PostgreSQL had them.
    var directTxPerS = 0.0
    var directAckTxPerS = 0.0
    var streamRatio = 0.0
    var streamSpread = 0.0
    var directSpread = 0.0
    var ratioSpread = 0.0
    var transactions = 0
    var errors = 0
    var firstError: String?
    var passes = 0
    var window = 0

    package init() {}

    package var isFailure: Bool { errors > 0 }

    package var text: String {
        """
        through Kafka: \(streamTxPerS) tx/s in every PostgreSQL (spread \(streamSpread)); acknowledged by the brokers at \
        \(streamAckTxPerS) tx/s
        direct:        \(directTxPerS) tx/s in every PostgreSQL (spread \(directSpread)); acknowledged at \
        \(directAckTxPerS) tx/s
        ratio:         \(streamRatio) (spread \(ratioSpread))
        \(transactions) transactions, \(errors) errors
        """ + (firstError.map { "\nfirst error: \($0)" } ?? "")
    }
}
