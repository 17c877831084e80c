import API
package import ClientCommands
import HTTPSClient
package import Kafka
import NIOCore

/// How many records of a topic the ledger has not taken, according to the brokers and the nodes.
package struct StreamBacklog: Sendable {
    private let client: HTTPSClient
    private let lane: LoopBound<RequestLane>
    private let request: HTTPSRequest
    private let lookUp: KafkaLookUp
    private let topic: String
    private let partitions: [Int32]

    package init(_ cluster: ClusterClient, _ connection: KafkaConnection, topic: String) async throws {
        client = cluster.client
        self.topic = topic
        lane = LoopBound(value: RequestLane(client: client, endpoints: cluster.endpoints, position: 0))
        request = HTTPSRequest("GET", "/pipeline", token: cluster.token)
        lookUp = try KafkaLookUp(connection, logger: KafkaOptions.logger)
        guard let found = try await lookUp.topic(topic, timeoutMilliseconds: 10_000) else {
            throw CommandFailure("the brokers know no topic \(topic)")
        }
        partitions = found.partitions.map(\.number)
    }

    /// At least as many as there were when this was called.
    func records() async throws -> Int {
        let next = try await nextOffsets()
        var records: Int64 = 0
        for (partition, found) in try await lookUp.watermarks(of: partitions, in: topic, timeoutMilliseconds: 2_000) {
            let ends = try found.get()
            records += max(0, ends.high - max(next[partition] ?? 0, ends.low))
        }
        return Int(records)
    }

    /// Waits until there are none.
    package func waitUntilTaken() async throws {
        let deadline = ContinuousClock.now + .seconds(120)
        var last: String?
        while ContinuousClock.now < deadline {
            do {
                let records = try await records()
                if records == 0 { return }
                last = "\(records) records are left"
            } catch {
                last = "\(error)"
            }
            try await Task.sleep(for: .milliseconds(10))
        }
        throw CommandFailure("the ledger did not take all of \(topic) within 120 s: \(last ?? "no answer")")
    }

    package func close() async {
        await lookUp.close()
    }

    /// The ledger's offsets by partition. After an error the next call asks the next node.
    private func nextOffsets() async throws -> [Int32: Int64] {
        try await client.run { [lane, request, topic] in
            do {
                let response = try await lane.value.exchange(request, body: nil, timeout: .seconds(2)).get()
                guard response.isSuccess else {
                    throw HTTPSError.refused(lane.value.endpoint, status: response.status, response.problem)
                }
                let ours = try response.decoded(as: PipelineStatus.self).offsets.filter { $0.topic == topic }
                return Dictionary(ours.map { ($0.partition, $0.nextOffset) }, uniquingKeysWith: max)
            } catch {
                lane.value.moveOn()
                throw error
            }
        }
    }
}
