import Foundation
import Kafka
import Testing

@Suite struct `Statistics of the library` {
    private func parse(_ text: String) throws -> [KafkaPartition: KafkaPartitionStatistics] {
        var text = text
        return try text.withUTF8 { try [KafkaPartition: KafkaPartitionStatistics](json: UnsafeRawBufferPointer($0)) }
    }

    @Test func `become values`() throws {
        let statistics = try parse(
            """
            {"name": "redoubt#consumer-1", "client_id": "redoubt", "type": "consumer", "ts": 1, "time": 2, "replyq": 3,
             "brokers": {"a:9092/1": {"name": "a:9092/1", "nodeid": 1, "source": "learned", "state": "UP"}},
             "topics": {"payments": {"topic": "payments", "partitions": {
               "1": {"partition": 1, "leader": 2, "fetchq_cnt": 10, "fetchq_size": 1000, "fetch_state": "active",
                 "app_offset": 70, "next_offset": 80, "lo_offset": 5, "hi_offset": 100, "ls_offset": 90},
               "0": {"partition": 0, "leader": -1, "fetch_state": "none", "app_offset": -1001, "lo_offset": -1001,
                 "hi_offset": -1001, "ls_offset": -1001},
               "-1": {"partition": -1, "leader": -1}}}}}
            """)
        #expect(statistics.keys.sorted().map(\.description) == ["payments/0", "payments/1"])
        let idle = try #require(statistics[KafkaPartition(topic: "payments", number: 0)])
        #expect(idle.position == nil && idle.highWatermark == nil && idle.heldBack == 0)
        let active = try #require(statistics[KafkaPartition(topic: "payments", number: 1)])
        #expect(active.position == 70)
        #expect(active.highWatermark == 100 && active.lastStableOffset == 90 && active.heldBack == 10)
    }

    @Test func `may lack fields, but not be something else`() throws {
        #expect(try parse("{}").isEmpty)
        #expect(throws: DecodingError.self) { try parse("[1") }
    }
}
