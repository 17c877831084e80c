import Chaos
import Testing

@Suite("The wait for processors")
struct CoreProbeTests {
    @Test("counts for one thread and one span", arguments: [(100.0, 60.0), (150, 90), (200, 90), (900, 110)])
    func longest(span: Double, expected: Double) {
        let waits: [[Double]] = [[500, 0], [510, 45], [570, 90], [580, 90], [610, 90]]
        let samples = waits.enumerated().map { CoreProbe.Sample(time: Double($0.offset) * 100, waits: $0.element) }
        #expect(CoreProbe.longestWait(in: samples, within: span) == expected)
    }
}
