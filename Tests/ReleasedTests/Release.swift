import Foundation
import Testing

/// A released version, and the folder with what it offered. Those files never change.
struct Release: CustomTestStringConvertible {
    static let first = Release(version: "0.1.0")
    static let all: [Release] = Repository.files(in: "Tests/ReleasedTests").compactMap { path in
        path.wholeMatch(of: /Tests\/ReleasedTests\/([\d.]+)\/README.md/).map { Release(version: String($0.1)) }
    }

    /// The oldest first.
    static func versionsInChangelog() throws -> [String] {
        try Repository.text("CHANGELOG.md").matches(of: /(?m)^## ([\d.]+)$/).map { String($0.1) }.reversed()
    }

    let version: String

    var testDescription: String { version }

    func path(_ name: String) -> String { "Tests/ReleasedTests/\(version)/\(name)" }

    func text(_ name: String) throws -> String { try Repository.text(path(name)) }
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
