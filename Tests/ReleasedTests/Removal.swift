import Foundation
import Testing

/// Something of the last release that has gone on purpose: one line of its `removed.txt`.
struct Removal {
    /// What the changelog calls it.
    let name: String
    /// The file or folder of the release that has it.
    let list: String
    /// What the comparison with that list passes over.
    let entry: String

    static func all() throws -> [Removal] {
        try Release.last.text("removed.txt").split(separator: "\n").filter { !$0.hasPrefix("#") }.map { line in
            let columns = line.split(separator: "|", maxSplits: 2).map { $0.trimmingCharacters(in: .whitespaces) }
            try #require(columns.count == 3, "\(line)")
            return Removal(name: columns[0], list: columns[1], entry: columns[2])
        }
    }

    static func entries(of list: String) throws -> Set<String> {
        Set(try all().filter { $0.list == list }.map(\.entry))
    }
}

@Suite struct `What has gone since the last release` {
    @Test func `is named in the changelog`() throws {
        let changelog = try Repository.text("CHANGELOG.md")
        let lastRelease = try #require(changelog.range(of: "\n## \(Release.last.version)\n"))
        // A name may be wrapped over two lines.
        let unreleased = changelog[..<lastRelease.lowerBound].split(whereSeparator: \.isWhitespace)
            .joined(separator: " ")
        // Other words may stand before it in its backticks, as in `POST /cluster/snapshot`.
        let missing = Set(try Removal.all().map(\.name)).filter { !unreleased.contains($0 + "`") }
        #expect(missing.sorted() == [])
    }

    @Test func `was part of it`() throws {
        // The comparison of the API fails by itself if it does not find an entry.
        for removal in try Removal.all() where removal.list != "openapi.yaml" {
            let texts = try Repository.files(in: Release.last.path(removal.list)).map(Repository.text)
            // A command and one of its words are apart in their line.
            let parts = removal.list == "commands.txt" ? removal.entry.components(separatedBy: ": ") : [removal.entry]
            let isThere = texts.contains { text in parts.allSatisfy { text.contains($0) } }
            #expect(isThere, "\(removal.list) lacks \(removal.entry)")
        }
    }
}
