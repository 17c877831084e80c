package import Basics
import Synchronization

/// Where records go that have no room in memory.
///
/// Features and counters read records in many places, and none could go on without one. So a read does not throw. It
/// calls `onFailure`, in which a node ends. If that returns, the read finds nothing, and `check` and all later writes
/// throw.
public final class RecordStorage: Sendable {
    package let cacheSize: CacheSize
    /// `Records.flush` keeps to this. Only replays have one.
    package let share: BackgroundShare
    let makeStore: @Sendable () throws -> any KeyValueStore
    private let onFailure: @Sendable (any Error) -> Void
    private let failure = Mutex<(any Error)?>(nil)

    /// - Parameter makeStore: makes an empty store.
    package init(
        cacheSize: CacheSize, share: BackgroundShare = .unlimited,
        onFailure: @escaping @Sendable (any Error) -> Void = { _ in },
        makeStore: @escaping @Sendable () throws -> any KeyValueStore
    ) {
        self.cacheSize = cacheSize
        self.share = share
        self.onFailure = onFailure
        self.makeStore = makeStore
    }

    /// Throws the error of the first read that has failed.
    public func check() throws { if let error = failure.withLock({ $0 }) { throw error } }

    package func fail(_ error: any Error) {
        failure.withLock { $0 = $0 ?? error }
        onFailure(error)
    }
}
