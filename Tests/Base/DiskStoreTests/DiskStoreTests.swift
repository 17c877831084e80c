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

    @Test(arguments: seeds(4) as [UInt64])
    func viewsShowWhatADictionaryHad(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let edges: [UInt64] = [0, 1, 255, 256, 1 << 63, .max]
        let keys = [0, 1, 256, UInt16.max].flatMap { prefix in
            edges.flatMap { high in edges.map { StoreKey(prefix: prefix, high: high, low: $0) } }
        }
        var store = try directory.store()
        var model = StoreContent()
        var moments: [(view: any KeyValueView, content: StoreContent)] = []
        for round in 1...120 {
            var batch = StoreContent()
            for index in random.sample(random.next(below: 30), below: keys.count) {
                batch[keys[index]] = random.bytes(random.next(below: 3) * 70)
            }
            try store.set(batch)
            model = model.merging(batch) { $1 }.filter { !$0.value.isEmpty }
            if round % 50 == 0 {
                try store.save(to: directory.saved)
                store = try directory.store(copying: directory.saved)
            }
            moments = moments.suffix(3) + [(store.view(), model)]

            for moment in moments {
                let ends = random.sample(2, below: keys.count).sorted()
                let range = keys[ends[0]]...keys[ends[1]]
                let expected = moment.content.filter { range.contains($0.key) }
                try #require(moment.view.content(in: range) == expected)
                try #require(moment.view.content(of: keys[ends[0]...ends[1]]) == expected)
            }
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

    @Test func aWriteThatFailsLeavesNothing() throws {
        let store = try directory.store()
        let before = store.diskBytes
        #expect(throws: Interruption.self) {
            try store.write { put in
                try [UInt8](repeating: 1, count: 3 << 20).withUnsafeBytes { try put(key, $0) }
                throw Interruption()
            }
        }
        #expect(throws: FileError.self) {
            try store.write { put in
                for _ in 0..<2 { try withUnsafeBytes(of: 1) { try put(key, $0) } }
            }
        }
        #expect(try store.view().content().isEmpty)
        #expect(store.diskBytes == before)
        #expect(before < 32 << 10)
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
        var view: (any KeyValueView)? = try directory.store().view()
        let own = try #require(try names(in: directory.working).first)
        let attributes = try FileManager.default.attributesOfItem(atPath: "\(directory.working)/\(own)")
        #expect(attributes[.posixPermissions] as? Int == 0o700)
        for name in ["redoubt-working-dead/new", "other"] {
            try FileManager.default.createDirectory(
                atPath: "\(directory.working)/\(name)", withIntermediateDirectories: true)
        }

        DiskStore.removeLeftovers(in: directory.working)
        #expect(try names(in: directory.working).sorted() == ["other", own])
        #expect(try view?.content() == [:])
        view = nil
        #expect(try names(in: directory.working) == ["other"])
    }

    /// The test's directory is in memory, so no link reaches it from the temporary directory.
    @Test(arguments: [false, true])
    func aCopyAndItsSavedFolderAreIndependent(isOnOtherDisk: Bool) throws {
        let store = try directory.store()
        try store.save(to: directory.saved)
        #expect(try directory.store(copying: directory.saved).view().content().isEmpty)
        try store.set([key: [1]])
        try store.save(to: directory.saved)
        let before = try files(in: directory.saved)

        let parent = isOnOtherDisk ? NSTemporaryDirectory() : directory.working
        let copy = try DiskStore(in: parent, copying: directory.saved, cacheBytes: 0)
        try copy.set([allKeys.upperBound: [2]])
        #expect(try copy.compact(through: copy.view()))
        #expect(try files(in: directory.saved) == before)

        for _ in 0..<2 { try DiskStore.remove(saved: directory.saved) }
        #expect(try names(in: "\(directory.path)/saves").isEmpty)
        try copy.save(to: directory.saved)
        #expect(try directory.store(copying: directory.saved).view().content() == [key: [1], allKeys.upperBound: [2]])
    }

    /// Ascending keys never overlap, which makes RocksDB place their files differently.
    @Test(arguments: [false, true])
    func manyWritesLeaveFewFiles(keysAscend: Bool) throws {
        var random = SeededRandom(seed: 1)
        let store = try directory.store()
        for round: UInt64 in 0..<300 {
            try store.set(keysAscend ? [StoreKey(prefix: 1, high: round): [1]] : random.records(5))
        }
        #expect(try names(in: store.path).count < 60)
        #expect(try store.view().content().count == (keysAscend ? 300 : 1_500))
    }
}
