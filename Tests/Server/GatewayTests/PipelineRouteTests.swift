import API
import Coordinator
import Foundation
import Ledger
import NodeFixture
import Raft
import Security
import Services
import Synchronization
import Testing

@Suite("The pipeline is looked after over HTTPS", .serialized)
struct PipelineRouteTests {
    private static let partition = StreamPartition(topic: "transactions", number: 3)

    @Test("A node without Kafka shows the cluster's offsets and channels, and null for its own part")
    func withoutKafka() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock {
                $0.pipeline.offsets = [
                    StreamOffset(topic: "transactions", partition: 3, clusterID: "c", nextOffset: 17)
                ]
            }
            #expect(
                try await gateway.request("GET", "/pipeline").text
                    == #"{"channels":[],"offsets":[{"cluster_id":"c","next_offset":17,"partition":3,"topic":"transactions"}],"#
                    + #""producer":null,"reader":null}"#)
        }
    }

    @Test("A node with Kafka shows the state of its reader and its producer")
    func withKafka() async throws {
        var partition = KafkaReaderStatus.Partition(partition: 3, state: .stopped)
        partition.alarm = StreamAlarm(.offsetExpired, "gone", sinceMicroseconds: 1_763_819_100_250_000)
        var counters = KafkaReaderStatus.Counters()
        counters.deadLetters = 5
        let reader = KafkaReaderStatus(
            state: .alarm, topic: "transactions", group: "g", clusterID: "c", paused: false, heldRecords: 4,
            heldBytes: 5, queuedRecords: 6, queuedBytes: 7, trouble: "no broker", counters: counters,
            partitions: [partition])
        let producer = KafkaProducerStatus(
            bufferedRecords: 1, bufferedBytes: 6, shedding: false, available: true, acknowledged: 1, refused: 0,
            rerouted: 0, replacements: 0, trouble: nil)
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            gateway.backend.state.withLock {
                $0.pipeline.reader = reader
                $0.pipeline.producer = producer
            }
            let json = try await gateway.request("GET", "/pipeline").json()
            let reader = try #require(json["reader"] as? [String: Any])
            #expect(
                reader.keys.sorted() == [
                    "cluster_id", "counters", "group", "held_bytes", "held_records", "partitions", "paused",
                    "queued_bytes", "queued_records", "standby", "state", "topic", "trouble",
                ])
            #expect(reader["held_records"] as? Int == 4)
            #expect((reader["counters"] as? [String: Int])?["dead_letters"] == 5)
            let partition = try #require((reader["partitions"] as? [[String: Any]])?.first)
            #expect(
                partition.keys.sorted() == [
                    "alarm", "batches_under_way", "held_back", "held_records", "partition", "state",
                ])
            let alarm = try #require(partition["alarm"] as? [String: Any])
            #expect(alarm["kind"] as? String == "offset_expired")
            #expect(alarm["since"] as? String == "2025-11-22T13:45:00.250000Z")
            #expect(alarm["needs_operator"] as? Bool == true)
            #expect((json["producer"] as? [String: Any])?["buffered_bytes"] as? Int == 6)
        }
    }

    @Test("No counter is exact while reading has a problem")
    func counters() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.removeRules()
            try await gateway.send("PUT", "/rules", #"{"rules":"{counters: {c: {by: user, within: 1d}}, rules: []}"}"#)
            for hasProblem in [false, true] {
                gateway.backend.state.withLock { $0.mayLackStreamedPayments = hasProblem }
                let counters = try await gateway.get("/counters").objects("counters")
                #expect(Set(counters.map { $0["exact"] as? Bool }) == [!hasProblem])
            }
        }
    }

    @Test("The node is paused and resumed; without Kafka that is a 404")
    func pause() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            #expect(try await gateway.request("POST", "/pipeline/pause").text == #"{"paused":true}"#)
            #expect(try await gateway.request("POST", "/pipeline/resume").text == #"{"paused":false}"#)
            #expect(gateway.backend.calls == [.pause(true), .pause(false)])
            gateway.backend.state.withLock {
                $0.failure = .notFound(what: "topic: this node is not configured for Kafka")
            }
            #expect(try await gateway.request("POST", "/pipeline/pause").status == 404)
        }
    }

    @Test("An operator replays dead letters")
    func replayLetters() async throws {
        try await TestGateway.run { (gateway: TestGateway) async throws -> Void in
            let path = "/pipeline/dead-letters/replay"
            let first = try await gateway.administer("POST", path, "{}")
            #expect(first.text.contains(#""count":2"#) && first.text.contains(#""first_position":"8.0""#))
            _ = try await gateway.administer("POST", path, #"{"after":"7.1","topic":"orders","dry_run":true}"#)
            for body in [#"{"after":"soon"}"#, #"{"dryrun":true}"#, #"{"topic":""}"#] {
                #expect(try await gateway.administer("POST", path, body).status == 422)
            }
            #expect(
                gateway.backend.calls == [
                    .replayLetters(after: .start, topic: nil, isDryRun: false),
                    .replayLetters(after: EntryPosition("7.1")!, topic: "orders", isDryRun: true),
                ])
        }
    }

    @Test("An operator sets where the ledger continues, or has it forget a partition")
    func reset() async throws {
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            let front = #"{"topic":"transactions","partition":3"#
            let first = try await gateway.administer("POST", "/pipeline/reset", front + #","next_offset":5}"#)
            #expect(
                first.text
                    == #"{"changed":true,"log_index":31,"partition":3,"previous":null,"topic":"transactions"}"#)
            gateway.backend.state.withLock { $0.previousPosition = .init(clusterID: "c", nextOffset: 17) }
            let last = #","next_offset":9223372036854775807,"cluster_id":"d","forget":false}"#
            let previous = #""previous":{"cluster_id":"c","next_offset":17}"#
            #expect(try await gateway.administer("POST", "/pipeline/reset", front + last).text.contains(previous))
            #expect(
                gateway.backend.calls == [
                    .reset(Self.partition, clusterID: nil, nextOffset: 5),
                    .reset(Self.partition, clusterID: "d", nextOffset: .max),
                ])
            let kafka = gateway.node.coordinator.kafka
            for body in [#","forget":true}"#, #","forget":true,"next_offset":null,"cluster_id":null}"#] {
                let position = StreamPosition(clusterID: "c", nextOffset: 17)
                _ = try await kafka.changeStream(
                    StreamChange(partition: Self.partition, position: position), author: "ada")
                #expect(try await gateway.administer("POST", "/pipeline/reset", front + body).text.contains(previous))
                #expect(try await kafka.streamOffsets(consistency: .linearizable).isEmpty)
            }
        }
    }

    @Test(
        "Faults of a reset are listed by field",
        arguments: [
            (#"{}"#, ["next_offset", "partition", "topic"]),
            (#"{"topic":"a b","partition":0,"next_offset":0}"#, ["topic"]),
            (#"{"topic":"t","partition":2147483648,"next_offset":0}"#, ["partition"]),
            (#"{"topic":"t","partition":0,"next_offset":-1}"#, ["next_offset"]),
            (#"{"topic":"t","partition":0,"next_offset":9223372036854775808}"#, ["next_offset"]),
            (#"{"topic":"t","partition":0,"next_offset":0,"cluster_id":""}"#, ["cluster_id"]),
            (#"{"topic":"t","partition":0,"next_offset":0,"forget":true}"#, ["next_offset"]),
            (#"{"topic":"t","partition":0,"cluster_id":"c","forget":true}"#, ["cluster_id"]),
            (#"{"topic":"t","partition":0,"next_offset":0,"offset":1}"#, ["offset"]),
        ])
    func badResets(body: String, fields: [String]) async throws {
        try await TestGateway.run(on: .untouched) { (gateway: TestGateway) async throws -> Void in
            let response = try await gateway.administer("POST", "/pipeline/reset", body)
            #expect(response.status == 422 && gateway.backend.calls.isEmpty)
            #expect(try response.faults("invalid-fields").keys.sorted() == fields)
        }
    }

    @Test("Dead letters are shown as text where they are text, and as bytes where not")
    func deadLetters() async throws {
        let euro = try #require(Currency("EUR"))
        let transaction = Transaction(
            userID: "u", amount: try #require(Amount(minorUnits: 4250, currency: euro)), merchant: "Café",
            location: "Berlin, DE", occurredAtMicroseconds: 1_763_819_100_000_000)
        let id = TransactionID(rawValue: 1)
        let contents = [
            DeadLetterContent(key: Array("k\"".utf8), value: Array("{\n".utf8)),
            DeadLetterContent(key: [0xFF], value: [0xFF, 0xFE]), DeadLetterContent(key: nil, value: nil),
        ]
        try await TestGateway.run(on: .own) { (gateway: TestGateway) async throws -> Void in
            let node = gateway.node
            let letters = zip(40..., contents).map { offset, content in
                DeadLetter(
                    offset: offset, reason: "malformed", detail: "not JSON",
                    content: content.seal(at: offset, of: Self.partition, node.sealer))
            }
            // The id belongs to another payment, so the ledger makes the fourth letter.
            try await gateway.pay(["transaction_id": "\(id)"])
            let range = StreamRange(
                partition: Self.partition, clusterID: "c", expectedOffset: 40, firstOffset: 40, lastOffset: 43)
            let origin = StreamOrigin(range: range, offsets: [43], deadLetters: letters)
            let record = node.record(SubmittedTransaction(transaction: transaction, id: id))
            _ = try await node.submit(ProposedGroup(stream: origin, records: [record], mayBeKnown: true))
            try await node.settle()
            let index = node.lastIndex.rawValue
            let json = try await gateway.get("/pipeline/dead-letters")
            #expect(json["next_position"] is NSNull)
            let written = try #require(json["letters"] as? [[String: Any]])
            #expect(
                written.first?.keys.sorted() == [
                    "content", "created_at", "detail", "offset", "partition", "position", "reason", "topic",
                ])
            #expect(written.first?["position"] as? String == "\(index).0")
            #expect(written.first?["offset"] as? Int == 40)
            let shown = written.compactMap { $0["content"] as? [String: Any] }
            try #require(shown.count == 4)
            #expect(shown[0]["key"] as? String == "k\"")
            #expect(shown[0]["value"] as? String == "{\n")
            #expect(shown[0].keys.sorted() == ["cut", "key", "value", "value_bytes"])
            #expect(shown[1]["key"] is NSNull)
            #expect(shown[1]["key_base64"] as? String == "/w==")
            #expect(shown[1]["value_base64"] as? String == "//4=")
            #expect(shown[1]["value_bytes"] as? Int == 2)
            #expect(shown[2]["value"] is NSNull)
            #expect(shown[2].keys.sorted() == ["cut", "key", "value", "value_bytes"])
            let payment = try #require(shown[3]["transaction"] as? [String: Any])
            #expect(payment["transaction_id"] as? String == "\(id)")
            #expect(payment["amount"] as? String == "42.50")
            #expect(payment["decision"] == nil)

            let page = try await gateway.get("/pipeline/dead-letters?after=\(index)%2E0&limit=2")
            #expect(try page.objects("letters").map { $0["offset"] as? Int } == [41, 42])
            #expect(page["next_position"] as? String == "\(index).2")
            for (query, field) in [("after=x", "after"), ("limit=101", "limit"), ("limit=0", "limit"), ("x=1", "x")] {
                let response = try await gateway.request("GET", "/pipeline/dead-letters?\(query)")
                #expect(response.status == 422)
                #expect(try response.faults("invalid-request").keys.sorted() == [field])
            }
        }
    }
}
