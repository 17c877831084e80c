import Foundation
import SocketFixture
import Testing

@Suite struct `Commands of the last release` {
    static let programs = ["redoubt", "redoubt-sim", "redoubt-chaos"]

    @Test(arguments: programs) func `have their options and defaults`(program: String) async throws {
        let today = try await Usage(of: program).words
        let removed = try Removal.entries(of: "commands.txt")
        for line in try Release.last.text("commands.txt").split(separator: "\n") {
            let parts = line.split(separator: ": ", maxSplits: 1).map(String.init)
            guard parts[0].split(separator: " ")[0] == program, !removed.contains(parts[0]) else { continue }
            guard let now = today[parts[0]] else {
                Issue.record("\(parts[0]) is gone")
                continue
            }
            let before = parts[1].split(separator: " ").map(String.init).filter {
                !removed.contains("\(parts[0]): \($0)")
            }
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
        let authority = Repository.root.appending(path: Release.last.path("ca.crt")).path()
        let url = "https://127.0.0.1:\(try LoopbackSocket.unusedPort())"
        return ["REDOUBT_URLS": url, "REDOUBT_CACERT": authority, "REDOUBT_TOKEN": "token"]
    }

    /// Each line is a test case, because some commands wait seconds for the lost cluster.
    @Test(arguments: try Release.last.lines("exit-codes.txt"))
    func `end with their exit codes`(words: [String]) async throws {
        guard try !Removal.entries(of: "exit-codes.txt").contains(words.joined(separator: " ")) else { return }
        let run = try await Program.run(words[1], Array(words[2...]), environment: Self.lostCluster())
        #expect("\(run.status)" == words[0], "\(run.errors)")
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
