import Foundation
import Testing

/// The stories in `Scenarios`. Each lists everything that a cluster does, so a change of behaviour changes a story.
/// `REDOUBT_REWRITE=1 swift test -c release` rewrites them: then read what changed.
@Suite("A scenario")
struct ScenarioTests {
    private static let directory = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Scenarios")

    static let stories: [String] = {
        let files = (try? FileManager.default.contentsOfDirectory(atPath: directory.path())) ?? []
        return files.filter { $0.hasSuffix(".txt") }.sorted()
    }()

    @Test("happens as its story says", arguments: stories)
    func replays(story: String) throws {
        let file = Self.directory.appending(path: story)
        let script = try String(contentsOf: file, encoding: .utf8)
        let replayed = Scenario.replay(script)
        let environment = ProcessInfo.processInfo.environment
        if environment["REDOUBT_REWRITE"] == "1" || environment["REDOUBT_REWRITE_SCENARIOS"] == "1" {
            try replayed.write(to: file, atomically: true, encoding: .utf8)
            return
        }
        let expected = script.split(separator: "\n", omittingEmptySubsequences: false)
        let happened = replayed.split(separator: "\n", omittingEmptySubsequences: false)
        for (line, pair) in zip(expected, happened).enumerated() where pair.0 != pair.1 {
            Issue.record("\(story), line \(line + 1): expected “\(pair.0)”, got “\(pair.1)”")
            return
        }
        #expect(expected.count == happened.count, "\(story): the story has fewer or more lines than what happened")
    }

    @Test("exists for the important rules")
    func exist() {
        #expect(Self.stories.count >= 20)
    }
}
