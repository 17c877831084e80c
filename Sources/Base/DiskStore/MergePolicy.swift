/// Says which tables of a partition to merge.
///
/// Each write adds a table, and a look-up may ask the filter of each. Merging tables of similar size keeps them few, and
/// copies a record only a few times. The oldest table, the *base*, is rewritten when the others together are as large. So
/// at most half of a partition is values that newer ones have replaced.
enum MergePolicy {
    /// So many tables of one size are merged.
    private static let fanIn = 10
    /// Smaller tables count as this large.
    private static let smallestBytes = 64 << 10

    /// From so many tables on, merges neither pause nor keep within a quarter of the store.
    static let urgentCount = 32
    /// From so many tables on, a write waits for the merges that are under way.
    static let waitingCount = 48
    /// From so many tables on, a write is refused.
    static let maximumCount = 96

    /// The merges that are due, largest first. Each is the position of its first table, and takes all newer ones.
    ///
    /// - Parameter sizes: those of the tables, oldest first.
    static func dueMerges(of sizes: [Int]) -> [Int] {
        let sizes = sizes.map { max($0, smallestBytes) }
        return sizes.indices.filter { first in
            let newerBytes = sizes[(first + 1)...].reduce(0, +)
            guard first == 0 else { return newerBytes >= (fanIn - 1) * sizes[first] }
            return sizes.count > 3 && newerBytes >= sizes[0]
        }
    }
}
