import Basics

/// Says where a key is in filters and hash tables.
///
/// Clients choose some keys. Each store has a random seed, so they can't choose keys that collide.
struct KeyHash {
    fileprivate let bits: UInt64

    init(_ key: StoreKey, seed: UInt64) {
        let front = TableLayout.mixed(seed ^ key.high) &+ UInt64(key.prefix) &* 0x9E37_79B9_7F4A_7C15
        bits = TableLayout.mixed(front ^ key.low)
    }

    func filterLine(of count: Int) -> Int { Int(((bits >> 32) &* UInt64(count)) >> 32) }

    /// The first line of the hash table that may have the key.
    func bucket(of count: Int) -> Int { Int(((bits & 0xFFFF_FFFF) &* UInt64(count)) >> 32) }

    /// Ten bits that are never all zero.
    fileprivate var tag: UInt32 { max(1, UInt32(truncatingIfNeeded: bits >> 32) & 0x3FF) }

    /// Eight bits, for a `SharedFilter`.
    var shortTag: UInt16 { UInt16(truncatingIfNeeded: bits >> 42) & 0xFF }
}

/// One cache line of a section's filter or hash table, with its checksum. A look-up reads one line of each.
struct IndexLine {
    static let byteCount = 64
    /// With 12 bits for a key, one absent key in 150 passes the filter.
    static let keysOfFilter = 40
    /// A bucket has room for 15.
    static let keysOfBucket = 11
    /// A slot has this many bits for the offset of a record within its section, and a tag in the others.
    static let offsetBits: UInt32 = 22

    private static let wordCount = 15

    /// The checksum follows them.
    private var words = InlineArray<16, UInt32>(repeating: 0)

    // MARK: As a line of a Bloom filter

    /// Shows the word and the bit of each of the key's six probes.
    @inline(__always)
    private static func forEachProbe(of hash: KeyHash, _ body: (_ word: Int, _ bit: UInt32) -> Void) {
        var bits = TableLayout.mixed(hash.bits)
        for _ in 0..<6 {
            let position = ((bits & 0x3FF) &* UInt64(32 * wordCount)) >> 10
            body(Int(position >> 5), 1 &<< UInt32(position & 31))
            bits >>= 10
        }
    }

    @inline(__always)
    mutating func addToFilter(_ hash: KeyHash) {
        Self.forEachProbe(of: hash) { word, bit in words[word] |= bit }
    }

    @inline(__always)
    func filterPasses(_ hash: KeyHash) -> Bool {
        // The compiler would copy the whole array to read one word.
        let words = words.span
        var missing: UInt32 = 0
        Self.forEachProbe(of: hash) { word, bit in missing |= bit & ~words[word] }
        return missing == 0
    }

    // MARK: As a bucket of a hash table

    /// Keys that find a bucket full go to the next one.
    var isFull: Bool { words[Self.wordCount - 1] != 0 }

    /// The bucket must have room.
    mutating func addToBucket(_ hash: KeyHash, offset: Int) {
        var slot = 0
        while words[slot] != 0 { slot += 1 }
        words[slot] = hash.tag << Self.offsetBits | UInt32(offset)
    }

    /// The next record that may have the key: its offset within the section, and its slot.
    func candidate(for hash: KeyHash, from firstSlot: Int = 0) -> (offset: Int, slot: Int)? {
        let words = words.span
        for slot in firstSlot..<Self.wordCount where words[slot] >> Self.offsetBits == hash.tag {
            return (Int(words[slot] & (1 << Self.offsetBits - 1)), slot)
        }
        return nil
    }

    // MARK: Checksum

    mutating func setChecksum(at offset: Int, seed: UInt64) {
        words[Self.wordCount] = expectedChecksum(at: offset, seed: seed)
    }

    func isSound(at offset: Int, seed: UInt64) -> Bool {
        words[Self.wordCount] == expectedChecksum(at: offset, seed: seed)
    }

    private func expectedChecksum(at offset: Int, seed: UInt64) -> UInt32 {
        withUnsafeBytes(of: words) {
            TableLayout.checksum(
                of: UnsafeRawBufferPointer(rebasing: $0.dropLast(TableLayout.checksumBytes)), at: offset, seed: seed)
        }
    }
}
