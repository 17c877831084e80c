import Glibc

/// The limit of a control group's memory, as Kubernetes, a container engine or systemd sets it.
package struct MemoryLimit: Sendable {
    /// Version 1 of control groups writes "no limit" as a number beyond this one.
    private static let unlimitedBytes = 1 << 56

    package let bytes: Int
    private let folder: String
    /// The lines of `memory.stat` that the kernel can't free. Cached files are not among them.
    private let held: [Substring]

    /// The limits of this process's group and of the groups above it.
    package static func all(groups: String = "/proc/self/cgroup", root: String = "/sys/fs/cgroup") -> [MemoryLimit] {
        var found: [MemoryLimit] = []
        for line in lines(of: groups) {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1] == "memory" else { continue }
            let isUnified = fields[1].isEmpty
            let file = isUnified ? "memory.max" : "memory.limit_in_bytes"
            let held: [Substring] =
                isUnified
                ? ["anon", "shmem", "sock", "kernel_stack", "pagetables", "slab_unreclaimable"]
                : ["total_rss", "total_shmem"]
            // A container sees its own group at the top.
            var folders = [isUnified ? root : "\(root)/memory"]
            for name in fields[2].split(separator: "/") { folders.append("\(folders[folders.count - 1])/\(name)") }
            for folder in folders {
                guard let text = lines(of: "\(folder)/\(file)").first, let bytes = number(text) else { continue }
                found.append(MemoryLimit(bytes: bytes, folder: folder, held: held))
            }
        }
        return found
    }

    /// What all processes of the group hold now.
    package var usedBytes: Int {
        var total = 0
        for line in Self.lines(of: "\(folder)/memory.stat") {
            let fields = line.split(separator: " ")
            if fields.count == 2, held.contains(fields[0]), let bytes = Self.number(fields[1]) { total += bytes }
        }
        return total
    }

    private static func number(_ text: Substring) -> Int? {
        guard let value = Int(text), value >= 0, value < unlimitedBytes else { return nil }
        return value
    }

    /// None if the file is missing. The kernel gives these files no size.
    private static func lines(of path: String) -> [Substring] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        var buffer = [UInt8](repeating: 0, count: 16_384)
        let count = buffer.withUnsafeMutableBytes { read(file, $0.baseAddress, $0.count) }
        return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self).split(separator: "\n")
    }
}
