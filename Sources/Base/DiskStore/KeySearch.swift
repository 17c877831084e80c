import Basics

/// Finds many keys at once.
///
/// A key is three reads away: a line of a table's filter, a bucket of its hash table, and the record. Each is at a random
/// place, so each waits for memory or for the disk. A look-up therefore takes one step for a whole group of keys, and
/// requests what their next step will read. Then the keys wait together instead of one after the other.
struct KeySearch {
    /// The search for one key in one table.
    private struct Search {
        /// The position of the key and the table among the `FilterSearch.candidates`.
        let candidate: Int
        /// `KeySearch.tables` keeps it.
        unowned(unsafe) let table: Table
        let section: TableDirectory.Section
        let hash: KeyHash

        var bucket: Int { section.offset(ofBucket: hash.bucket(of: section.buckets)) }
    }

    /// The processor's cache keeps what so many keys need. A disk does best with more.
    private static let keysOfGroup = (warm: 48, cold: 512)
    /// The length of a record is not known before its head is read. Most are shorter than the second number.
    private static let recordBytes = (prefetched: 256, requested: 1_024)

    private let tables: TableView.Tables
    /// Whether pages may be missing from memory. To request a page costs a system call, even if it is there.
    private let isCold: Bool
    private var filters: FilterSearch
    private var searches: [Search] = []
    private var nextReads = PrefetchList(capacity: keysOfGroup.warm)

    init(in tables: TableView.Tables, keySeed: UInt64, isCold: Bool) {
        self.tables = tables
        self.isCold = isCold
        filters = FilterSearch(keySeed: keySeed, capacity: Self.keysOfGroup.warm)
        searches.reserveCapacity(Self.keysOfGroup.warm)
    }

    mutating func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        let groupSize = isCold ? Self.keysOfGroup.cold : Self.keysOfGroup.warm
        for start in stride(from: keys.startIndex, to: keys.endIndex, by: groupSize) {
            try filters.findCandidates(for: keys[start...].prefix(groupSize), in: tables)
            for candidate in filters.candidates.indices where !hasSameKey(candidate - 1, candidate) {
                searches.append(search(for: candidate, keys))
            }
            // A filter passes a few keys that its table lacks, and those go on.
            while !searches.isEmpty {
                requestBuckets()
                try requestRecords()
                try readRecords(of: keys, found: found)
            }
        }
    }

    private func hasSameKey(_ candidate: Int, _ next: Int) -> Bool {
        candidate >= 0 && next < filters.candidates.count
            && filters.candidates[candidate].key == filters.candidates[next].key
    }

    private func search(for position: Int, _ keys: ArraySlice<StoreKey>) -> Search {
        let candidate = filters.candidates[position]
        let table = tables[keys[candidate.key].partition][candidate.table]
        return Search(
            candidate: position, table: table, section: table.directory.sections[candidate.section],
            hash: candidate.hash)
    }

    private mutating func requestBuckets() {
        for search in searches {
            if isCold { search.table.file.request(at: search.bucket, count: IndexLine.byteCount) }
            nextReads.append(search.table.file.address(at: search.bucket))
        }
        nextReads.prefetch(byteCount: IndexLine.byteCount)
    }

    /// `Table.find` also handles the rare keys that are not the first of their bucket with their tag.
    private mutating func requestRecords() throws {
        for search in searches {
            let table = search.table
            guard let slot = try table.line(at: search.bucket).candidate(for: search.hash) else { continue }
            let offset = search.section.records.lowerBound + slot.offset
            if isCold { table.file.request(at: offset, count: Self.recordBytes.requested) }
            nextReads.append(table.file.address(at: offset))
        }
        nextReads.prefetch(byteCount: Self.recordBytes.prefetched)
    }

    /// Leaves the searches that go on in an older table.
    private mutating func readRecords(
        of keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        var left = 0
        for position in searches.indices {
            let current = searches[position]
            let index = filters.candidates[current.candidate].key
            let isThere = try current.table.find(keys[index], current.hash, in: current.section) { value in
                if !value.isEmpty { try found(index, value) }
            }
            guard !isThere, hasSameKey(current.candidate, current.candidate + 1) else { continue }
            searches[left] = search(for: current.candidate + 1, keys)
            left += 1
        }
        searches.removeLast(searches.count - left)
    }
}
