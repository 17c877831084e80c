import Basics
import CRocksDB
import Synchronization

/// A snapshot of a `RocksStore`. It keeps the store open.
final class RocksView: KeyValueView, @unchecked Sendable {
    private typealias Visit = (rocks_record) throws -> Bool

    /// Carries a closure through C, and its error back.
    private struct Visitor {
        let visit: Visit
        var failure: (any Error)?
    }

    private let store: RocksStore
    private let write: UInt64
    /// A snapshot never changes, so any thread may use it.
    private let handle: OpaquePointer

    init(of store: RocksStore, afterWrite write: UInt64) {
        self.store = store
        self.write = write
        store.views.withLock { $0.append(write) }
        handle = rocks_view_new(store.handle)
    }

    deinit {
        rocks_view_free(handle)
        store.views.withLock { views in
            if let position = views.firstIndex(of: write) { views.remove(at: position) }
        }
    }

    func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        try visitRecords { callback, context in
            rocks_read(handle, keys.map(rocks_key.init), keys.count, callback, context)
        } visit: { record in
            try found(keys.startIndex + record.index, UnsafeRawBufferPointer(start: record.value, count: record.length))
            return true
        }
    }

    func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws {
        try visitRecords { callback, context in
            rocks_scan(handle, rocks_key(keys.lowerBound), rocks_key(keys.upperBound), callback, context)
        } visit: { record in
            let key = StoreKey(prefix: record.key.prefix, high: record.key.high, low: record.key.low)
            return try next(key, UnsafeRawBufferPointer(start: record.value, count: record.length))
        }
    }

    private func visitRecords(of call: (rocks_visitor, UnsafeMutableRawPointer) -> rocks_status, visit: Visit) throws {
        let callback: rocks_visitor = { context, record in
            let visitor = context!.assumingMemoryBound(to: Visitor.self)
            do {
                return try visitor.pointee.visit(record)
            } catch {
                visitor.pointee.failure = error
                return false
            }
        }
        try withoutActuallyEscaping(visit) { visit in
            var visitor = Visitor(visit: visit)
            let status = withUnsafeMutablePointer(to: &visitor) { call(callback, $0) }
            try status.check(store.path, "read")
            if let failure = visitor.failure { throw failure }
        }
    }
}
