package import Basics
public import Detection
import DiskStore

/// Where a process keeps the records of its states, and how much memory each may take.
///
/// Each state gets a store of its own in `directory`, which ends with it. A checkpoint's folder has hard links to the
/// store's files, and a state that begins at a checkpoint links them back. So neither copies anything.
public struct StateStorage: Sendable {
    /// A secondary state may use a sixth of `cacheBytes`.
    private static let secondaryDivisor = 6
    /// A quarter of `cacheBytes` is left to the page cache.
    private static let pageCacheDivisor = 4

    public let directory: String
    public let configuration: LedgerConfiguration
    /// The limit for the records in memory and the store's files in the page cache together.
    public var cacheBytes: Int
    /// See `RecordStorage`.
    public var onFailure: @Sendable (any Error) -> Void = { _ in }

    public init(directory: String, configuration: LedgerConfiguration, cacheBytes: Int) {
        self.directory = directory
        self.configuration = configuration
        self.cacheBytes = cacheBytes
    }

    /// The storage for a state beside the node's own, such as a backtest's. Its failures don't end the node.
    public var secondary: StateStorage {
        StateStorage(directory: directory, configuration: configuration, cacheBytes: cacheBytes / Self.secondaryDivisor)
    }

    private var pageCacheBytes: Int { cacheBytes / Self.pageCacheDivisor }

    package func makeRecordStorage(share: BackgroundShare = .unlimited) -> RecordStorage {
        let size = CacheSize(
            bytes: cacheBytes - pageCacheBytes,
            counts: [
                .user: configuration.users, .merchant: configuration.merchants, .id: configuration.transactionIDs,
                .key: configuration.idempotencyKeys,
            ])
        return RecordStorage(cacheSize: size, share: share, onFailure: onFailure) {
            try DiskStore.make(in: directory)
        }
    }

    /// Removes the stores of processes that were killed.
    public func removeLeftovers() { DiskStore.removeLeftovers(in: directory) }

    public func emptyState() -> LedgerState {
        LedgerState(configuration: configuration, version: .initial, in: makeRecordStorage())
    }

    /// Returns a working copy of the records that were saved in this folder, or empty records if there is no such
    /// folder.
    public func records(savedIn folder: String) throws -> Records {
        guard FileSystem.exists(folder) else { return Records(in: makeRecordStorage()) }
        let store = try DiskStore.open(folder, in: directory)
        return try Records(opening: store, in: makeRecordStorage())
    }
}
