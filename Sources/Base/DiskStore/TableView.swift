import Basics
import CMappedFile
import Synchronization

/// The content of a `TableStore` after one write.
///
/// A merge changes no content. So it replaces the tables of the store's newest view, which a quiet node keeps for long.
final class TableView: KeyValueView {
    /// By partition, oldest first.
    typealias Tables = [[Table]]

    /// No disk answers sooner.
    private static let diskNanoseconds: Int64 = 20_000

    let tables: Mutex<Tables>
    private let keySeed: UInt64
    private let disk: DiskReads

    init(_ tables: Tables, keySeed: UInt64, disk: DiskReads) {
        self.tables = Mutex(tables)
        self.keySeed = keySeed
        self.disk = disk
    }

    func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        let start = monotonicNanoseconds()
        let isCold = keys.count > 1 && disk.isCold
        var search = KeySearch(in: tables.withLock { $0 }, keySeed: keySeed, isCold: isCold)
        try search.read(keys, found: found)

        let nanoseconds = monotonicNanoseconds() - start
        let pages = nanoseconds > Self.diskNanoseconds ? thread_pages_read() : 0
        if pages > 0 { disk.waitNanoseconds.add(nanoseconds, ordering: .relaxed) }
        if keys.count > 1 { disk.note(pages: pages, forKeys: keys.count) }
    }

    func scan(_ keys: ClosedRange<StoreKey>, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws {
        for partition in keys.lowerBound.partition...keys.upperBound.partition {
            let goesOn = try tables.withLock { $0[partition] }.scan(from: keys.lowerBound) { key, value in
                try key <= keys.upperBound && (value.isEmpty || next(key, value))
            }
            guard goesOn else { return }
        }
    }
}
