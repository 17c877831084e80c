import Node
import Testing

@Suite struct `A silence of payments` {
    /// How long a silence is unusual, given the payments of each minute up to the present one.
    private func seconds(_ minutes: [Int]) -> Int64? {
        let hours = stride(from: 0, to: minutes.count, by: 60).map { minutes[$0...].prefix(60).reduce(0, +) }
        return PaymentSilence(minutes: minutes.suffix(1_440), hours: hours).unusualSeconds
    }

    private func quiet(_ minutes: Int) -> [Int] { Array(repeating: 0, count: minutes) }

    private func days(_ count: Int, _ payments: (_ day: Int, _ minute: Int) -> Int) -> [Int] {
        (0..<1_440 * count).map { payments($0 / 1_440, $0 % 1_440) }
    }

    @Test func `counts at a busy shop after one whole minute, and until payments come`() {
        let busy = days(9) { _, _ in 40 }
        #expect(seconds(busy + quiet(1)) == nil)
        #expect(seconds(busy + quiet(2)) == 60)
        #expect(seconds(busy + quiet(30 * 1_440 + 1)) == 2_592_000)
        #expect(seconds(busy + quiet(500) + [1, 0]) == nil)
    }

    @Test func `counts at a small shop after days`() {
        let small = days(30) { _, minute in minute.isMultiple(of: 144) ? 1 : 0 }
        #expect(seconds(small + quiet(1_440)) == nil)
        #expect(seconds(small + quiet(3 * 1_440)) != nil)
    }

    @Test func `does not count after one burst, or between batches`() {
        #expect(seconds(quiet(5) + [600, 600] + quiet(5_000)) == nil)
        let batches = days(2) { _, minute in minute.isMultiple(of: 10) ? 500 : 0 }
        #expect(seconds(batches) == nil)
        #expect(seconds(batches + quiet(10)) != nil)
    }

    @Test func `does not count while the business is closed, but when it should have opened`() {
        let canteen = days(22) { day, minute in day % 7 < 5 && 660..<870 ~= minute ? 30 : 0 }
        for end in stride(from: 14 * 1_440, to: canteen.count, by: 97) {
            #expect(seconds(Array(canteen[..<end])) == nil, "minute \(end)")
        }
        #expect(seconds(canteen[..<(21 * 1_440)] + quiet(700)) != nil)
    }
}
