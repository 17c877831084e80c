/// What a `TableStore` takes of its disk at one moment, and whether a merge may take more.
struct StoreRoom {
    let partitionBytes: [Int]
    /// The size of the last write. The next ones are probably like it.
    let writeBytes: Int
    let freeBytes: Int
    /// The retired tables that a saved folder keeps, and those that only a view does.
    var savedRetiredBytes = 0
    var viewedRetiredBytes = 0

    var storeBytes: Int { partitionBytes.reduce(0, +) }
    var retiredBytes: Int { savedRetiredBytes + viewedRetiredBytes }

    /// What is free once the retired tables are gone, without the room for two writes.
    private var spareBytes: Int { freeBytes + retiredBytes - 2 * writeBytes }

    /// Negative unless the disk has room for a quarter of the store. Merges go on until half of that is left.
    var surplusBytes: Int { spareBytes - max(storeBytes / 4, 2 * (partitionBytes.max() ?? 0)) }

    /// Merges take at most half of the spare room, because the log and often a database are on the same disk.
    func fits(mergeOf bytes: Int) -> Bool { retiredBytes + bytes <= spareBytes / 2 }

    /// Whether the merge leaves the extra room within a quarter of the store.
    ///
    /// - Parameter floor: a small store may take this much instead.
    func isWithinQuarter(mergeOf bytes: Int, floor: Int) -> Bool {
        retiredBytes == 0 || retiredBytes + bytes <= max(storeBytes / 4, floor)
    }
}
