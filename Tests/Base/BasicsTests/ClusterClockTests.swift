import Basics
import Synchronization
import Testing

@Suite struct `The time that the nodes agree on` {
    private static let day: Int64 = 86_400_000_000
    private static let start = 20_000 * day

    /// The true time since the start, and how far node 1's clock is ahead of it.
    private final class World: Sendable {
        let passed = Mutex<Int64>(0)
        let ahead = Mutex<Int64>(0)
    }

    private let world = World()
    private let clock: ClusterClock

    init() {
        clock = ClusterClock(
            wall: { [world] in Self.start + world.passed.withLock { $0 } + world.ahead.withLock { $0 } },
            monotonic: { [world] in world.passed.withLock { $0 } })
    }

    private var trueTime: Int64 { Self.start + world.passed.withLock { $0 } }

    private func hear(_ ahead: [UInt64: Int64], roundTrip: Int64 = 0) {
        for (node, ahead) in ahead { clock.heard(trueTime + ahead, from: node, asked: clock.monotonic() - roundTrip) }
        clock.compare(as: 1, among: [1, 2, 3])
    }

    @Test func `is unknown until a majority is heard`() {
        hear([:])
        #expect(clock.standing == .unknown)
        hear([3: 2_000_000])
        #expect(clock.reading == (trueTime, .agreed))
    }

    @Test(arguments: [100 * day, -100 * day, 3_000_001])
    func `does not follow this node's clock for a moment`(jump: Int64) {
        hear([2: 0, 3: 0])
        world.ahead.withLock { $0 = jump }
        world.passed.withLock { $0 += 500_000 }
        #expect(clock.reading == (trueTime, .off(microseconds: jump)))
        hear([2: 0, 3: 0])
        #expect(clock.reading == (trueTime, .off(microseconds: jump)))
        world.ahead.withLock { $0 = 0 }
        #expect(clock.reading == (trueTime, .agreed))
    }

    @Test(arguments: [40 * day, .max - 2 * start, -2 * start]) func `does not follow one other node`(ahead: Int64) {
        hear([2: ahead, 3: 0])
        #expect(clock.reading == (trueTime, .agreed))
    }

    @Test func `follows a majority that is corrected`() {
        hear([2: 0, 3: 0])
        hear([2: Self.day, 3: Self.day])
        #expect(clock.reading == (trueTime + Self.day, .off(microseconds: -Self.day)))
    }

    @Test func `goes on from the last agreement while all differ`() {
        hear([2: 0, 3: 0])
        world.ahead.withLock { $0 = 9 * Self.day }
        hear([2: 5 * Self.day, 3: 0])
        #expect(clock.reading == (trueTime, .disputed) && clock.agreedTime == trueTime)
    }

    @Test func `has no agreed time if all have differed from the start`() {
        hear([2: -9 * Self.day, 3: -5 * Self.day])
        #expect(clock.reading == (trueTime - 5 * Self.day, .disputed) && clock.agreedTime == nil)
    }

    @Test func `is not moved by an answer that was long on its way`() {
        hear([2: 0, 3: 0])
        hear([2: -8_000_000, 3: -8_000_000], roundTrip: 8_000_000)
        #expect(clock.reading == (trueTime, .agreed))
    }
}
