import Basics
import BenchCommands
import Testing

@Suite struct `The status of a process` {
    @Test func `is read whatever its name, and refused if it is cut short`() throws {
        var random = SeededRandom(seed: 1)
        for _ in 0..<200 {
            let name = String((0..<random.next(below: 16)).map { _ in "ab() 1".randomElement(using: &random)! })
            let fields = (4...52).map { _ in random.next(below: 1 << 22) }
            func line(_ count: Int) -> String { "7 (\(name)) S" + fields.prefix(count).map { " \($0)" }.joined() }
            let status = try #require(ProcessorTimes.Status(line(fields.count)))
            #expect(status.name == name && status.parent == fields[0] && status.childTicks == fields[12] + fields[13])
            #expect(ProcessorTimes.Status(line(random.next(below: 14))) == nil)
        }
    }
}
