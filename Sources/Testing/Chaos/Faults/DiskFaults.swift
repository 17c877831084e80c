import API
package import Basics
import Foundation
import Glibc
import HTTPSClient

/// The file of a node that a flipped bit damages.
package enum DamagedFile: String, Sendable {
    case log
    /// Holds term, vote and the node's identity.
    case identity
    /// The newest checkpoint.
    case checkpoint
    /// A snapshot that the node had received, and was installing when it ended.
    case snapshot
}

/// Faults of the disks under nodes' data directories.
extension ClusterFault {
    /// A node's file system has no space left. Needs a scenario whose data directories are file systems of their own.
    /// - Parameter target: nil for all nodes at once.
    static func diskFull(_ target: FaultTarget?) -> ClusterFault {
        ClusterFault("disk-full-\(target?.word ?? "all")", needs: [.mounts]) { site in
            guard site.cluster.settings.dataMegabytes != nil else {
                throw ChaosError.missing("disk-full needs a scenario with small file systems")
            }
            let nodes = try await site.victims(target)
            let directories = nodes.map(site.cluster.layout.data)
            let ballasts = directories.map { $0 + "/ballast" }
            for ballast in ballasts {
                site.atEnd { try FileManager.default.removeItem(atPath: ballast) }
                try fill(ballast)
            }
            // A node frees space itself when it compacts its log, as after each erasure.
            let refilling = Task {
                while (try? await Task.sleep(for: .milliseconds(100))) != nil { try ballasts.forEach(fill) }
            }
            site.atEnd {
                refilling.cancel()
                try await refilling.value
            }
            return {
                try ballasts.forEach(fill)
                let free = directories.map(FileSystem.freeBytes).max() ?? 0
                return free < 1 << 20 ? "\(free >> 10) KiB free, nodes \(nodes)" : nil
            }
        }
    }

