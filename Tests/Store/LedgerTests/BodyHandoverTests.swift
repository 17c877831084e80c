import Ledger
import Raft
import Testing

@Suite struct BodyHandoverTests {
    private let first = TransactionID(rawValue: 1)
    private let second = TransactionID(rawValue: 2)

    private var bodies: OpenedBodies {
        var bodies = OpenedBodies(reserving: 1_000)
        bodies.append([1, 2], of: first)
        bodies.append([3], of: second)
        return bodies
    }

    @Test func aBodyIsFoundOnlyWithItsID() {
        #expect(bodies.range(of: first, at: 0) == 0..<2)
        #expect(bodies.range(of: second, at: 1) == 2..<3)
        #expect(bodies.range(of: first, at: 1) == nil)
        #expect(bodies.range(of: second, at: 2) == nil)
    }

    @Test func nothingWaitsBeyondTheLimitOrAfterItsTurn() {
        let handover = BodyHandover(limit: 2_900)
        func has(_ index: UInt64) -> Bool { handover.removeBodies(at: LogIndex(index)) != nil }
        for index in UInt64(1)...3 { handover.offer(bodies, at: LogIndex(index)) }
        let early = [has(2), has(1), has(3)]
        #expect(early == [true, false, false])
        for index in UInt64(3)...4 { handover.offer(bodies, at: LogIndex(index)) }
        let late = [has(3), has(4), has(4)]
        #expect(late == [false, true, false])
    }
}
