import Basics
import Detection
import TestSupport
import Testing

@Suite struct ArenaTests {
    @Test(arguments: seeds(4) as [UInt64]) func `lists equal arrays, and never touch each other`(seed: UInt64) {
        var random = SeededRandom(seed)
        var arena = Arena()
        var lists = [Arena.List<UInt32>](repeating: Arena.List(), count: 5)
        var arrays = [[UInt32]](repeating: [], count: 5)
        for _ in 0..<1_500 {
            let own = random.below(lists.count)
            let index = random.below(arrays[own].count + 1)
            switch random.below(12) {
            case 0:
                let range = index..<min(arrays[own].count, index + random.below(4))
                lists[own].removeSubrange(range)
                arrays[own].removeSubrange(range)
            case 1:
                lists[own].removeAll { $0.isMultiple(of: 9) }
                arrays[own].removeAll { $0.isMultiple(of: 9) }
            case 2:
                let other = random.below(lists.count)
                lists[own] = Arena.List(copying: lists[other], spare: random.below(3), in: &arena)
                arrays[own] = arrays[other]
            default:
                let element = UInt32(truncatingIfNeeded: random.next())
                lists[own].insert(element, at: index, in: &arena)
                arrays[own].insert(element, at: index)
            }
        }
        #expect(lists.map(Array.init) == arrays)
        withExtendedLifetime(arena) {}
    }

    @Test func `a fork keeps the pieces of an arena that has ended`() {
        var first: Arena? = Arena()
        let old = Arena.Box(1, in: &first!)
        var fork = first!.fork()
        let new = Arena.Box(2, in: &fork)
        let other = Arena.Box(3, in: &first!)
        #expect(other.value == 3)
        first = nil
        #expect(old.value == 1 && new.value == 2)
        withExtendedLifetime(fork) {}
    }

    @Test func `an undo gives back what came after its mark, also whole chunks`() {
        var arena = Arena()
        let kept = Arena.Box(1, in: &arena)
        let mark = arena.mark
        let before = arena.byteCount
        for _ in 0..<3 {
            let large = Arena.List<UInt8>(repeating: 7, count: 3 << 20, in: &arena)
            #expect(large.last == 7 && arena.byteCount > 3 << 20)
            arena.rollBack(to: mark)
            #expect(arena.byteCount == before)
        }
        #expect(kept.value == 1)
        withExtendedLifetime(arena) {}
    }
}
