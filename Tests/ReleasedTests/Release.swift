import Foundation
import Testing

/// A released version and its folder, which has what it stored. The folder of the last release also has what it offered.
struct Release {
    /// The oldest first.
    static let all: [Release] = Repository.files(in: "Tests/ReleasedTests")
        .compactMap { $0.wholeMatch(of: /Tests\/ReleasedTests\/([\d.]+)\/README.md/).map { String($0.1) } }
        .sorted { $0.compare($1, options: .numeric) == .orderedAscending }
        .map { Release(version: $0) }
    static let last = all[all.count - 1]

    /// The oldest first.
    static func versionsInChangelog() throws -> [String] {
        try Repository.text("CHANGELOG.md").matches(of: /(?m)^## ([\d.]+)$/).map { String($0.1) }.reversed()
    }

    let version: String

    func path(_ name: String) -> String { "Tests/ReleasedTests/\(version)/\(name)" }

    func text(_ name: String) throws -> String { try Repository.text(path(name)) }

    /// The words of each line of a list, without the comments.
    func lines(_ list: String) throws -> [[String]] {
        try text(list).split(separator: "\n").filter { !$0.hasPrefix("#") }
            .map { $0.split(separator: " ").map(String.init) }
    }
}

@Suite struct `The releases` {
    @Test func `are those of the changelog, and chaos/released builds each`() throws {
        // A commit can't name itself, so a release gets its folder when the work on the next one begins.
        let today = try Repository.text("VERSION")
        let earlier = try Release.versionsInChangelog().filter { "\($0)\n" != today }
        #expect(Release.all.map(\.version) == earlier)
        let script = try Repository.text("chaos/released")
        for release in Release.all {
            let commit = try #require(try release.text("README.md").firstMatch(of: /\(commit (\w+)\)/)).1
            #expect(script.contains("\(release.version)) commit=\(commit) "))
        }
    }
}
