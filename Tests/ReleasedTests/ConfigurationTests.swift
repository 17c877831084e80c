import Foundation
import Testing

@Suite struct `The configuration files of the last release` {
    /// The file without the keys that have gone on purpose.
    private func configuration(at path: String) throws -> String {
        let removed = try Removal.entries(of: "node")
        return try Repository.text(path).split(separator: "\n").filter { line in
            !removed.contains { line.drop(while: \.isWhitespace).hasPrefix("\($0):") }
        }.joined(separator: "\n")
    }

    /// What `redoubt recover` says of a node with that configuration. It reads the whole file before it looks for a log,
    /// which is not there, and names the file only if something in it is wrong.
    private func answer(to configuration: String) async throws -> String {
        let folder = FileManager.default.temporaryDirectory.appending(path: "released-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        for name in ["ca.crt", "node.crt", "node.key", "password"] {
            try Data("secret\n".utf8).write(to: folder.appending(path: name))
        }
        let schema = #"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}"#
        try Data(schema.utf8).write(to: folder.appending(path: "order.avsc"))
        let file = folder.appending(path: "node.yaml")
        try Data(configuration.replacing("/FILES", with: folder.path()).utf8).write(to: file)
        let run = try await Program.run("redoubt", ["recover", "--config", file.path()])
        #expect(run.status == 1)
        return run.errors
    }

    @Test(arguments: Repository.files(in: Release.last.path("node")))
    func `are accepted`(path: String) async throws {
        let answer = try await answer(to: configuration(at: path))
        #expect(!answer.isEmpty && !answer.contains("node.yaml"), "\(answer)")
    }

    @Test func `are read to their ends`() async throws {
        let file = try configuration(at: Release.last.path("node/lowest.yaml"))
        for key in ["election_milliseconds", "held_bytes", "verify_host_names", "parallelism", "renew_hours"] {
            let answer = try await answer(to: file.replacing("\(key):", with: "\(key)_:"))
            #expect(answer.contains("node.yaml") && answer.contains("\(key)_"), "\(answer)")
        }
    }
}
