import Coordinator
import Raft
import Testing

@Suite struct `How far the log may be compacted` {
    private let retention = LogRetention()

    private func compactable(
        stateIndex: UInt64 = 100, checkpoint: UInt64 = 100, flushed: UInt64 = 100, pressure: LogPressure = .none
    ) -> UInt64? {
        retention.compactable(
            stateIndex: LogIndex(stateIndex), checkpoint: LogIndex(checkpoint), flushed: LogIndex(flushed),
            pressure: pressure
        )?.rawValue
    }

    @Test func `is no further than every member, the state, PostgreSQL and a checkpoint are`() {
        #expect(compactable() == nil)
        retention.compactionFloorRose(to: LogIndex(50))
        #expect(compactable(checkpoint: 20) == 20)
        #expect(compactable(flushed: 30) == 30)
        #expect(compactable() == 50)
        retention.compactionFloorRose(to: LogIndex(95))
        #expect(compactable(stateIndex: 90) == 90)
        #expect(compactable(stateIndex: 90) == nil)
    }

    @Test func `is no further than the lowest hold that lives`() throws {
        retention.compactionFloorRose(to: LogIndex(100))
        var low = retention.hold(after: LogIndex(40))
        let high = retention.hold(after: LogIndex(60))
        #expect(low?.index == LogIndex(40) && high?.index == LogIndex(60))
        #expect(compactable() == 40)
        #expect(compactable() == nil)
        low = nil
        #expect(low == nil && compactable() == 60)
        #expect(retention.hold(after: LogIndex(59)) == nil)
        withExtendedLifetime(high) {}
    }

    @Test func `depends on how much the log takes`() throws {
        func pressure(_ bytes: Int) -> LogPressure { LogPressure(bytes: bytes, retained: 10, maximum: 100) }
        let hold = retention.hold(after: LogIndex(40))
        #expect(compactable(pressure: pressure(10)) == nil)
        // Members that are away will need a snapshot.
        #expect(compactable(pressure: pressure(50)) == 40)
        // A member that receives its snapshot too slowly starts again.
        #expect(compactable(pressure: pressure(51)) == 100)
        withExtendedLifetime(hold) {}
    }
}

@Suite struct `When a checkpoint is due` {
    @Test func `so rarely that no more is written for checkpoints than for the log`() {
        var schedule = CheckpointSchedule(last: .zero, bytesBetween: 10)
        var written = 0
        let counts = (1...7).map { index in
            schedule.addApplied(bytes: 10)
            let newestBytes = written == 0 ? 0 : 30
            if schedule.isDue(at: LogIndex(UInt64(index)), newestBytes: newestBytes, isUrgent: false) { written += 1 }
            return written
        }
        #expect(counts == [1, 1, 1, 2, 2, 2, 3])
        let isNews = [7, 8].map { schedule.isDue(at: LogIndex($0), newestBytes: 30, isUrgent: true) }
        #expect(isNews == [false, true])
    }
}
