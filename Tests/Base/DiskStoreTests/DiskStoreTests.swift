import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct DiskStoreTests {
    private struct Interruption: Error {}

    private let directory: TestDirectory
    private let key = StoreKey(prefix: 1)

    init() throws { directory = try TestDirectory() }

    /// More than a section and many blocks, with buckets that overflow.
    @Test func aLargeTableIsReadFromAnyKey() throws {
        let keys = (0..<150_000).map { StoreKey(prefix: 1, high: 2 * UInt64($0)) }
        let store = try directory.store()
        try store.write { put in
            for key in keys { try withUnsafeBytes(of: key.high) { try put(key, $0) } }
        }
        var found = 0
        try store.view().read(keys[...]) { index, value in
            if value.loadUnaligned(as: UInt64.self) == keys[index].high { found += 1 }
        }
        #expect(found == keys.count)
        let absent = keys.suffix(40_000).map { StoreKey(prefix: 1, high: $0.high + 1) }
        #expect(try store.view().content(of: absent[...]).isEmpty)
        for first in stride(from: 1, to: keys.count - 5_000, by: 9_973) {
            let range = StoreKey(prefix: 1, high: keys[first].high - 1)...keys[first + 4_999]
            #expect(try store.view().content(in: range).count == 5_000)
        }
    }

    @Test func compactionsPause() async throws {
        let store = try directory.store()
        let hasPaused = Monitor(false)
        store.paceCompactions { hasPaused.update { $0 = true } }
        for _ in 0..<9 {
            try store.write { put in
                for high: UInt64 in 0..<2_000 {
                    try withUnsafeBytes(of: high) { try put(StoreKey(prefix: 1, high: high), $0) }
                }
            }
        }
        try await eventually("a pause") { hasPaused.withLock { $0 } }
        withExtendedLifetime(store) {}
    }

    @Test func aWriteThatFailsLeavesNothing() async throws {
        let store = try directory.store()
        #expect(throws: Interruption.self) {
            try store.write { put in
                try [UInt8](repeating: 1, count: 3 << 20).withUnsafeBytes { try put(key, $0) }
                try withUnsafeBytes(of: 1) { try put(allKeys.upperBound, $0) }
                throw Interruption()
            }
        }
        #expect(throws: FileError.self) {
            try store.write { put in
                for _ in 0..<2 { try withUnsafeBytes(of: 1) { try put(key, $0) } }
            }
        }
        #expect(try store.view().content().isEmpty)
        try await eventually("no file") { try directory.workingFiles().isEmpty }
    }

    @Test func aReaderCanStop() throws {
        let store = try directory.store()
        try store.set([key: [1], StoreKey(prefix: 256): [2]])
        var seen: [StoreKey] = []
        try store.view().scan(allKeys) { key, _ in
            seen.append(key)
            return false
        }
        #expect(seen == [key])
        #expect(throws: Interruption.self) { try store.view().read([key]) { _, _ in throw Interruption() } }
    }

    @Test func aPrivateFolderLastsAsLongAsTheLastView() throws {
        var store: (any KeyValueStore)? = try directory.store()
        try store?.set([key: [1]])
        var view = store?.view()
        store = nil
        let own = try #require(try names(in: directory.working).first)
        let attributes = try FileManager.default.attributesOfItem(atPath: "\(directory.working)/\(own)")
        #expect(attributes[.posixPermissions] as? Int == 0o700)
        for name in ["redoubt-working-dead/new", "other"] {
            try FileManager.default.createDirectory(
                atPath: "\(directory.working)/\(name)", withIntermediateDirectories: true)
        }

        DiskStore.removeLeftovers(in: directory.working)
        #expect(try names(in: directory.working).sorted() == ["other", own])
        #expect(try view?.content() == [key: [1]])
        view = nil
        #expect(try names(in: directory.working) == ["other"])
    }

    @Test func aCopyAndItsSavedFolderAreIndependent() async throws {
        let store = try directory.store()
        try store.save(to: directory.saved)
        #expect(try directory.store(copying: directory.saved).view().content().isEmpty)
        try store.set([key: [1]])
        try store.save(to: directory.saved)
        let before = try files(in: directory.saved)

        let copy = try DiskStore.open(directory.saved, in: directory.working)
        try copy.set([allKeys.upperBound: [2]])
        try await copy.compact(savingTo: "\(directory.path)/other")
        #expect(try files(in: directory.saved) == before)

        for _ in 0..<2 { try DiskStore.remove(saved: directory.saved) }
        #expect(try names(in: "\(directory.path)/saves").isEmpty)
        try copy.save(to: directory.saved)
        #expect(try directory.store(copying: directory.saved).view().content() == [key: [1], allKeys.upperBound: [2]])
    }

    @Test(arguments: [false, true])
    func manyWritesLeaveFewFiles(keysAscend: Bool) async throws {
        var random = SeededRandom(seed: 1)
        let store = try directory.store()
        for round: UInt64 in 0..<300 {
            try store.set(keysAscend ? [StoreKey(prefix: 1, high: round): [1]] : random.records(5))
        }
        try await eventually("the merges") { try names(in: directory.storeFolder()).count < 12 }
        #expect(try store.view().content().count == (keysAscend ? 300 : 1_500))
    }
}
