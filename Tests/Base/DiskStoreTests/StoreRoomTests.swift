import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

@Suite(.enabled("needs root and namespaces") { try SmallDisk() != nil })
struct StoreRoomTests {
    private let disk: SmallDisk
    private let store: any KeyValueStore
    private let keys: [StoreKey]

    /// A saved store of 40 MiB in which each partition has a few values that were overwritten.
    init() throws {
        disk = try #require(try SmallDisk(mebibytes: 200))
        store = try disk.directory.store()
        var random = SeededRandom(seed: 1)
        keys = (0..<4_096).map { StoreKey(prefix: UInt16($0 << 4), high: random.next()) }
        try store.set(keys, to: Array(repeating: 1, count: 10 << 10))
        try store.set(keys.filter { $0.prefix.isMultiple(of: 256) }, to: [2])
        try store.save(to: disk.directory.saved)
    }

    @Test func aCompactionTakesAQuarterOfTheStoreAtMost() async throws {
        let before = disk.freeBytes
        var leastFree = before
        var saves = 0
        let compaction = store.beginCompaction(givesWay: false)
        try await eventually("the compaction") {
            let progress = try compaction()
            leastFree = min(leastFree, disk.freeBytes)
            if progress == .needsSave {
                try store.save(to: disk.directory.saved)
                saves += 1
            }
            return progress == .finished
        }
        #expect(saves >= 3)
        #expect(before - leastFree <= store.status().diskBytes / 4 + (1 << 20))
        #expect(try store.view().content(of: keys[...]).count == keys.count)
    }

    @Test func aQuarterIsEnoughAndLessIsReportedBeforeItStopsAnything() async throws {
        let size = store.status().diskBytes
        disk.fill(leaving: size / 4 + (256 << 10))
        #expect(store.status().missingBytes == 0)
        disk.fill(leaving: size / 5)
        #expect(size / 25...size / 15 ~= store.status().missingBytes)
        try await store.compact(savingTo: disk.directory.saved)
    }

    @Test func aCompactionThatCannotFitWaitsAndWritesNothing() async throws {
        disk.fill(leaving: 3 << 20)
        let before = try disk.directory.workingFiles().keys.sorted()
        let compaction = store.beginCompaction(givesWay: false)
        #expect(try compaction() == .waiting)
        #expect(try disk.directory.workingFiles().keys.sorted() == before)
        #expect(store.status().missingBytes > 0)
        disk.makeRoom()
        #expect(try compaction() != .waiting)
    }

    @Test func aWriteThatCannotFitEndsEarly() throws {
        disk.fill(leaving: 20 << 20)
        var leastFree = Int.max
        let value = [UInt8](repeating: 3, count: 10 << 10)
        #expect(throws: FileError.self) {
            try store.write { put in
                for key in keys {
                    try value.withUnsafeBytes { try put(key, $0) }
                    leastFree = min(leastFree, disk.freeBytes)
                }
            }
        }
        #expect(leastFree > 16 << 20)
    }

    @Test func writesAreRefusedWhileTooManyTablesHaveNoRoomToMerge() throws {
        let key = keys[0]
        let value = [UInt8](repeating: 4, count: 100 << 10)
        var writes = 0
        #expect(throws: FileError.self) {
            for _ in 0..<200 {
                // There is room for the write, but not for two more.
                disk.fill(leaving: 200 << 10)
                try store.set([key: value])
                writes += 1
            }
        }
        #expect(writes > 90)
        disk.makeRoom()
        try store.set([key: [5]])
        #expect(store.status().mergeWait > .zero)
    }
}
