import Raft
import Testing

@Suite("A snapshot on a line that loses nothing")
struct SnapshotSendingTests {
    private static let (chunks, window, heartbeatTicks) = (400, 16, 5)

    /// Chunks have one byte. They wait in a queue, which heartbeats bypass, and the follower once stalls for 50 ticks.
    private func chunksSent(ticksPerChunk: Int) -> Int {
        var (sending, queue) = (SnapshotSending(outline), [Int]())
        var (stored, sent, tick) = (0, 0, 0)
        while stored < Self.chunks, sent < 10 * Self.chunks {
            tick += 1
            let before = queue.count
            if tick.isMultiple(of: Self.heartbeatTicks) {
                sending.heartbeatTick()
                if let chunk = sending.question(chunkBytes: 1) { queue.append(chunk.offset) }
            }
            while let chunk = sending.nextChunk(chunkBytes: 1, windowBytes: Self.window) { queue.append(chunk.offset) }
            sent += queue.count - before
            guard tick.isMultiple(of: ticksPerChunk), !(100..<150).contains(tick), !queue.isEmpty else { continue }
            if queue.removeFirst() == stored { stored += 1 }
            _ = sending.received(through: stored)
        }
        return sent
    }

    private let outline = SnapshotOutline(
        id: 1, index: LogIndex(5), term: Term(1), membership: MembershipTests.membership([1, 2, 3]), byteCount: chunks)

    @Test("is repeated by a few windows at most, however slow the line is", arguments: [1, 2, 5, 25, 30, 300])
    func repeatsLittle(ticksPerChunk: Int) {
        #expect(chunksSent(ticksPerChunk: ticksPerChunk) <= Self.chunks + 3 * Self.window)
    }

    @Test("is asked about less and less often, but at once after a lost connection")
    func questions() {
        var sending = SnapshotSending(outline)
        let asked = (1...240).filter { _ in
            sending.heartbeatTick()
            return sending.question(chunkBytes: 1) != nil
        }
        #expect(asked == [5, 15, 35, 75, 155, 235])
        sending.lost()
        let question = sending.question(chunkBytes: 1)
        #expect(question?.offset == 0)
    }

    @Test(
        "is asked about often again when the line proves fast, or the file is whole",
        arguments: [(0, 2, 5), (0, 1, 80), (1, 2, 80), (1, 400, 5)])
    func recovers(intervalsToAnswer: Int, through: Int, patience: Int) {
        var sending = SnapshotSending(outline)
        func intervalsToQuestion() -> Int? {
            (1...100).first { _ in
                sending.heartbeatTick()
                return sending.question(chunkBytes: 1) != nil
            }
        }
        #expect((1...4).map { _ in intervalsToQuestion() } == [5, 10, 20, 40])
        for _ in 0..<intervalsToAnswer { sending.heartbeatTick() }
        for stored in 1...through { _ = sending.received(through: stored) }
        #expect(intervalsToQuestion() == patience)
    }
}
