import Foundation
import Testing

/// Bugs that consensus implementations have shipped, by their numbers (B1...). docs/internals/known-bugs.md lists all of
/// them, with the stories and tests that would have found each.
@Suite("A known bug")
struct KnownBugsTests {
    private static let directory = URL(filePath: #filePath).deletingLastPathComponent()
    private static let tests = directory.deletingLastPathComponent().deletingLastPathComponent()

    /// The last column of the page's table, by the numbers in the first one.
    private static let rows: [Int: String] = {
        let page = tests.deletingLastPathComponent().appending(path: "docs/internals/known-bugs.md")
        let lines = (try? String(contentsOf: page, encoding: .utf8))?.split(separator: "\n") ?? []
        let rows = lines.filter { $0.hasPrefix("| B") }.compactMap { line -> (Int, String)? in
            let cells = line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            guard cells.count == 3, let number = Int(cells[0].dropFirst()) else { return nil }
            return (number, cells[2])
        }
        return Dictionary(rows) { _, _ in "twice" }
    }()

    @Test(
        "that the core could have has a test",
        arguments: [
            1...3, 5...7, 11...13, 16...16, 19...36, 38...40, 46...56, 61...62,
        ].flatMap(Array.init))
    func hasTest(number: Int) throws {
        let row = try #require(Self.rows[number], "B\(number) has no row")
        let hasStory = try Self.namedStories(in: row).contains { try Self.isReplayed($0) }
        let hasTest = try Self.namedTests(in: row).contains { path, name in
            try path.hasPrefix("Consensus/RaftTests/") && Self.declaredTests(in: Self.source(path)).contains(name)
        }
        #expect(hasStory || hasTest, "B\(number) has neither a story nor a test of the core")
    }

    @Test("is on the page of known bugs, with the names of stories and tests that exist", arguments: 1...64)
    func isListed(number: Int) throws {
        let row = try #require(Self.rows[number], "B\(number) has no row")
        #expect(!Self.namedStories(in: row).isEmpty || !Self.namedTests(in: row).isEmpty, "B\(number) names no test")
        for story in Self.namedStories(in: row) {
            #expect(try Self.isReplayed(story), "no story is called \(story), or nothing happens in it")
        }
        for (path, name) in Self.namedTests(in: row) {
            #expect(try Self.declaredTests(in: Self.source(path)).contains(name), "\(path) has no test “\(name)”")
        }
    }

    @Test("has no test in a comment, a helper or a test that is switched off")
    func onlyTestsCount() {
        let source = """
            // @Test("commented out") func old() {}
            /// "mentioned"
            func helper() { print("quoted") }
            @Test("switched off", .disabled()) func off() {}
            @Test(
                "titled", arguments: ["argument"])
            func titled(text: String) {}
            @Test mutating func `in backticks`() {}
            """
        #expect(Self.declaredTests(in: source) == ["titled", "in backticks"])
    }

    // MARK: What a row names

    private static func namedStories(in row: String) -> [String] {
        row.matches(of: /story `(.*?)`/).map { String($0.1) }
    }

    /// A file is followed by the tests in it, up to the next file.
    private static func namedTests(in row: String) -> [(path: String, name: String)] {
        let parts = row.split(separator: /`(?=\w+\/\w+\/\w+\.swift`)/).dropFirst(row.hasPrefix("`") ? 0 : 1)
        return parts.flatMap { part in
            let path = String(part.prefix { $0 != "`" })
            return part.matches(of: /“([^”]+)”/).map { (path: path, name: String($0.1)) }
        }
    }

    // MARK: What runs

    /// Whether `ScenarioTests` replays the story, and it has a command and something to expect.
    private static func isReplayed(_ story: String) throws -> Bool {
        guard ScenarioTests.stories.contains("\(story).txt") else { return false }
        let lines = try source("Consensus/RaftTests/Scenarios/\(story).txt").split(separator: "\n")
        return lines.contains { $0.hasPrefix("> ") } && lines.contains { $0.hasPrefix("    ") }
    }

    /// The titles and the functions' names of the tests that are not disabled.
    private static func declaredTests(in source: String) -> Set<String> {
        let lines = source.split(separator: "\n").map { $0.drop { $0 == " " } }.filter { !$0.hasPrefix("//") }
        var names: Set<String> = []
        for test in ("\n" + lines.joined(separator: "\n")).components(separatedBy: "\n@Test").dropFirst() {
            guard let function = test.firstMatch(of: /func (?:`([^`]+)`|(\w+))\(/) else { continue }
            let attribute = test[..<function.range.lowerBound]
            guard !attribute.contains(".disabled(") else { continue }
            if let name = function.1 ?? function.2 { names.insert(String(name)) }
            if let title = attribute.prefixMatch(of: /\(\s*"(.*?)"[,)\n]/) { names.insert(String(title.1)) }
        }
        return names
    }

    private static func source(_ path: String) throws -> String {
        try String(contentsOf: tests.appending(path: path), encoding: .utf8)
    }
}
