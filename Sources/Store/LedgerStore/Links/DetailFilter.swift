import Detection

/// How a `LinkBlock` finds payments by their card, e-mail address and delivery address.
///
/// These keys have a Bloom filter of their own, behind that of the other keys, so they slow no other search. A payment may
/// have several keys of one kind, such as `card` and `card_id`. So its entry has no lane for each, but one small Bloom
/// filter for all of them.
package enum DetailFilter {
    /// With these bytes two blocks still fit a page. A full block sets a fifth of the bits.
    package static let byteCount = 1_792
    /// The lanes of an entry's mark that have its small filter.
    static let lanes = 5...6

    private static let bitsPerKey = 4

    /// The bits that stand for a key, counted from the beginning of this filter.
    package static func bits(of key: UInt64) -> SIMD4<UInt64> {
        let fractions = (SIMD4(repeating: key) &>> SIMD4(0, 16, 32, 48)) & 0xFFFF
        return (fractions &* UInt64(byteCount * UInt8.bitWidth)) &>> 16
    }

    /// About one other payment in a hundred has all the bits of a key.
    static func mark(of keys: some Sequence<UInt64>) -> SIMD8<UInt16> {
        let bitsOfPosition = 5
        var bits: UInt32 = 0
        for key in keys {
            // The block's filter has used the key's own bits.
            let mixed = key &* 0x9E37_79B9_7F4A_7C15
            for number in 1...bitsPerKey {
                bits |= 1 &<< UInt32(truncatingIfNeeded: mixed >> (UInt64.bitWidth - number * bitsOfPosition))
            }
        }
        var mark = SIMD8<UInt16>.zero
        mark[lanes.lowerBound] = UInt16(truncatingIfNeeded: bits)
        mark[lanes.upperBound] = UInt16(bits >> UInt16.bitWidth)
        return mark
    }
}
