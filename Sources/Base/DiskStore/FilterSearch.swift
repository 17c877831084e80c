import Basics
import CMappedFile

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
    }

    /// By key, and for each from the newest table to the oldest.
    private(set) var candidates: [Candidate] = []
    private let keySeed: UInt64

    init(keySeed: UInt64, capacity: Int) {
        self.keySeed = keySeed
        candidates.reserveCapacity(capacity)
    }

    mutating func findCandidates(for keys: ArraySlice<StoreKey>, in tables: TableView.Tables) throws(FileError) {
        candidates.removeAll(keepingCapacity: true)
        for key in keys { requestLines(of: key, in: tables[key.partition]) }
        for index in keys.indices { try askFilters(for: keys[index], at: index, in: tables[keys[index].partition]) }
    }

    private func requestLines(of key: StoreKey, in partition: [Table]) {
        let tables = partition.span
        let hash = KeyHash(key, seed: keySeed)
        var requested: SharedFilter.Slots?
        for number in tables.indices {
            if let member = tables[number].member {
                if member.slots != requested { mapped_prefetch(member.slots.address(of: hash)) }
                requested = member.slots
            } else if let line = tables[number].filterAddress(of: key, hash) {
                mapped_prefetch(line.address)
            }
        }
    }

    private mutating func askFilters(for key: StoreKey, at index: Int, in partition: [Table]) throws(FileError) {
        let tables = partition.span
        let hash = KeyHash(key, seed: keySeed)
        var asked: SharedFilter.Slots?
        var members: UInt8 = 0
        for number in tables.indices.reversed() {
            if let member = tables[number].member {
                if member.slots != asked { members = member.slots.members(with: hash) }
                asked = member.slots
                guard members & member.bit != 0 else { continue }
            }
            guard let section = try tables[number].section(thatMayHave: key, hash) else { continue }
            candidates.append(Candidate(key: index, table: number, section: section, hash: hash))
        }
    }
}
