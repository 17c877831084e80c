import Coordinator
import Testing

@Suite struct `The pace of snapshots` {
    @Test func `compares payments with those from before the snapshot`() {
        let watch = LatencyWatch()
        let now = ContinuousClock.now
        for _ in 0..<200 { watch.record(since: now - .milliseconds(4), now: now) }
        #expect(watch.counts(now: now).slow == 0)
        for _ in 0..<3_000 {
            for time in [4, 6] { watch.record(since: now - .milliseconds(time), now: now) }
        }
        #expect(watch.counts(now: now).slow == 3_000)
    }

    /// The loss of a node, and the first steps of its replacement, come just before a snapshot.
    @Test func `does not take the last seconds' trouble for usual`() {
        let watch = LatencyWatch()
        var now = ContinuousClock.now
        func pay(forSeconds seconds: Int, taking milliseconds: Int) {
            for _ in 0..<seconds * 100 {
                now += .milliseconds(10)
                watch.record(since: now - .milliseconds(milliseconds), now: now)
            }
        }
        pay(forSeconds: 100, taking: 1)
        pay(forSeconds: 50, taking: 4)
        pay(forSeconds: 12, taking: 70)
        #expect(watch.counts(now: now).slow == 0)
        pay(forSeconds: 1, taking: 5)
        pay(forSeconds: 1, taking: 6)
        #expect(watch.counts(now: now).slow == 100)
    }

    @Test func `rises while they are as fast, and never falls below the setting`() {
        #expect(LatencyWatch.speedup(after: 4, payments: 200, slow: 1) > 4)
        #expect(LatencyWatch.speedup(after: 4, payments: 200, slow: 3) < 4)
        #expect(LatencyWatch.speedup(after: 1, payments: 200, slow: 200) == 1)
        #expect(LatencyWatch.speedup(after: 32, payments: 0, slow: 0) == 32)
    }

    @Test(arguments: [10, 50, 90, 500])
    func `follows the share of slow payments at any load`(payments: Int) {
        func speedup(from start: Double, withOneSlowIn period: Int) -> Double {
            (0..<400).reduce(start) { speedup, turn in
                let slow = (turn + 1) * payments / period - turn * payments / period
                return LatencyWatch.speedup(after: speedup, payments: payments, slow: slow)
            }
        }
        #expect(speedup(from: 1, withOneSlowIn: 150) > 8)
        #expect(speedup(from: 32, withOneSlowIn: 50) < 2)
    }
}