    static func fill(_ path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ChaosError.system("opening \(path)", code: errno) }
        defer { close(descriptor) }
        let block = [UInt8](repeating: 0x55, count: 1 << 20)
        var count = block.count
        while count > 0 {
            let written = write(descriptor, block, count)
            if written < 0, errno != EINTR { count /= 16 }
        }
    }

    /// A node's disk stalls: every write and sync waits until the fault's end.
    package static func diskStall(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("disk-stall-\(target.word)", shims: [.disk]) { site in
            let node = try await site.victim(target)
            let control = site.cluster.layout.control(node)
            try? FileManager.default.removeItem(atPath: control + "/stalled")
            site.atEnd { try FileManager.default.removeItem(atPath: control + "/stall") }
            try Data().write(to: URL(fileURLWithPath: control + "/stall"))
            let began = monotonicMicroseconds()
            return {
                let waits = FileManager.default.contents(atPath: control + "/stalled")?.count ?? 0
                // After 2.9 s a leader has to have handed over.
                if waits > 0, monotonicMicroseconds() - began > 2_900_000, await site.cluster.leader() == node {
                    throw ChaosError.node(node, "still leads though its disk stalls")
                }
                return waits > 0 ? "\(waits) writes or syncs waited, node \(node)" : nil
            }
        }
    }

    /// Nodes lose power: what they had written and not synced is gone.
    /// - Parameter target: nil for all nodes at once.
    static func powerLoss(_ target: FaultTarget?) -> ClusterFault {
        ClusterFault("power-loss-\(target?.word ?? "all")", shims: [.disk], occupies: .process) { site in
            let cluster = site.cluster
            let nodes = try await site.victims(target)
            site.atEnd {
                for node in nodes {
                    try cluster.startPostgres(node)
                    try cluster.startNode(node)
                }
            }
            // On a quick disk there would hardly ever be a write that is not synced.
            let slow = nodes.map { cluster.layout.control($0) + "/slow" }
            for path in slow { try Data().write(to: URL(fileURLWithPath: path)) }
            try await Task.sleep(for: .milliseconds(400))
            let unsynced = nodes.map {
                UnsyncedWrites(data: cluster.layout.data($0), control: cluster.layout.control($0))
            }
            try await pauseDuringWrite(nodes, unsynced, in: cluster)
            try await cluster.killNodes(nodes, withPostgres: true)
            for path in slow { try FileManager.default.removeItem(atPath: path) }
            let undone = try unsynced.reduce(0) { try $0 + $1.undo() }
            return {
                guard undone > 0, !nodes.contains(where: cluster.isNodeRunning) else { return nil }
                return "\(nodes.count) nodes ended, \(undone) unsynced writes lost"
            }
        }
    }

    /// The power fails in the middle of a write, if one begins within 3 s. A stopped process can't complete it
    /// meanwhile.
    private static func pauseDuringWrite(
        _ nodes: [Int], _ unsynced: [UnsyncedWrites], in cluster: TestCluster
    ) async throws {
        for _ in 0..<3_000 {
            if unsynced.contains(where: \.isAny) {
                let running = nodes.filter(cluster.isNodeRunning)
                try await cluster.pauseNodes(running)
                if try unsynced.contains(where: { try $0.count > 0 }) { return }
                cluster.resumeNodes(running)
            }
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    /// One bit of a node's file differs after a restart. The node names the file, and never serves what is in it.
    ///
    /// The log reaches back behind the newest checkpoint: a node sets a damaged one aside and comes back by itself.
    /// With another file damaged it may refuse to start; then it gets an empty disk, as an operator would do.
    static func bitFlip(_ file: DamagedFile, of target: FaultTarget) -> ClusterFault {
        ClusterFault("bit-flip-\(file.rawValue)-\(target.word)") { site in
            let cluster = site.cluster
            let node = try await site.victim(target)
            let data = cluster.layout.data(node)
            site.atEnd {
                if file == .checkpoint, cluster.isNodeRunning(node) { return }
                try await cluster.loseDisk(node)
                try await cluster.replace(node)
            }
            switch file {
            case .log, .identity:
                try await cluster.killNode(node)
            case .checkpoint:
                try await cluster.stopWithCheckpoint(node)
            case .snapshot:
                let snapshot = try await cluster.replaceBySnapshot(node)
                try await cluster.killNode(node)
                try interruptInstallation(of: snapshot, in: data)
            }
            guard let path = file.path(in: data) else { throw ChaosError.node(node, "has no \(file.rawValue) on disk") }
            let flip = try BitFlip(in: path, random: site.random)
            let logBytes = cluster.log(of: node).count
            try cluster.startNode(node)
            // It may end when it finds the damage, and that is right.
            if file != .checkpoint { cluster.expectEnd(of: node) }
            return {
                if file == .checkpoint, await !cluster.waitUntilReady([node], seconds: 60) {
                    throw ChaosError.node(node, "is not ready though its log reaches back behind the damaged \(flip)")
                }
                let lines = cluster.log(of: node).dropFirst(logBytes).split(separator: UInt8(ascii: "\n"))
                let line = lines.lazy.map { String(decoding: $0, as: UTF8.self) }.last { line in
                    line.contains(flip.fileName)
                        && ["damage", "checksum", "corrupt"].contains { line.lowercased().contains($0) }
                }
                return line.map { "\(flip), node \(node) said: \($0.suffix(160))" }
            }
        }
    }

    /// Leaves a node as a crash in the middle of an installation does: with the file, and the mark that names it.
    private static func interruptInstallation(of snapshot: Data, in data: String) throws {
        try snapshot.write(to: URL(fileURLWithPath: "\(data)/snapshots/incoming-1.part"))
        try Data("\(data)/snapshots/incoming-1.part".utf8).write(to: URL(fileURLWithPath: data + "/installing"))
    }
}

extension TestCluster {
    /// Stops a node so that it has a new checkpoint. A node writes one at its stop if the log has grown by 4 MiB since
    /// the last, so a list is replaced until it has.
    fileprivate func stopWithCheckpoint(_ node: Int) async throws {
        let padding = String(repeating: "x", count: 240)
        for round in 1...5 {
            let entries = (1...4_000).map { "\"\(round)-\($0)-\(padding)\"" }.joined(separator: ",")
            try await change("PUT", "/lists/ballast", body: #"{"kind":"merchant","entries":[\#(entries)]}"#, at: [node])
        }
        try await change("DELETE", "/lists/ballast", at: [node], orProblem: "not-found")
        // A node answers a read only when it has applied all of this.
        try await change("GET", "/lists", at: [node])
        try await stopNode(node)
    }

    /// Gives a node an empty disk when the log no longer reaches back. Returns the snapshot that the leader makes for it.
    fileprivate func replaceBySnapshot(_ node: Int) async throws -> Data {
        let givers = others(than: node)
        // An erasure removes the log before it.
        try await change("POST", "/users/nobody/erasure", at: givers)
        for giver in givers {
            let isPurged = await holds(within: 60) { await view(giver)?.firstIndex ?? 0 > 1 }
            guard isPurged else { throw ChaosError.node(giver, "keeps its whole log after an erasure") }
        }
        try await loseDisk(node)
        // The leader keeps the file only while the node needs it.
        let folders = givers.map { layout.data($0) + "/snapshots" }
        async let found = poll(seconds: 120, every: 5) { folders.lazy.compactMap(Self.snapshot).first }
        try await replace(node)
        guard let snapshot = await found else { throw ChaosError.node(node, "was replaced without a snapshot") }
        return snapshot
    }

    private static func snapshot(in folder: String) -> Data? {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        guard let name = names.first(where: { $0.hasSuffix(".snapshot") }) else { return nil }
        return FileManager.default.contents(atPath: "\(folder)/\(name)")
    }
}

extension DamagedFile {
    fileprivate func path(in data: String) -> String? {
        func files(_ directory: String, _ suffix: String) -> [String] {
            let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
            return names.filter { $0.hasSuffix(suffix) }.map { "\(directory)/\($0)" }
        }
        return switch self {
        // The oldest segment has most of what the other nodes have too.
        case .log: files(data + "/log", ".segment").min()
        case .identity: files(data, "identity").first
        case .checkpoint: files(data + "/checkpoints", ".checkpoint").max()
        case .snapshot: files(data + "/snapshots", ".part").first
        }
    }
}

/// One bit of a file that was changed.
package struct BitFlip: Sendable, CustomStringConvertible {
    package let path: String
    /// Of the byte that the bit is in.
    package let offset: Int
    /// The length of the file without the zeros at its end, which are only reserved.
    package let usedBytes: Int

    /// Flips one bit in the middle half of the used bytes, in place.
    ///
    /// - Throws: `ChaosError.file` if there is nothing in the file, `ChaosError.system` if it can't be changed.
    package init(in path: String, random: SeededRandom) throws {
        let bytes = FileManager.default.contents(atPath: path) ?? Data()
        guard let last = bytes.lastIndex(where: { $0 != 0 }) else { throw ChaosError.file(path, "holds nothing") }
        self.path = path
        usedBytes = last + 1
        var random = random
        offset = Int.random(in: usedBytes / 4..<max(usedBytes / 4 + 1, usedBytes * 3 / 4), using: &random)
        var byte = bytes[offset] ^ 1 << UInt8.random(in: 0..<8, using: &random)
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw ChaosError.system("opening \(path)", code: errno) }
        defer { close(descriptor) }
        guard pwrite(descriptor, &byte, 1, off_t(offset)) == 1 else {
            throw ChaosError.system("writing \(path)", code: errno)
        }
    }

    package var fileName: String { (path as NSString).lastPathComponent }
    package var description: String {
        "\(path.split(separator: "/").suffix(2).joined(separator: "/")) at \(offset) of \(usedBytes)"
    }
}
