package import ArgumentParser
package import ClientCommands
import DataCommands
import Kafka
import UnixSignals

package struct KafkaProduceCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "produce",
        abstract: "Put generated payments on a topic.",
        discussion: """
            Each record is plain JSON, as for POST /transactions, with the user as key; docs/integrate/kafka.md describes how the \
            cluster reads it. Every record is acknowledged by all in-sync replicas or reported as failed. SIGTERM and \
            SIGINT end the command after the acknowledgements that are due.

            With --with-ids each payment has an id made from seed and number, so that another run with the same --seed \
            sends repetitions and nothing new. --window limits how far the topic is ahead of the ledger; it asks the \
            brokers and the nodes (GET /pipeline). Mock brokers need it, because they keep only the newest 5 MB of a \
            partition.

            --acked-file has a line for each record that was acknowledged: its number from 1, its partition, its offset \
            (- if the brokers did not say), and its transaction id, or "payment" without ids, or "poison".

              redoubt kafka produce --records 10000 --rate 500
              redoubt kafka produce --records 300000 --with-ids --seed 7 --poison-every 1000 --window 20000

            Exit code: 0 when everything was acknowledged, 1 otherwise.
            """)

    @OptionGroup package var kafka: KafkaOptions

    @Option(name: .long, help: "The topic. Default: $REDOUBT_KAFKA_TOPIC, or payments.")
    package var topic: String?

    @Option(name: .long, help: ArgumentHelp("Number of records.", valueName: "number"))
    package var records = 1_000

    @Option(name: .long, help: ArgumentHelp("Records a second at most; 0 for no limit.", valueName: "records"))
    package var rate = 0.0

    @Option(name: .long, help: ArgumentHelp("Number of customers.", valueName: "number"))
    package var users = 150_000

    @Option(name: .long, help: "The random seed. Default: another one each time.")
    package var seed: UInt64?

    @Flag(name: .long, help: "Give each payment an id, made from seed and number.")
    package var withIds = false

    @Option(name: .long, help: ArgumentHelp("Every Nth record is not a payment; 0 for none.", valueName: "number"))
    package var poisonEvery = 0

    @Option(name: .long, help: ArgumentHelp("Where to write what was acknowledged.", valueName: "file"))
    package var ackedFile: String?

    @Option(
        name: .long,
        help: ArgumentHelp("How far the topic may be ahead of the ledger. Default: no limit.", valueName: "records"))
    package var window: Int?

    @OptionGroup package var cluster: ClusterOptions
    @OptionGroup package var madeUp: MadeUpPayments
    @OptionGroup package var format: OutputFormat

    package init() {}

    package func validate() throws {
        guard records >= 1 else { throw ValidationError("--records must be 1 or more.") }
        guard rate >= 0, rate.isFinite else { throw ValidationError("--rate must be 0 or more.") }
        try check("--users", users, in: 1...100_000_000)
        guard poisonEvery >= 0 else { throw ValidationError("--poison-every must be 0 or more.") }
        try check("--window", window, in: 1...10_000_000)
    }

    package func run() async throws {
        let connection = try kafka.connection()
        try await madeUp.refuseUsedCluster(cluster)
        let topic = KafkaOptions.topic(topic)
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        var limits = StreamProduction.Limits(records: records, recordsPerSecond: rate > 0 ? rate : nil)
        if let window {
            limits.window = (window, try await StreamBacklog(try cluster.client(), connection, topic: topic))
        }
        let production = StreamProduction(
            connection,
            StreamSamples.Shape(
                topic: topic, seed: seed ?? .random(in: 0...(.max)), users: users, hasIDs: withIds,
                poisonEvery: poisonEvery),
            limits, keepsAcknowledgements: ackedFile != nil)
        let watch = Task { for await _ in signals { production.end() } }
        defer { watch.cancel() }
        var file = try ackedFile.map { try LineFile(path: $0) }
        var progress = ProgressLine()
        let result = try await production.perform(progress: &progress) { try file?.write($0) }
        try file?.close()
        await limits.window?.backlog.close()
        try format.print(result)
    }
}
