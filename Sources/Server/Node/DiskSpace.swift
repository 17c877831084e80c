internal import API
internal import Gateway
internal import Glibc
internal import LedgerStore
internal import Synchronization

/// Free space on the log's disk, and on PostgreSQL's if this machine has it.
final class DiskSpace: Sendable {
    private let log: String
    private let database = Mutex<String?>(nil)
    private let wasReady = Atomic(false)

    init(log: String) { self.log = log }

    /// Asks PostgreSQL where its files are, once after each time that it was away. To be called regularly.
    func search(in store: LedgerStore) {
        let isReady = store.state == .ready
        guard wasReady.exchange(isReady, ordering: .relaxed) != isReady, isReady else { return }
        Task { [self] in
            guard let found = try? await store.localDataDirectory() else { return }
            database.withLock { $0 = found }
        }
    }

    /// A server that can't write its own log ends, and so can't say why.
    var isDatabaseFull: Bool { Self.bytes(at: database.withLock { $0 }).map { $0.free < 16 << 20 } == true }

    /// A disk that has both is named once.
    var problems: [ClusterStatus.Problem] {
        var problems: [ClusterStatus.Problem] = []
        var sizes: Set<Int64> = []
        for (disk, path) in [("the data directory's disk", log), ("PostgreSQL's disk", database.withLock { $0 })] {
            guard let (free, all) = Self.bytes(at: path), free < all / 10, sizes.insert(all).inserted else { continue }
            problems.append(.init(.diskRoom, "\(disk) has less than a tenth free: \(free >> 20) of \(all >> 20) MiB"))
        }
        return problems
    }

    private static func bytes(at path: String?) -> (free: Int64, all: Int64)? {
        var found = statvfs()
        guard let path, statvfs(path, &found) == 0 else { return nil }
        return (Int64(clamping: found.f_bavail * found.f_frsize), Int64(clamping: found.f_blocks * found.f_frsize))
    }

    func register(in registry: PrometheusRegistry) {
        registry.describe("redoubt_disk_free_bytes", "Space that is left on the disk of the log, or of PostgreSQL.")
        registry.describe("redoubt_disk_size_bytes", "Size of that disk.")
        registry.onCollect { [self, unowned registry] in
            for (disk, path) in [("log", log), ("database", database.withLock { $0 })] {
                guard let (free, all) = Self.bytes(at: path) else { continue }
                registry.gauge("redoubt_disk_free_bytes", [("disk", disk)]).set(free)
                registry.gauge("redoubt_disk_size_bytes", [("disk", disk)]).set(all)
            }
        }
    }
}
