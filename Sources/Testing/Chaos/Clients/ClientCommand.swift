import Foundation

/// A `redoubt` command that runs in the clients' network, and prints one JSON object at its end.
struct ClientCommand: Sendable {
    private let process: ChildProcess
    private let output: String

    /// - Parameter nodes: the only ones that it sends requests to; nil: all.
    init(_ arguments: [String], at nodes: [Int]? = nil, in cluster: TestCluster) throws {
        output = "\(cluster.layout.run)/command-\(monotonicMicroseconds())"
        var environment = [
            "REDOUBT_URLS": (nodes ?? cluster.nodes).map { "\(cluster.endpoint($0))" }.joined(separator: " "),
            "REDOUBT_CACERT": cluster.layout.authority, "REDOUBT_TOKEN": cluster.operatorToken,
            "REDOUBT_INGEST_TOKEN": cluster.ingestToken,
        ]
        if cluster.settings.usesKafka {
            environment["REDOUBT_KAFKA"] = try cluster.brokers().joined(separator: ",")
            environment["REDOUBT_KAFKA_TOPIC"] = cluster.topics.payments
        }
        process = try cluster.startHelper(
            .client, [cluster.settings.binary] + arguments + ["--json"], environment: environment, output: output)
    }

    /// Asks it to end, and waits for the result.
    func end<Result: Decodable>(seconds: Double = 120) async throws -> Result {
        process.signal(SIGTERM)
        return try await result(seconds: seconds)
    }

    /// Waits until it has ended by itself.
    func result<Result: Decodable>(seconds: Double) async throws -> Result {
        guard await process.waitUntilGone(seconds: seconds) else { throw ChaosError.late("a command does not end") }
        let text = try TestCluster.Layout.text(output)
        guard let line = text.split(separator: "\n").last(where: { $0.hasPrefix("{") }) else {
            throw ChaosError.missing("a command failed: \(text.suffix(2_000))")
        }
        return try JSONDecoder().decode(Result.self, from: Data(line.utf8))
    }
}

/// Thousands of payments a second on the topic, each with an id; every thousandth record is no payment.
struct StreamFlood: Sendable {
    private struct Result: Decodable {
        let failed: Int
        let first_error: String?
    }

    private static let client = 21

    private let command: ClientCommand
    private let topic: String
    private let acknowledged: String

    init(_ cluster: TestCluster, perSecond: Int, seconds: Int, seed: UInt64) throws {
        topic = cluster.topics.payments
        acknowledged = cluster.layout.run + "/acknowledged"
        // Mock brokers forget what is older than 5 MB, so the producer stays close to the ledger.
        command = try ClientCommand(
            [
                "kafka", "produce", "--yes", "--records", "\(perSecond * seconds)", "--rate", "\(perSecond)",
                "--with-ids",
                "--seed", "\(seed)", "--poison-every", "1000", "--window", "20000", "--acked-file", acknowledged,
            ], in: cluster)
    }

    /// Ends production, and records what the brokers have acknowledged.
    func end(_ recorder: HistoryRecorder) async throws {
        let result: Result = try await command.end(seconds: 900)
        var payments: [String] = []
        func record(_ kind: CallRecord.Kind, _ ids: [String], place: String? = nil) {
            let isKnown = kind == .stream || place != nil
            recorder.record(
                CallRecord(
                    operation: recorder.nextOperation(), client: Self.client, node: CallRecord.brokers,
                    kind: kind, sent: 0, ended: recorder.now, outcome: isKnown ? .ok : .unknown, transactions: ids,
                    acknowledger: .brokers, value: place))
        }
        // Each line has a number, the partition, the offset and the id.
        for line in try TestCluster.Layout.text(acknowledged).split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count == 4 else { throw ChaosError.file(acknowledged, "has the line \(line)") }
            if fields[3] == "poison" {
                record(.poison, [], place: fields[2] == "-" ? nil : "\(topic)/\(fields[1])@\(fields[2])")
            } else {
                payments.append(String(fields[3]))
            }
            if payments.count == 500 {
                record(.stream, payments)
                payments = []
            }
        }
        record(.stream, payments)
        if result.failed > 0 || result.first_error != nil {
            throw ChaosError.missing("\(result.failed) records failed at the brokers: \(result.first_error ?? "")")
        }
    }
}
