import Basics
import Synchronization

/// The store of version 0.4, which becomes a `TableStore` once the upgrade is finished.
///
/// To copy a large store at once would stop all nodes at the same entry. So a thread copies it in slices, between the
/// writes. Until it has ended, each write goes to both stores, and views and saves come from RocksDB. A copy that fails or
/// is interrupted is dropped, and a later write begins another.
final class UpgradingStore: KeyValueStore {
    private struct Stores {
        /// Nil once the copy has replaced it.
        var old: RocksStore?
        var copy: TableStore?
        /// Only that of the last write is kept. It changes to the copy too, so a quiet node lets RocksDB go.
        var view: ReplaceableView
        /// Why the last copy has failed.
        var failure: (error: FileError, at: ContinuousClock.Instant)?
        var pause: @Sendable () -> Void = {}

        var current: any KeyValueStore { old ?? copy! }
        var isCopying: Bool { old != nil && copy != nil }
    }

    private static let sliceBytes = 8 << 20
    private static let restAfterFailure = Duration.seconds(60)

    private let parent: String
    private let oldFolder: String
    private let stores: Mutex<Stores>
    /// Held during a write or a slice, so that both stores get the changes in one order.
    private let turn = Mutex(())

    init(_ old: RocksStore, in parent: String) {
        self.parent = parent
        oldFolder = old.path
        stores = Mutex(Stores(old: old, view: ReplaceableView(old.view())))
    }

    func view() -> any KeyValueView { stores.withLock { $0.view } }

    func save(to folder: String) throws { try stores.withLock { $0.current }.save(to: folder) }

    func status() -> StoreStatus {
        let stores = stores.withLock { $0 }
        var status = stores.current.status()
        if let copy = stores.copy, stores.isCopying {
            status.surplusBytes += copy.status().diskBytes
        }
        status.failure = status.failure ?? stores.failure?.error
        return status
    }

    func paceCompactions(by pause: @escaping @Sendable () -> Void) {
        stores.withLock { stores in
            stores.pause = pause
            stores.old?.paceCompactions(by: pause)
            stores.copy?.paceCompactions(by: pause)
        }
    }

    func write(_ fill: (Put) throws -> Void) throws {
        try turn.withLock { _ in
            let before = stores.withLock { $0 }
            try before.current.write(fill)
            let view = ReplaceableView(before.current.view())
            stores.withLock { $0.view = view }
            guard before.isCopying else { return }
            do { try before.copy?.write(fill) } catch { dropCopy(after: error) }
        }
    }

    func beginCompaction(givesWay: Bool) -> Compaction {
        // Each store's compaction begins when it is first needed.
        let begun = Mutex<(isOfOld: Bool, step: Compaction)?>(nil)
        return { [self] in
            let (current, isOld, isCopying) = stores.withLock { ($0.current, $0.old != nil, $0.isCopying) }
            if isCopying { return .waiting }
            let step = begun.withLock { begun in
                if let begun, begun.isOfOld == isOld { return begun.step }
                let step = current.beginCompaction(givesWay: givesWay)
                begun = (isOld, step)
                return step
            }
            return !isOld && FileSystem.exists(oldFolder) ? .waiting : try step()
        }
    }

    // MARK: The copy

    func upgradeFormat() {
        let before = stores.withLock { $0 }
        guard let old = before.old, before.copy == nil, old.status().missingBytes == 0,
            before.failure.map({ .now - $0.at > Self.restAfterFailure }) ?? true
        else { return }
        do {
            let copy = try TableStore(in: WorkingFolder(in: parent), saved: nil)
            copy.paceCompactions(by: before.pause)
            turn.withLock { _ in stores.withLock { $0.copy = copy } }
            _ = DedicatedThread(name: "upgrade store") { [weak self, weak copy] in
                var next: StoreKey? = StoreKey(prefix: 0)
                while let first = next, let self, let copy {
                    next = copySlice(from: first, to: copy)
                    stores.withLock { $0.pause }()
                }
            }
        } catch {
            dropCopy(after: error)
        }
    }

    /// Returns where the next slice begins; nil if the copy is complete or dropped.
    private func copySlice(from first: StoreKey, to copy: TableStore) -> StoreKey? {
        turn.withLock { _ in
            guard let view = stores.withLock({ $0.copy === copy ? $0.view : nil }) else { return nil }
            do {
                let next = try Self.copySlice(of: view, from: first, to: copy)
                guard next == nil else { return next }
                view.replace(by: copy.view())
                stores.withLock { stores in
                    stores.old = nil
                    stores.failure = nil
                }
            } catch {
                dropCopy(after: error)
            }
            return nil
        }
    }

    private static func copySlice(of view: any KeyValueView, from first: StoreKey, to copy: TableStore) throws
        -> StoreKey?
    {
        var next: StoreKey?
        var byteCount = 0
        try copy.write { put in
            try view.scan(first...StoreKey(prefix: .max, high: .max, low: .max)) { key, value in
                guard byteCount < sliceBytes else {
                    next = key
                    return false
                }
                try put(key, value)
                byteCount += TableLayout.recordHeadBytes + value.count
                return true
            }
        }
        return next
    }

    private func dropCopy(after error: any Error) {
        let failure = error as? FileError ?? .system(path: parent, operation: "copy", reason: "\(error)")
        // It ends outside of the lock, because that waits for its merge.
        let dropped = stores.withLock { stores in
            stores.failure = (failure, .now)
            return stores.copy.take()
        }
        withExtendedLifetime(dropped) {}
    }
}

/// Stands for a view, and later for another one with the same content.
private final class ReplaceableView: KeyValueView {
    private let view: Mutex<any KeyValueView>

    init(_ view: any KeyValueView) { self.view = Mutex(view) }

    func replace(by equal: any KeyValueView) { view.withLock { $0 = equal } }

    func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        try view.withLock { $0 }.read(keys, found: found)
    }

    func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws {
        try view.withLock { $0 }.scan(keys, next: next)
    }
}
