import Basics
import CRdkafka
import Kafka
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct `A Kafka consumer` {
    private let payments = KafkaPartition(topic: "payments", number: 0)
    private let second = KafkaPartition(topic: "payments", number: 1)
    private let brokers: MockBrokers

    init() throws {
        brokers = try MockBrokers()
        try brokers.createTopic("payments", partitions: 2)
    }

    @Test func `reads records in order, with keys, headers and times, in bounded batches`() async throws {
        let headers = [
            KafkaHeader(name: "kid", value: [0, 255]), KafkaHeader(name: "kid", value: nil),
            KafkaHeader(name: "empty", value: []),
        ]
        let expected = (0..<Int64(2_000)).map { number in
            KafkaReceivedRecord(
                offset: number, timestampMilliseconds: 1_700_000_000_000 + number, key: Array("key-\(number)".utf8),
                value: number == 7 ? nil : Array("\(number)".utf8), headers: headers)
        }
        let producer = try brokers.makeProducer()
        _ = try await producer.send(
            expected.map {
                KafkaRecord(
                    topic: "payments", partition: 0, key: $0.key, value: $0.value, headers: headers,
                    timestampMilliseconds: $0.timestampMilliseconds)
            })
        let reader = try brokers.makeConsumer(of: "payments") { $0.batchByteLimit = 5_000 }
        var records: [KafkaReceivedRecord] = []
        while records.count < 2_000, let batch = try await reader.nextBatches()?.first {
            records += batch.records
            #expect(batch.byteCount < 5_100 && batch.byteCount == batch.records.reduce(0) { $0 + $1.byteCount })
            #expect(batch.nextOffset == Int64(records.count) && batch.endOffset == 2_000)
            reader.consumer.requestMore(of: [payments])
        }
        #expect(records == expected)
        try await eventually { reader.consumer.statistics[payments]?.highWatermark == 2_000 }
        await reader.close()
        await producer.close(flushMilliseconds: 1_000)
    }

    @Test func `reads one partition while another waits, and that one afterwards without a gap`() async throws {
        for number: Int32 in 0...1 { try await brokers.fill("payments", partition: number, numbers: 0..<3_000) }
        let reader = try brokers.makeConsumer(of: "payments") {
            $0.batchRecordLimit = 100
            $0.fetchAheadKilobytes = 64
        }
        let first = try #require(try await reader.nextBatches()?.first).records.count
        #expect(first <= 100)
        reader.consumer.read(second, from: 0)
        #expect(try await reader.take(3_000).map(\.number) == Array(0..<3_000))
        reader.consumer.requestMore(of: [payments])
        #expect(try await reader.take(3_000 - first).map(\.number) == Array(first..<3_000))
        await reader.close()
    }

    @Test func `begins where it is told last, also before the brokers have answered anything`() async throws {
        try await brokers.fill("payments", numbers: 0..<50)
        try brokers.setRoundTrip(milliseconds: 300)
        let reader = try brokers.makeConsumer(of: "payments")
        reader.consumer.read(payments, from: 30)
        #expect(try await reader.take(20).map(\.number) == Array(30..<50))
        let assignment = reader.consumer.read(payments, from: 10)
        let batch = try #require(try await reader.nextBatches()?.first)
        #expect(batch.assignment == assignment && batch.records.first?.number == 10)
        await reader.close()
    }

    @Test func `stops a partition that lacks its offset or its last record, and starts it again`() async throws {
        // The mock brokers keep about five megabytes.
        try await brokers.fill("payments", numbers: 0..<90, padding: 100_000)
        let low = try await KafkaLookUp(brokers.connection, logger: quiet).watermarks(of: payments).low
        let reader = try brokers.makeConsumer(of: nil)
        for (offset, kind) in [(1, .offsetExpired), (700, .offsetBeyondEnd), (89, .topicReplaced)]
            as [(Int64, KafkaError.Kind)]
        {
            reader.consumer.read(payments, from: offset, after: RecordMark(offset: offset - 1, timestamp: 1))
            #expect(await #expect(throws: KafkaError.self) { try await reader.nextBatches() }?.kind == kind)
        }
        // Retention has removed the last record and nothing else.
        reader.consumer.read(payments, from: low, after: RecordMark(offset: low - 1, timestamp: 1))
        #expect(try await reader.take(90 - Int(low)).map(\.offset) == Array(low..<90))
        await reader.close()
    }

    @Test func `reads on after the brokers were away, and ends without waiting for them`() async throws {
        try await brokers.fill("payments", numbers: 0..<10)
        let reader = try brokers.makeConsumer(of: "payments") {
            // All are longer than the test's patience. The library allows a socket no more than five minutes.
            $0.connection.extraProperties = [
                "socket.timeout.ms": "300000", "session.timeout.ms": "3600000", "max.poll.interval.ms": "3600000",
            ]
        }
        #expect(try await reader.take(10).count == 10)
        try brokers.goDown()
        try await eventually { reader.consumer.lastError?.kind == .unreachable }
        try brokers.comeUp()
        try await brokers.fill("payments", numbers: 10..<20)
        #expect(try await reader.take(10).map(\.number) == Array(10..<20))
        try brokers.goDown()
        try await finishes("the consumer") { await reader.close() }
        #expect(try await reader.take(1).isEmpty)
        await reader.close()
    }

    @Test(arguments: 1...4) func `ends in good order while records are coming in`(round: Int) async throws {
        try await brokers.fill("payments", numbers: 0..<10_000)
        let reader = try brokers.makeConsumer(of: "payments")
        #expect(try await reader.take(round * 1_000).count >= round * 1_000)
        await reader.close()
    }
}
