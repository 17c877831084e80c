import Basics
import Foundation
import Node
import TestSupport
import Testing

@Suite final class BoundedCommandTests {
    private let root = NSTemporaryDirectory() + "redoubt-memory-\(UUID().uuidString)"

    deinit { try? FileManager.default.removeItem(atPath: root) }

    /// What the node finds in these files of control groups.
    private func limits(_ files: [String: String]) throws -> [MemoryLimit] {
        for (name, text) in files {
            let file = URL(fileURLWithPath: "\(root)/\(name)")
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data("\(text)\n".utf8).write(to: file)
        }
        return MemoryLimit.all(groups: "\(root)/groups", root: root)
    }

    /// 2 GiB, all in use, but half of it for cached files.
    private func container() throws -> [MemoryLimit] {
        try limits(["groups": "0::/", "memory.max": "2147483648", "memory.stat": "anon 1073741824\nfile 1073741824"])
    }

    @Test func `a program with room runs to its end, and is the kernel's first victim`() async throws {
        let script = "for i in $(seq 600); do sleep 0.1; grep -x 1000 /proc/$$/oom_score_adj && break; done"
        let found = try container()
        let result = try await BoundedCommand.result(["sh", "-c", script], limits: found)
        #expect(result.status == 0)
        #expect(result.output == "1000\n")
    }

    @Test func `a program is ended before the limit, with the reason`() async throws {
        let script = "sleep 0.05; echo anon 1900000000 >$0/memory.stat; exec sleep 60"
        let found = try container()
        let result = try await BoundedCommand.result(["sh", "-c", script, root], limits: found)
        #expect(result.status == 137)
        #expect(result.output.contains("less than 256 MiB of its 2048 MiB of memory"))
    }

    @Test func `limits further up count, in both versions of control groups`() throws {
        let found = try limits([
            "groups": "5:cpu:/a\n4:memory:/a/b\n0::/a/b", "a/b/memory.max": "max", "a/memory.max": "900",
            "a/memory.stat": "anon 5\nanon_thp 4\nshmem 2", "memory/memory.limit_in_bytes": "9223372036854771712",
            "memory/a/memory.limit_in_bytes": "800", "memory/a/memory.stat": "shmem 1\ntotal_rss 3\ntotal_shmem 1",
        ])
        #expect(found.map(\.bytes) == [800, 900])
        #expect(found.map(\.usedBytes) == [4, 7])
    }

    @Test(arguments: seeds(20) as [UInt64])
    func `other lines and their order don't change what is used`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let used = Int.random(in: 0..<1_000_000_000_000, using: &random)
        let lines = ["anon \(used)", "", "anon", "sock -1", "shmem x", "active_anon 9", "sock \(Int.max)", "a b c"]
        let text = lines.shuffled(using: &random).joined(separator: "\n")
        let found = try limits(["groups": "\(text)\n0::/", "memory.max": "1", "memory.stat": text])
        #expect(found.map(\.usedBytes) == [used])
    }
}
