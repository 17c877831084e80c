import API
import Basics
import CRdkafka
import Kafka
import KafkaIngest
import Ledger
import PaymentTables
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct `A worker's backlog` {
    private let brokers: MockBrokers
    private let ledger = LedgerOfOffsets()

    init() throws {
        brokers = try MockBrokers(3)
        try brokers.createTopic("payments", partitions: 12)
    }

    private func send(_ numbers: Range<Int>) async throws {
        var random = SeededRandom(seed: 1)
        // Half of all records are in the last partition.
        try await brokers.send(
            numbers.map { envelope($0, topic: "payments", partition: min(11, .random(in: 0..<22, using: &random))) })
    }

    @Test func `is taken in the order of time at the start, after a pause and after an election`() async throws {
        ledger.mood = .troubled(percent: 5, seed: 2)
        try await send(0..<1_000)
        let worker = try brokers.makeWorker(ledger) {
            $0.heldRecords = 240
            $0.batchRecords = 50
            $0.recheckMilliseconds = 60_000
        }
        try await eventually { ledger.count == 1_000 }
        worker.pause()
        try await send(1_000..<2_000)
        worker.resume()
        try await eventually { ledger.count == 2_000 }
        ledger.lead(false)
        try await eventually { worker.report.partitions.isEmpty }
        try await send(2_000..<3_000)
        ledger.lead(true)
        try await eventually { ledger.count == 3_000 }
        #expect(ledger.batches.flatMap(\.records).map(\.id) == (0..<3_000).map(id))
        #expect(!ledger.batches.contains { $0.isOutOfOrder })
        await worker.stop()
    }

    @Test func `is known to a node that does not read, and unknown without brokers`() async throws {
        ledger.lead(false)
        try await send(0..<30)
        let worker = try brokers.makeWorker(ledger)
        try await eventually { worker.report.backlog?.records == 30 && worker.report.backlog?.oldestSeconds ?? 0 >= 1 }
        #expect(ledger.count == 0 && worker.report.standby && worker.report.state == .running)
        ledger.lead(true)
        try await eventually { worker.report.backlog?.records == 0 && worker.report.backlog?.oldestSeconds == 0 }
        #expect(worker.report.backlog?.problem == nil)
        let last = KafkaPartition(topic: "payments", number: 11)
        let group = try KafkaLookUp(brokers.connection, group: "redoubt", logger: quiet)
        try await eventually("the group has the offset") {
            try await group.committed(last) == ledger.offsets[last]?.next
        }
        try brokers.goDown()
        try await eventually { worker.report.backlog?.records == nil && worker.report.lag == nil }
        #expect(worker.report.backlog?.problem?.detail.hasPrefix("the lag behind Kafka is unknown") == true)
        #expect(worker.report.backlog?.cause?.contains("broker") == true)
        await worker.stop()
    }

    @Test func `has outcomes that wait for their payments through an election, or become dead letters`() async throws {
        let outcomes = KafkaPartition(topic: "outcomes", number: 0)
        try brokers.createTopic("outcomes")
        try await send(0..<2)
        try await brokers.send(
            [0, 99, 5, 1].map {
                KafkaRecord(
                    topic: "outcomes", value: Array(#"{"transaction_id":"\#(id($0))","outcome":"declined"}"#.utf8))
            })
        let source = try TopicSource(name: "outcomes", holds: .outcomes, mapping: nil)
        let first = try brokers.makeWorker(ledger) { $0.sources = [source] }
        try await eventually {
            ledger.offsets[outcomes]?.waiting == [1, 2] && first.report.backlog?.waitingReports == 2
        }
        try await send(2..<4)
        try await eventually { ledger.count == 4 }
        #expect(ledger.offsets[outcomes]?.next == 4 && first.report.otherPartitions?.map(\.topic) == ["outcomes"])
        await first.stop()
        try await send(4..<6)
        let second = try brokers.makeWorker(ledger) {
            $0.sources = [source]
            $0.timeouts.paymentMilliseconds = 1_000
        }
        try await eventually { ledger.offsets[outcomes]?.waiting == [] }
        #expect(ledger.reported == [0, 1, 5].map(id))
        #expect(ledger.deadLetters(outcomes).map { "\($0.offset) \($0.reason)" } == ["1 unknown_transaction"])
        await second.stop()
    }

    @Test func `has a fate for each offset, also when answers are lost`() async throws {
        ledger.mood = .troubled(percent: 20, seed: 3)
        try await send(0..<500)
        try await brokers.send((0..<50).map { KafkaRecord(topic: "payments", partition: $0 % 12, value: [0x78]) })
        let worker = try brokers.makeWorker(ledger) { $0.batchRecords = 20 }
        try await eventually { worker.report.counters.offsets == 550 }
        #expect(worker.report.counters.stored == 500 && worker.report.counters.deadLetters == 50)
        await worker.stop()
    }

    @Test func `is not as old as a slow clock says`() async throws {
        let worker = try brokers.makeWorker(ledger)
        try await eventually { worker.report.state == .running && worker.report.lag == 0 }
        ledger.mood = .refusing(.unavailable(reason: "full", retryAfterMilliseconds: 1))
        let hourAgo = wallClockMicroseconds() / 1_000 - 3_600_000
        try await brokers.send([
            KafkaRecord(topic: "payments", partition: 0, value: json(1), timestampMilliseconds: hourAgo)
        ])
        try await eventually { worker.report.heldRecords == 1 && worker.report.backlog?.records == 1 }
        #expect(try #require(worker.report.backlog?.oldestSeconds) < 600)
        await worker.stop()
    }

    @Test func `begins at the first record of a topic that is created later`() async throws {
        let source = TopicSource(name: "later")
        try brokers.createTopic("later", partitions: 4)
        brokers.setError(of: "later", to: RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
        let worker = try brokers.makeWorker(ledger) {
            $0.sources = [source]
            $0.start = .latest
        }
        try await eventually { ledger.offsets[KafkaPartition(topic: "later", number: 0)] != nil }
        ledger.fail(with: KafkaError(.other, "no leader"))
        brokers.setError(of: "later", to: nil)
        try await brokers.send((0..<4).map { envelope(Int($0), topic: "later", partition: $0) })
        ledger.fail(with: nil)
        try await eventually { ledger.count == 4 }
        await worker.stop()
    }

    @Test func `has the age of the first survey that saw a record`() {
        var ends = SeenEnds()
        for second in Int64(1)...10 { ends.add(end: 10 * second, stored: 0, nowMilliseconds: 1_000 * second) }
        #expect([0, 10, 99, 100].map(ends.ageMilliseconds) == [9_000, 8_000, 0, 0])
        for second in Int64(11)...2_000 { ends.add(end: 10 * second, stored: 0, nowMilliseconds: 1_000 * second) }
        #expect(ends.ageMilliseconds(ofOffset: 0) == 1_999_000)
    }
}
