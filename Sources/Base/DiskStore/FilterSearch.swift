import Basics

/// The first step of a `KeySearch`: it asks the filters which tables may have some keys.
///
/// It asks all tables of a key's partition, although the key may be in a new one. To ask them together costs less than to
/// wait for one answer after the other.
struct FilterSearch {
    /// A key at one table.
    struct Candidate {
        /// The key's index among those of the look-up, and the table's in its partition.
        let key: Int
        let table: Int
        let section: Int
        let hash: KeyHash
        /// Nil if the table has no `FilterCopy`.
        fileprivate let copiedLine: UnsafePointer<IndexLine>?
    }

    /// By key, and for each from the newest table to the oldest.
    private(set) var candidates: [Candidate] = []
    private var lines: PrefetchList

    init(capacity: Int) {
        candidates.reserveCapacity(capacity)
        lines = PrefetchList(capacity: capacity)
    }

    mutating func findCandidates(for keys: ArraySlice<StoreKey>, in tables: TableView.Tables) throws(FileError) {
        candidates.removeAll(keepingCapacity: true)
        for index in keys.indices { add(keys[index], at: index, in: tables[keys[index].partition]) }
        lines.prefetch(byteCount: IndexLine.byteCount)

        var passed = 0
        for position in candidates.indices {
            let candidate = candidates[position]
            if let line = candidate.copiedLine {
                guard line.pointee.filterPasses(candidate.hash) else { continue }
            } else {
                let table = tables[keys[candidate.key].partition][candidate.table]
                guard try table.mappedFilterPasses(candidate.hash, inSection: candidate.section) else { continue }
            }
            candidates[passed] = candidate
            passed += 1
        }
        candidates.removeLast(candidates.count - passed)
    }

    private mutating func add(_ key: StoreKey, at index: Int, in tables: [Table]) {
        for number in tables.indices.reversed() {
            guard let place = tables[number].filterPlace(of: key) else { continue }
            lines.append(place.address)
            candidates.append(
                Candidate(
                    key: index, table: number, section: place.section, hash: place.hash,
                    copiedLine: place.isCopy ? place.address.assumingMemoryBound(to: IndexLine.self) : nil))
        }
    }
}
