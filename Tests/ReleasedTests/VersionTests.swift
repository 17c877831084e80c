import Foundation
import Testing

@Suite struct `The version` {
    @Test func `is what the program says`() async throws {
        let run = try await Program.run("redoubt", ["--version"])
        #if DEBUG
            let expected = try Repository.text("VERSION").replacing("\n", with: " (unoptimised)\n")
        #else
            let expected = try Repository.text("VERSION")
        #endif
        #expect(String(decoding: run.output, as: UTF8.self) == expected)
    }

    @Test func `is the last release, or is marked as the development of a later one`() throws {
        let version = try #require(try Repository.text("VERSION").wholeMatch(of: /(\d+\.\d+\.\d+)(-dev)?\n/))
        let order = version.1.compare(try #require(try Release.versionsInChangelog().last), options: .numeric)
        #expect(order == (version.2 == nil ? .orderedSame : .orderedDescending))
    }
}
