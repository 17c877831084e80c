import Kafka
import KafkaIngest
import Testing

@Suite struct `The choice of a partition` {
    private var router = PartitionRouter(patienceMilliseconds: 1_000)

    init() { router.setLeaders([true, true, true]) }

    /// Where a record goes; nil if it is refused.
    private mutating func send(at now: Int64) -> Int32? {
        var records = [envelope(0, topic: "t")]
        return router.route(&records, now) ? records[0].partition : nil
    }

    @Test mutating func `stays as long as something is acknowledged now and then`() {
        for now in stride(from: Int64(0), to: 10_000, by: 900) {
            #expect(send(at: now) == 0)
            #expect(send(at: now) == 0)
            router.acknowledged(0, now + 800)
        }
    }

    @Test mutating func `is one for all records, and changes after a thousand`() {
        let chosen = (0..<7).map { _ in
            var records = (0..<500).map { envelope($0, topic: "t") }
            _ = router.route(&records, 0)
            return Set(records.compactMap(\.partition))
        }
        #expect(chosen == [[0], [0], [1], [1], [2], [2], [0]])
    }

    @Test mutating func `avoids a partition without a leader`() {
        router.setLeaders([false, true, false])
        #expect(send(at: 0) == 1)
        router.setLeaders([false, false, false])
        #expect(send(at: 1) == nil)
        #expect(!router.isAvailable(1))
    }

    @Test mutating func `avoids a stalled partition, however quiet the others are, until it acknowledges`() throws {
        #expect(send(at: 50_000) == 0)
        #expect(send(at: 50_999) == 0)
        let other = send(at: 60_000)
        #expect((other == 1 || other == 2) && router.isAvailable(60_000))
        router.acknowledged(0, 60_001)
        #expect(send(at: 60_002) == 0)
    }

    @Test mutating func `is only a probe after two partitions have stalled, until any acknowledges`() {
        #expect([send(at: 0), send(at: 1_000)] == [0, 1])
        #expect(!router.isAvailable(2_000))
        #expect(send(at: 2_000) == 2)
        #expect(send(at: 2_001) == nil)
        router.acknowledged(2, 2_002)
        #expect(send(at: 2_003) == 2)
    }

    @Test mutating func `gives a partition that failed one request a second`() {
        _ = send(at: 0)
        router.failed(0, isOfBrokers: false, 1)
        #expect(send(at: 2) == 0)
        router.failed(0, isOfBrokers: true, 3)
        #expect(send(at: 500) != 0)
        #expect(send(at: 1_003) == 0)
        #expect(send(at: 1_004) != 0)
    }
}
