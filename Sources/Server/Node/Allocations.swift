import Glibc

/// Asks jemalloc. The program links it, but tests that run a node in their own process may not.
enum Allocations {
    private typealias Control =
        @convention(c) (
            _ name: UnsafePointer<CChar>, _ old: UnsafeMutableRawPointer?, _ oldBytes: UnsafeMutablePointer<Int>?,
            _ new: UnsafeMutableRawPointer?, _ newBytes: Int
        ) -> Int32

    private static let control: Control? = dlsym(nil, "mallctl").map { unsafeBitCast($0, to: Control.self) }

    /// Since the process began. Threads report theirs in bulk, so a few thousand may be missing.
    static var count: UInt64? {
        var epoch: UInt64 = 1
        guard let control, control("epoch", nil, nil, &epoch, MemoryLayout<UInt64>.size) == 0 else { return nil }
        var total: UInt64 = 0
        for size in ["small", "large"] {
            var requests: UInt64 = 0
            var bytes = MemoryLayout<UInt64>.size
            // This number stands for all arenas.
            guard control("stats.arenas.4096.\(size).nrequests", &requests, &bytes, nil, 0) == 0 else { return nil }
            total += requests
        }
        return total
    }
}
