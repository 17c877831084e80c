import Basics

/// Finds many keys at once.
///
/// A key is three reads away: a line of a table's filter, a bucket of its hash table, and the record. Each is at a random
/// place, so each waits for memory or for the disk. A look-up therefore takes one step for a whole group of keys, and
/// requests what their next step will read. Then the keys wait together instead of one after the other.
struct KeySearch {
    /// The search for one key, which goes from the newest table of its partition to the oldest.
    private struct Search {
        let index: Int
        let key: StoreKey
        /// The table that is asked, and its place in its partition. `KeySearch.tables` keeps it.
        unowned(unsafe) let table: Table
        let place: Int
        let section: TableDirectory.Section
        let hash: KeyHash

        var bucket: Int { section.offset(ofBucket: hash.bucket(of: section.buckets)) }
    }

    /// The processor's cache keeps what so many keys need. A disk does best with more.
    private static let keysOfGroup = (warm: 32, cold: 512)
    /// The length of a record is not known before its head is read. Most are shorter than the second number.
    private static let recordBytes = (prefetched: 384, requested: 1_024)

    private let tables: TableView.Tables
    /// Whether pages may be missing from memory. To request a page costs a system call, even if it is there.
    private let isCold: Bool
    private var atFilter: [Search] = []
    private var atBucket: [Search] = []

    init(in tables: TableView.Tables, isCold: Bool) {
        self.tables = tables
        self.isCold = isCold
    }

    mutating func read(_ keys: ArraySlice<StoreKey>, found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        let groupSize = isCold ? Self.keysOfGroup.cold : Self.keysOfGroup.warm
        for start in stride(from: keys.startIndex, to: keys.endIndex, by: groupSize) {
            for index in start..<min(start + groupSize, keys.endIndex) {
                search(keys[index], at: index, below: tables[keys[index].partition].count)
            }
            // A filter passes a few keys that its table lacks, and those go on.
            while !atFilter.isEmpty {
                try readFilters()
                try readBuckets()
                try readRecords(found: found)
            }
        }
    }

    /// Goes on with the next older table that may have the key.
    private mutating func search(_ key: StoreKey, at index: Int, below newer: Int) {
        var number = newer
        while let next = Self.nextTable(for: key, among: tables[key.partition], below: number) {
            number = next
            let table = tables[key.partition][number]
            guard let section = table.directory.section(for: key) else { continue }
            let hash = KeyHash(key, seed: table.seed)
            let search = Search(index: index, key: key, table: table, place: number, section: section, hash: hash)
            table.prefetchFilter(for: hash, in: section)
            return atFilter.append(search)
        }
    }

    /// Most tables are new and small, and lack the key.
    @inline(never)
    private static func nextTable(for key: StoreKey, among tables: [Table], below newer: Int) -> Int? {
        for number in (0..<newer).reversed() {
            let table = tables[number]
            if !table.filters.refusesAtOnce(KeyHash(key, seed: table.seed)) { return number }
        }
        return nil
    }

    private mutating func readFilters() throws {
        // A key that its filter refuses comes to the end of the queue, with the next table.
        var position = 0
        while position < atFilter.count {
            let current = atFilter[position]
            position += 1
            let table = current.table
            guard try table.filterPasses(current.hash, in: current.section) else {
                search(current.key, at: current.index, below: current.place)
                continue
            }
            if isCold { table.file.request(at: current.bucket, count: IndexLine.byteCount) }
            table.file.prefetch(at: current.bucket, count: IndexLine.byteCount)
            atBucket.append(current)
        }
        atFilter.removeAll(keepingCapacity: true)
    }

    /// Only requests the records. `Table.find` also handles the rare keys that are not the first candidate.
    private func readBuckets() throws {
        for current in atBucket {
            let table = current.table
            guard let candidate = try table.line(at: current.bucket).candidate(for: current.hash) else { continue }
            let offset = current.section.records.lowerBound + candidate.offset
            if isCold { table.file.request(at: offset, count: Self.recordBytes.requested) }
            table.file.prefetch(at: offset, count: Self.recordBytes.prefetched)
        }
    }

    private mutating func readRecords(found: (Int, UnsafeRawBufferPointer) throws -> Void) throws {
        for position in atBucket.indices {
            let current = atBucket[position]
            let table = current.table
            let isThere = try table.find(current.key, current.hash, in: current.section) { value in
                if !value.isEmpty { try found(current.index, value) }
            }
            if !isThere { search(current.key, at: current.index, below: current.place) }
        }
        atBucket.removeAll(keepingCapacity: true)
    }
}
