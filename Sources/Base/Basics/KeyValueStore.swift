/// A key of a `KeyValueStore`. Keys sort by their fields, in this order.
public struct StoreKey: Hashable, Comparable, Sendable {
    public let prefix: UInt16
    public let high: UInt64
    public let low: UInt64

    @inlinable
    public init(prefix: UInt16, high: UInt64 = 0, low: UInt64 = 0) {
        self.prefix = prefix
        self.high = high
        self.low = low
    }

    @inlinable
    public static func < (one: StoreKey, other: StoreKey) -> Bool {
        (one.prefix, one.high, one.low) < (other.prefix, other.high, other.low)
    }
}

/// Sorted keys with bytes, which are written in large batches. All calls block. One thread writes at a time.
///
/// A store is a working copy that ends with its process. Only what `save` has written survives a crash.
public protocol KeyValueStore: AnyObject, Sendable {
    /// Sets a key. No bytes remove it.
    typealias Put = (StoreKey, UnsafeRawBufferPointer) throws -> Void
    /// Does what can be done of a compaction now. Other threads may read, write and save meanwhile.
    typealias Compaction = @Sendable () throws -> CompactionProgress

    /// The content as it is now. Later writes don't change the view.
    func view() -> any KeyValueView
    /// Writes all or nothing. `fill` must put each key once, in ascending order. It may be called twice, and must then put
    /// the same.
    func write(_ fill: (Put) throws -> Void) throws
    /// Makes a new folder with the present content, durably. It costs no more than what has changed.
    func save(to folder: String) throws
    /// Begins to rewrite the files without what the writes so far have removed or overwritten.
    ///
    /// - Parameter givesWay: whether it pauses as the store's own work does.
    func beginCompaction(givesWay: Bool) -> Compaction
    /// The store calls this between pieces of its own work that can wait, on that work's threads. It may sleep.
    func paceCompactions(by pause: @escaping @Sendable () -> Void)
    /// Looks at the disk.
    func status() -> StoreStatus
}

public enum CompactionProgress: Sendable {
    case finished
    /// For older views to end, or for room on the disk.
    case waiting
    /// Saved folders keep the files that it has replaced. It goes on when a new folder has taken their place.
    case needsSave
}

public struct StoreStatus: Sendable {
    /// The size of the files that have the present content.
    public var diskBytes: Int
    /// What the disk has free beyond the needs of the store's merges. It is below zero some time before they stop.
    public var surplusBytes: Int
    /// Why the store's own work has last failed.
    public var failure: FileError?
    /// The time of all reads that needed the disk.
    public var diskWait = Duration.zero
    /// The time for which writes have waited for merges.
    public var mergeWait = Duration.zero

    public var missingBytes: Int { max(0, -surplusBytes) }

    public init(diskBytes: Int = 0, surplusBytes: Int = .max) {
        self.diskBytes = diskBytes
        self.surplusBytes = surplusBytes
    }
}

/// The content of a store at one moment. Any number of threads may read it. Bytes are valid only during the call.
public protocol KeyValueView: AnyObject, Sendable {
    /// Calls `found` for each key that has a value, with the key's index, in any order.
    func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws
    /// Calls `next` for the keys of the range in ascending order, until it returns false.
    func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws
}
