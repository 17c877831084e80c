public import Basics
public import Detection
import TestSupport
import Testing

@Suite struct GenerationalMapTests {
    typealias Map = GenerationalMap<Int, Int>

    @Test func theOldGenerationIsDroppedWhenTheYoungOneIsFull() {
        var map = Map(capacity: 4)
        for key in 1...4 { _ = map.set(key, key * 10) }
        #expect((1...4).map { map[$0] } == [10, 20, 30, 40])
        #expect(map.set(5, 50).isRotation)
        #expect((1...5).map { map[$0] } == [nil, nil, 30, 40, 50])
    }

    @Test func aWriteRenewsAnEntryAndAReadDoesNot() {
        var map = Map(capacity: 4)
        for key in 1...3 { _ = map.set(key, key) }
        _ = map.set(1, 11)
        _ = map[2]
        _ = map.set(4, 4)
        #expect((1...4).map { map[$0] } == [11, nil, 3, 4])
    }

    /// Against the plainest model: the list of all writes, from which the content follows.
    @Test(arguments: seeds(20) as [Int])
    func anyWritesAndUndosLeaveWhatTheModelHas(seed: Int) {
        var random = SeededRandom(UInt64(seed))
        let capacity = 2 + random.below(12)
        var map = Map(capacity: capacity)
        var writes: [(key: Int, value: Int)] = []
        var undos: [Map.Undo] = []
        var snapshots: [Map] = []
        for step in 0..<600 {
            if random.below(5) < 2, let undo = undos.popLast() {
                map.undo(undo)
                writes.removeLast()
                #expect(map.same(as: snapshots.removeLast()))
            } else {
                snapshots.append(map)
                let key = random.below(20)
                undos.append(map.set(key, step))
                writes.append((key, step))
            }
            #expect(map.count <= capacity)
        }
        let model = Model(capacity: capacity, writes: writes)
        #expect(Array(map.young.keys) == model.young.map(\.key))
        #expect(Array(map.young.values) == model.young.map(\.value))
        #expect(Array(map.old.keys) == model.old.map(\.key))
        #expect(Array(map.old.values) == model.old.map(\.value))
        while let undo = undos.popLast() { map.undo(undo) }
        #expect(map.count == 0)
    }

    @Test func keysAreFoundAfterGrowthAndUndo() {
        var map = Map(capacity: 100_000)
        let undos = (0..<20_000).map { map.set($0 << 20, $0) }
        for undo in undos[3_000...].reversed() { map.undo(undo) }
        #expect((0..<20_000).allSatisfy { map[$0 << 20] == ($0 < 3_000 ? $0 : nil) })
    }

    private struct Model {
        var young: [(key: Int, value: Int)] = []
        var old: [(key: Int, value: Int)] = []

        init(capacity: Int, writes: [(key: Int, value: Int)]) {
            for write in writes {
                if let position = young.firstIndex(where: { $0.key == write.key }) {
                    young[position].value = write.value
                    continue
                }
                if young.count == capacity / 2 {
                    old = young
                    young = []
                }
                young.append(write)
            }
        }
    }
}

extension GenerationalMap<Int, Int> {
    fileprivate func same(as other: Self) -> Bool {
        young.keys == other.young.keys && young.values == other.young.values && old.keys == other.old.keys
            && old.values == other.old.values
    }

}

extension Int: ByteCodable, MapKey {
    public var bits: UInt128 { UInt128(truncatingIfNeeded: self) }
}
