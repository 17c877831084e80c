import Foundation
import SocketFixture
import Testing

@Suite struct `Commands of each release` {
    static let programs = ["redoubt", "redoubt-sim", "redoubt-chaos"]
    /// A fixed 14 days took frauds with later chargebacks for honest payments. The option stays, without that default.
    private static let corrected = ["[--presumed=14]": "[--presumed=]"]

    @Test(arguments: Release.all, programs)
    func `have their options and defaults`(release: Release, program: String) async throws {
        let today = try await Usage(of: program).words
        for line in try release.text("commands.txt").split(separator: "\n") {
            let parts = line.split(separator: ": ", maxSplits: 1).map(String.init)
            guard parts[0].split(separator: " ")[0] == program else { continue }
            guard let now = today[parts[0]] else {
                Issue.record("\(parts[0]) is gone")
                continue
            }
            let before = parts[1].split(separator: " ").map { Self.corrected[String($0)] ?? String($0) }
            // It may have become optional, or take several values.
            let missing = before.filter { !now.contains($0) && !now.contains("[\($0)]") && !now.contains($0 + "...") }
            #expect(missing.isEmpty, "\(parts[0])")
            let required = now.filter { !$0.hasPrefix("[") && !$0.hasPrefix("{") && !before.contains($0) }
            #expect(required.isEmpty, "\(parts[0])")
        }
    }

    // MARK: Exit codes

    /// A cluster of which no node runs, named by the environment.
    private static func lostCluster() throws -> [String: String] {
        let authority = Repository.root.appending(path: Release.first.path("ca.crt")).path()
        let url = "https://127.0.0.1:\(try LoopbackSocket.unusedPort())"
        return ["REDOUBT_URLS": url, "REDOUBT_CACERT": authority, "REDOUBT_TOKEN": "token"]
    }

    @Test(arguments: Release.all, programs)
    func `end with their exit codes`(release: Release, program: String) async throws {
        let environment = try Self.lostCluster()
        for line in try release.text("exit-codes.txt").split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            guard words[1] == program else { continue }
            let run = try await Program.run(program, Array(words[2...]), environment: environment)
            #expect("\(run.status)" == words[0], "\(line): \(run.errors)")
        }
    }

    @Test func `find their cluster in the environment`() async throws {
        let environment = try Self.lostCluster()
        for name in environment.keys {
            let less = environment.filter { $0.key != name }
            let run = try await Program.run("redoubt", ["cluster", "history"], environment: less)
            #expect(run.status == 64, "without \(name)")
        }
    }
}
