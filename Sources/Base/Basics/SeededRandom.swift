/// SplitMix64 by Steele, Lea and Flood (OOPSLA 2014). A seed gives the same numbers on every machine and with every
/// version of the standard library.
public struct SeededRandom: Sendable, RandomNumberGenerator {
    private var state: UInt64

    public init(seed: UInt64) { state = seed }

    /// An independent sequence for each `stream` of a seed, such as a tree, an epoch or a user.
    public init(seed: UInt64, stream: UInt64) {
        var mixer = SeededRandom(seed: seed ^ (stream &* 0xD6E8_FEB8_6659_FD93))
        self.init(seed: mixer.next())
    }

    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }

    /// A number from 0 to `bound` - 1. `bound` must be at least 1. The bias is below `bound` / 2^64.
    public mutating func next(below bound: Int) -> Int {
        Int(truncatingIfNeeded: next().multipliedFullWidth(by: UInt64(bound)).high)
    }

    /// A multiple of 2^-53 in 0..<1.
    public mutating func nextUnit() -> Double { Double(next() >> 11) * 0x1p-53 }

    /// `count` different numbers below `bound`, in no particular order, or all of them if there are fewer. Uses
    /// O(bound) memory.
    public mutating func sample(_ count: Int, below bound: Int) -> [Int] {
        var all = Array(0..<bound)
        let taken = min(count, bound)
        for position in 0..<taken { all.swapAt(position, position + next(below: bound - position)) }
        all.removeLast(bound - taken)
        return all
    }
}
