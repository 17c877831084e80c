import Foundation
import Node
import Testing

@Suite struct `The pieces in a data directory` {
    @Test func `go at the start, except those of a received snapshot`() throws {
        let (files, path) = (FileManager.default, NSTemporaryDirectory() + "redoubt-pieces-\(UUID().uuidString)")
        defer { try? files.removeItem(atPath: path) }
        let directory = try DataDirectory(path)
        for name in ["pieces", "kept", "ledger-test.snapshot.pieces", "ledger-restored.snapshot.pieces"] {
            try files.createDirectory(atPath: "\(path)/snapshots/\(name)", withIntermediateDirectories: false)
            try Data().write(to: URL(fileURLWithPath: "\(path)/snapshots/\(name)/rows"))
        }
        directory.removeForgottenSnapshots()
        #expect(try files.contentsOfDirectory(atPath: path + "/snapshots").sorted() == ["pieces"])
    }
}
