import Synchronization

/// One filter in memory for up to eight small tables that were written one after the other.
///
/// While writes come faster than merges, a partition has thirty small tables, and each of their own filters would cost a
/// look-up a wait for memory. This filter answers for eight with one. It is a hash table with linear probing. A slot has a
/// tag of eight bits, and a bit for each table that has a key with this tag.
///
/// Only the store's writer adds tables, and it only sets bits. So readers need no lock: they ask only for tables that were
/// added before. Nothing of it is saved, and after a restart the tables use their own filters.
final class SharedFilter: @unchecked Sendable {
    /// A table's part of a filter. It holds no reference, so a look-up counts none, and is valid while the filter exists.
    struct Member: @unchecked Sendable {
        let slots: Slots
        let bit: UInt8
    }

    struct Slots: Equatable {
        fileprivate let start: UnsafeMutablePointer<Atomic<UInt16>>
        fileprivate let count: Int

        /// Where the search for a key begins.
        @inline(__always)
        func address(of hash: KeyHash) -> UnsafeRawPointer { UnsafeRawPointer(start + hash.bucket(of: count)) }

        /// The bits of the tables that may have the key.
        @inline(__always)
        func members(with hash: KeyHash) -> UInt8 { UInt8(truncatingIfNeeded: find(hash).content) }

        /// The slot with the key's tag, or the free one where it belongs.
        @inline(__always)
        fileprivate func find(_ hash: KeyHash) -> (position: Int, content: UInt16) {
            var position = hash.bucket(of: count)
            while true {
                let content = start[position].load(ordering: .relaxed)
                if content == 0 || content >> 8 == hash.shortTag { return (position, content) }
                position = position + 1 == count ? 0 : position + 1
            }
        }
    }

    /// Larger tables are few. A filter takes three bytes for each key that it has room for.
    static let maximumKeysOfTable = 100_000
    private static let maximumTables = 8

    private let slots: Slots
    /// A third of the slots stays free, so that searches end soon.
    private var keysLeft: Int
    private var tableCount = 0

    /// With room for eight tables that have so many keys.
    init(keysOfTable: Int) {
        keysLeft = Self.maximumTables * keysOfTable
        let count = keysLeft + keysLeft / 2 + 1
        slots = Slots(start: .allocate(capacity: count), count: count)
        for position in 0..<count { (slots.start + position).initialize(to: Atomic(0)) }
    }

    deinit { slots.start.deallocate() }

    func hasRoom(forKeys count: Int) -> Bool { tableCount < Self.maximumTables && count <= keysLeft }

    /// Adds a table with these keys.
    func add(_ keys: [KeyHash]) -> Member {
        precondition(hasRoom(forKeys: keys.count), "a search needs a free slot to end")
        let member = Member(slots: slots, bit: 1 << tableCount)
        tableCount += 1
        for hash in keys {
            let (position, content) = slots.find(hash)
            if content == 0 { keysLeft -= 1 }
            slots.start[position].store(content | hash.shortTag << 8 | UInt16(member.bit), ordering: .relaxed)
        }
        return member
    }
}
