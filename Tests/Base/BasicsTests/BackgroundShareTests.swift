import Basics
import TestSupport
import Testing

@Suite struct `The share of background work` {
    private let time = Monitor(Duration.seconds(100))
    private let rests = Monitor([Duration]())

    private func makeShare(cores: Double = 0.125) -> BackgroundShare {
        BackgroundShare(
            cores: cores, now: { time.withLock { $0.nanoseconds } },
            onRest: { rest in rests.withLock { $0.append(rest) } })
    }

    private func decide(_ share: BackgroundShare, entries: Int = 10, everyMilliseconds step: Int = 5) {
        for _ in 0..<entries {
            time.withLock { $0 += .milliseconds(step) }
            share.countDecisions()
        }
    }

    @Test func `holds from the tenth entry until two seconds later`() {
        let share = makeShare()
        decide(share, entries: 9)
        #expect(share.beginRest(after: .milliseconds(2)) == .zero)
        decide(share, entries: 1)
        #expect(share.beginRest(after: .milliseconds(2)) == .milliseconds(14))
        time.withLock { $0 += .milliseconds(1_999) }
        #expect(share.isGivingWay)
        time.withLock { $0 += .milliseconds(1) }
        #expect(share.beginRest(after: .milliseconds(2)) == .zero)
    }

    @Test func `holds beside batches too, but not for the writes of the state`() {
        let share = makeShare()
        share.countBatches(ofPayments: 199)
        #expect(!share.isGivingWay)
        share.countBatches(ofPayments: 1)
        #expect(share.isGivingWay && !share.withoutBatches.isGivingWay)
        decide(share)
        #expect(share.withoutBatches.isGivingWay)
    }

    @Test func `holds after one entry that many requests have waited for`() {
        let share = makeShare()
        share.countDecisions(ofRequests: 40)
        #expect(share.isGivingWay)
    }

    @Test(arguments: [(5, true), (190, true), (250, false), (60_000, false)])
    func `holds without a gap beside a steady flow, and never for occasional payments`(step: Int, holds: Bool) {
        let share = makeShare()
        decide(share, everyMilliseconds: step)
        for _ in 0..<1_000 {
            decide(share, entries: 1, everyMilliseconds: step)
            #expect(share.isGivingWay == holds)
        }
    }

    @Test(arguments: [(0.125, 600_000, 1_000), (0.5, 4, 4), (1.0, 4, 0), (3.2, 4, 0)])
    func `gives shorter rests with more cores, and none over a second`(cores: Double, work: Int, rest: Int) {
        let share = makeShare(cores: cores)
        decide(share)
        #expect(share.beginRest(after: .milliseconds(work)) == .milliseconds(rest))
    }

    @Test(arguments: [[2], [2, 30], [2, 3, 7, 20]])
    func `is divided equally, whatever the size of the pieces`(pieces: [Int]) {
        let share = makeShare()
        decide(share)
        let milliseconds = 60_000
        var ends = pieces
        var worked = pieces.map { _ in 0 }
        for now in 1...milliseconds {
            decide(share, entries: 1, everyMilliseconds: 1)
            for (job, piece) in pieces.enumerated() where ends[job] <= now {
                worked[job] += piece
                ends[job] =
                    now + Int((share.beginRest(after: .milliseconds(piece)) / .milliseconds(1)).rounded()) + piece
            }
        }
        let fair = 0.125 * Double(milliseconds) / Double(pieces.count)
        for total in worked { #expect((0.95...1.15).contains(Double(total) / fair)) }
    }

    @Test func `makes a pace rest for the server's time too`() throws {
        let share = makeShare(cores: 0.5)
        let pace = Pace(share: share)
        func work() { DedicatedThread(name: "job") { pace.spend(1, serverTime: .milliseconds(5)) }.join() }
        work()
        #expect(rests.withLock { $0.isEmpty })
        decide(share)
        let taken = ContinuousClock().measure(work)
        let rest = try #require(rests.withLock { $0.first })
        #expect(rest > .milliseconds(5) && taken >= rest)
    }

    @Test func `ends the rest of a job that is awaited, and gives it no other`() async throws {
        let isAwaited = Monitor(false)
        let share = BackgroundShare(
            cores: 0.125, now: { 0 },
            onRest: { rest in
                rests.withLock { $0.append(rest) }
                isAwaited.update { $0 = true }
            })
        decide(share)
        // The full rests would take an hour.
        try await finishes("the job") {
            try await onOwnThread("job") {
                for _ in 0..<3_600 {
                    isAwaited.update { $0 = false }
                    share.giveWay(serverTime: .seconds(1), unless: isAwaited)
                    share.giveWay(serverTime: .seconds(1), unless: isAwaited)
                }
            }
        }
        #expect(rests.withLock { $0 } == Array(repeating: .seconds(1), count: 3_600))
    }

    @Test func `leaves a task its rate without decisions`() async throws {
        let start = ContinuousClock.now
        try await makeShare().giveWay(since: start, period: .milliseconds(20))
        #expect(ContinuousClock.now - start >= .milliseconds(20))
    }
}
