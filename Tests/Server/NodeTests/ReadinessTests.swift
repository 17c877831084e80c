import Node
import Raft
import Testing

@Suite("A node") struct ReadinessTests {
    private let start = ContinuousClock.now

    private func reason(
        _ readiness: inout Readiness, at milliseconds: Int, silence: String? = nil, committed: UInt64? = nil,
        held: UInt64 = 0
    ) -> String? {
        readiness.reasonNotReady(
            .init(silence: silence, committed: committed.map { LogIndex($0) }, held: LogIndex(held)),
            now: start + .milliseconds(milliseconds))
    }

    @Test func `stays while all nodes drop a partition, but does not begin then`() {
        let start = ContinuousClock.now
        var behind = Readiness.Observation(committed: LogIndex(9_000), held: LogIndex(10))
        behind.isDroppingPartition = true
        var (running, starting) = (Readiness(), Readiness())
        #expect(running.reasonNotReady(.init(committed: LogIndex(10), held: LogIndex(10)), now: start) == nil)
        for seconds in [1, 30] {
            #expect(running.reasonNotReady(behind, now: start + .seconds(seconds)) == nil)
            #expect(starting.reasonNotReady(behind, now: start + .seconds(seconds)) != nil)
        }
    }

    @Test func `is ready once it holds what was committed when it started, however much comes meanwhile`() {
        var readiness = Readiness()
        #expect(reason(&readiness, at: 0, silence: "no leader") == "no leader")
        #expect(reason(&readiness, at: 10) == "no leader has sent its commit index yet")
        // Few entries, but all of them are missing.
        #expect(
            reason(&readiness, at: 20, committed: 300) == "this node catches up: it has 0 of 300 entries")
        #expect(
            reason(&readiness, at: 30, committed: 340, held: 299) == "this node catches up: it has 299 of 340 entries")
        #expect(reason(&readiness, at: 40, committed: 350, held: 300) == nil)
        #expect(reason(&readiness, at: 50, committed: 2_350, held: 350) == nil)
    }

    @Test func `that is far behind is not ready when it has reached its first goal`() {
        var readiness = Readiness()
        #expect(reason(&readiness, at: 0, committed: 100) != nil)
        #expect(reason(&readiness, at: 1, committed: 9_000, held: 100) != nil)
        #expect(reason(&readiness, at: 2, committed: 9_100, held: 8_999) != nil)
        #expect(reason(&readiness, at: 3, committed: 9_200, held: 9_100) == nil)
    }

    @Test func `that took long to catch up also takes what has come meanwhile, however few entries that is`() {
        var readiness = Readiness()
        #expect(reason(&readiness, at: 0, committed: 1_500) != nil)
        #expect(reason(&readiness, at: 56_000, committed: 2_000, held: 1_500) != nil)
        #expect(reason(&readiness, at: 66_000, committed: 2_100, held: 2_000) != nil)
        #expect(reason(&readiness, at: 68_000, committed: 2_120, held: 2_100) == nil)
    }

    @Test func `is ready after a long time if it lacks nothing, or comes no closer`() {
        var (idle, busy) = (Readiness(), Readiness())
        #expect(reason(&idle, at: 0, committed: 100) != nil)
        #expect(reason(&idle, at: 56_000, committed: 100, held: 100) == nil)
        #expect(reason(&busy, at: 0, committed: 100) != nil)
        #expect(reason(&busy, at: 3_000, committed: 200, held: 100) != nil)
        #expect(reason(&busy, at: 6_000, committed: 300, held: 200) == nil)
    }

    @Test func `stays ready during elections and short delays`() {
        var readiness = Readiness()
        #expect(reason(&readiness, at: 0, committed: 5, held: 5) == nil)
        for election in 1...20 {
            let at = election * 2_500
            #expect(reason(&readiness, at: at, silence: "no leader", committed: 5, held: 5) == nil)
            #expect(reason(&readiness, at: at + 1_999, silence: "no leader", committed: 5, held: 5) == nil)
            #expect(reason(&readiness, at: at + 2_000, committed: 5, held: 5) == nil)
        }
        #expect(reason(&readiness, at: 60_000, committed: 9_005, held: 5) == nil)
        #expect(reason(&readiness, at: 61_900, committed: 9_005, held: 8_000) == nil)
    }

    @Test func `whose PostgreSQL was away catches up first, also with what it missed in a second outage`() {
        var readiness = Readiness()
        var away = Readiness.Observation(committed: LogIndex(50), held: LogIndex(5))
        away.isDatabaseAway = true
        #expect(reason(&readiness, at: 0, committed: 5, held: 5) == nil)
        for seconds in [1, 3] { _ = readiness.reasonNotReady(away, now: start + .seconds(seconds)) }
        #expect(
            reason(&readiness, at: 9_000, committed: 400, held: 5) == "this node catches up: it has 5 of 400 entries")
        #expect(readiness.reasonNotReady(away, now: start + .seconds(10)) == "PostgreSQL stores no entries")
        #expect(reason(&readiness, at: 20_000, committed: 900, held: 400) != nil)
        #expect(reason(&readiness, at: 21_000, committed: 950, held: 900) == nil)
    }

    @Test func `that has stood still does not trust the commit index that it wakes with`() {
        var readiness = Readiness()
        var stale = Readiness.Observation(committed: LogIndex(5), held: LogIndex(5))
        stale.timeSinceLast = .seconds(3)
        #expect(readiness.reasonNotReady(stale, now: start) == nil)
        stale.timeSinceLast = .seconds(10)
        #expect(readiness.reasonNotReady(stale, now: start + .seconds(10))?.contains("has stood still") == true)
        #expect(reason(&readiness, at: 10_100, committed: 6, held: 6) != nil)
        #expect(reason(&readiness, at: 11_000, committed: 400, held: 100) != nil)
        #expect(reason(&readiness, at: 11_100, committed: 400, held: 120)?.contains("120 of 400") == true)
        #expect(reason(&readiness, at: 12_000, committed: 450, held: 400) == nil)
    }

    @Test func `that was cut off for long catches up first`() {
        var readiness = Readiness()
        #expect(reason(&readiness, at: 0, committed: 5, held: 5) == nil)
        #expect(reason(&readiness, at: 100, silence: "no leader", committed: 5, held: 5) == nil)
        #expect(reason(&readiness, at: 2_100, silence: "no leader", committed: 5, held: 5) == "no leader")
        #expect(reason(&readiness, at: 9_000, committed: 400, held: 5) != nil)
        #expect(reason(&readiness, at: 9_100, committed: 500, held: 400) == nil)
    }
}
