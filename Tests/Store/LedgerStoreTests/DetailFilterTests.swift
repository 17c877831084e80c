import Basics
import LedgerStore
import TestSupport
import Testing

/// A filter that lets every key pass would give the same answers, and read every block.
@Suite struct `The filter of details` {
    @Test(arguments: seeds(3) as [UInt64])
    func `of a full block rules out nearly all other keys`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func bitsOfKey() -> [UInt64] {
            let bits = DetailFilter.bits(of: random.next())
            return bits.indices.map { bits[$0] }
        }
        let filter = Set((0..<3 * 248).flatMap { _ in bitsOfKey() })
        #expect(filter.allSatisfy { $0 < DetailFilter.byteCount * 8 })
        #expect((0..<10_000).count { _ in bitsOfKey().allSatisfy(filter.contains) } < 100)
    }
}
