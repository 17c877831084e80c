/// The generator of Steele, Lea and Flood. Its state has 64 bits, so a seed repeats every draw.
package struct SplitMix64: Sendable {
    private var state: UInt64

    package init(seed: UInt64) { state = seed }

    package mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }

    /// A number from zero up to, not including, `bound`. Uneven by less than one part in 2⁴⁰ for any sane bound.
    package mutating func next(below bound: Int) -> Int { Int(next() % UInt64(bound)) }
}
