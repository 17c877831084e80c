package import Basics
package import Synchronization

/// A `KeyValueStore` in memory, whose writes fail on demand. It traps if a caller breaks the protocol's rules.
package final class MemoryKeyValueStore: KeyValueStore {
    /// The error of a write that was told to fail.
    package struct Full: Error {}

    /// Whether `paceCompactions` has been called. A test may reset it.
    package let isPaced = Mutex(false)
    private let content: Mutex<Content>
    private let isFull: @Sendable () -> Bool

    /// - Parameter isFull: asked at the end of each write.
    package init(_ content: Content = Content(), isFull: @escaping @Sendable () -> Bool = { false }) {
        self.content = Mutex(content)
        self.isFull = isFull
    }

    /// Takes the place of a saved folder.
    package var snapshot: Content { content.withLock { $0 } }

    /// It has no work of its own, so it never pauses.
    package func paceCompactions(by pause: @escaping @Sendable () -> Void) { isPaced.withLock { $0 = true } }

    package func view() -> any KeyValueView { snapshot }

    package func write(_ fill: (Put) throws -> Void) throws {
        var parts = snapshot.parts
        var last: StoreKey?
        try fill { key, bytes in
            precondition(last.map { $0 < key } ?? true, "the keys of a write ascend")
            last = key
            parts[key.prefix >> 8, default: [:]][key] = bytes.isEmpty ? nil : Array(bytes)
        }
        if isFull() { throw Full() }
        content.withLock { $0 = Content(parts: parts) }
    }

    /// It has no files, so these do nothing.
    package func save(to folder: String) {}
    package func beginCompaction(givesWay: Bool) -> Compaction { { .finished } }
    package func status() -> StoreStatus { StoreStatus() }

    package final class Content: KeyValueView {
        /// By the first byte of the keys, so that a write copies little and a scan sorts little.
        fileprivate let parts: [UInt16: [StoreKey: [UInt8]]]

        package let keysRead = Mutex(0)

        package init() { parts = [:] }
        fileprivate init(parts: [UInt16: [StoreKey: [UInt8]]]) { self.parts = parts }

        package func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
            keysRead.withLock { $0 += keys.count }
            for (index, key) in zip(keys.indices, keys).reversed() {
                try parts[key.prefix >> 8]?[key]?.withUnsafeBytes { try found(index, $0) }
            }
        }

        package func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws
        {
            for first in (keys.lowerBound.prefix >> 8)...(keys.upperBound.prefix >> 8) {
                guard let part = parts[first] else { continue }
                for (key, bytes) in part.lazy.filter({ keys ~= $0.key }).sorted(by: { $0.key < $1.key }) {
                    guard try bytes.withUnsafeBytes({ try next(key, $0) }) else { return }
                }
            }
        }
    }
}
