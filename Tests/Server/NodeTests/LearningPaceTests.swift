import Node
import Testing

@Suite struct LearningPaceTests {
    /// The seconds at which the first three steps begin.
    private func steps(minutes: Int? = nil, took: Int, hasNews: Bool, isComplete: Bool = true) -> [Int] {
        let start = ContinuousClock.now
        var pace = LearningPace(minutesBetweenSteps: minutes, now: start)
        var begins: [Int] = []
        var second = 0
        while begins.count < 3, second < 400_000 {
            second += 10
            guard pace.look(hasNews: hasNews, now: start + .seconds(second)) else { continue }
            begins.append(second)
            second += took
            pace.noteStep(took: .seconds(took), isComplete: isComplete, now: start + .seconds(second))
        }
        return begins
    }

    @Test func `the rest grows with the step, up to a day`() {
        #expect(steps(took: 0, hasNews: true) == [60, 90, 120])
        #expect(steps(took: 100, hasNews: true) == [60, 560, 1_060])
        #expect(steps(took: 30_000, hasNews: true) == [60, 116_460, 232_860])
    }

    @Test func `without new frauds there is one step a day, unless it fails`() {
        #expect(steps(took: 0, hasNews: false) == [60, 86_460, 172_860])
        #expect(steps(took: 0, hasNews: false, isComplete: false) == [60, 360, 660])
    }

    @Test func `a configured interval holds however long a step takes`() {
        #expect(steps(minutes: 10, took: 0, hasNews: true) == [60, 660, 1_260])
        #expect(steps(minutes: 10, took: 500, hasNews: true) == [60, 660, 1_260])
    }
}
