import CRdkafka
import Kafka
import Testing

@Suite(.timeLimit(.minutes(5))) struct `A Kafka look-up` {
    @Test func `finds topics and the ends of their partitions`() async throws {
        let brokers = try MockBrokers(3)
        try brokers.createTopic("payments", partitions: 4)
        try await brokers.fill("payments", partition: 2, numbers: 0..<25)
        let lookUp = try KafkaLookUp(brokers.connection, logger: quiet)
        let topic = try #require(try await lookUp.topic("payments"))
        #expect(topic.name == "payments" && topic.partitions.map(\.number) == [0, 1, 2, 3])
        #expect(topic.partitions.allSatisfy { (1...3).contains($0.leader ?? 0) })
        let filled = try await lookUp.watermarks(of: KafkaPartition(topic: "payments", number: 2))
        #expect(filled == KafkaWatermarks(low: 0, high: 25))
        let empty = try await lookUp.watermarks(of: KafkaPartition(topic: "payments", number: 0))
        #expect(empty == KafkaWatermarks(low: 0, high: 0))
        #expect(try await lookUp.clusterID()?.isEmpty == false)
        await lookUp.close()
    }

    @Test func `gives up on a leader that is down, and finds the next one`() async throws {
        let brokers = try MockBrokers(3)
        try brokers.createTopic("payments", partitions: 2)
        let moving = KafkaPartition(topic: "payments", number: 0)
        try brokers.setLeader(of: moving, to: 1)
        try brokers.setLeader(of: KafkaPartition(topic: "payments", number: 1), to: 2)
        try await brokers.fill("payments", numbers: 0..<25)
        let lookUp = try KafkaLookUp(brokers.connection, logger: quiet)
        #expect(try await lookUp.watermarks(of: moving).high == 25)
        try brokers.goDown(1)
        await #expect(throws: KafkaError.self) { try await lookUp.watermarks(of: moving, timeoutMilliseconds: 500) }
        let both = try await lookUp.watermarks(of: [0, 1], in: "payments", timeoutMilliseconds: 2_000)
        #expect((try? both[0]?.get()) == nil && both[1] == .success(KafkaWatermarks(low: 0, high: 0)))
        try brokers.setLeader(of: moving, to: 3)
        #expect(try await lookUp.watermarks(of: moving).high == 25)
        await lookUp.close()
    }

    @Test func `shows what retention has left`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments")
        try await brokers.fill("payments", numbers: 0..<90, padding: 100_000)
        let lookUp = try KafkaLookUp(brokers.connection, logger: quiet)
        let watermarks = try await lookUp.watermarks(of: KafkaPartition(topic: "payments", number: 0))
        #expect(watermarks.low > 0 && watermarks.high == 90)
        await lookUp.close()
    }

    @Test func `knows no topic that is not there, and no partition beyond the last`() async throws {
        let brokers = try MockBrokers()
        try brokers.createTopic("payments", partitions: 1)
        brokers.setError(of: "gone", to: RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
        let lookUp = try KafkaLookUp(brokers.connection, logger: quiet)
        #expect(try await lookUp.topic("gone") == nil)
        let error = try await #require(throws: KafkaError.self) {
            try await lookUp.watermarks(of: KafkaPartition(topic: "payments", number: 7), timeoutMilliseconds: 2_000)
        }
        #expect(error.kind == .unknownPartition || error.kind == .timedOut)
        await lookUp.close()
    }

    @Test func `says that nobody answers`() async throws {
        let brokers = try MockBrokers()
        let lookUp = try KafkaLookUp(brokers.connection, logger: quiet)
        try brokers.goDown()
        let error = try await #require(throws: KafkaError.self) {
            try await lookUp.topic("payments", timeoutMilliseconds: 300)
        }
        #expect((error.kind == .unreachable || error.kind == .timedOut) && error.isTemporary)
        await lookUp.close()
        let closed = try await #require(throws: KafkaError.self) { try await lookUp.topic("payments") }
        #expect(closed.kind == .closed)
    }
}
