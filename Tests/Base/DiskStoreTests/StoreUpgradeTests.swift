import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct StoreUpgradeTests {
    private let directory: TestDirectory

    init() throws { directory = try TestDirectory() }

    private func savesForRocksDB(_ store: any KeyValueStore, in directory: TestDirectory) throws -> Bool {
        try store.save(to: directory.saved)
        return try names(in: directory.saved).contains("CURRENT")
    }

    @Test func theFormatChangesOnlyWhenAskedAndKeepsTheWritesMeanwhile() async throws {
        var random = SeededRandom(seed: 1)
        let keys = (0..<2_000).map { _ in random.key() }.sorted()
        let large = [UInt8](repeating: 1, count: 10 << 10)
        var content = StoreContent(uniqueKeysWithValues: keys.map { ($0, large) })
        var store = try directory.store(version: .v0_4)
        try store.set(content)
        #expect(try savesForRocksDB(store, in: directory))
        store = try directory.store(copying: directory.saved)
        #expect(try savesForRocksDB(store, in: directory))

        // The copy stops after its first slice, until the write below.
        let stage = Monitor(0)
        store.paceCompactions {
            stage.update { $0 = max($0, 1) }
            stage.wait { $0 == 2 ? () : nil }
        }
        store.upgradeFormat()
        try await eventually("the first slice") { stage.withLock { $0 == 1 } }
        let batch: StoreContent = [keys[0]: [], keys[1]: [2], keys[1_998]: [], keys[1_999]: [3]]
        try store.set(batch)
        content = content.merging(batch) { $1 }.filter { !$0.value.isEmpty }
        let view = store.view()
        #expect(try savesForRocksDB(store, in: directory))
        #expect(try store.beginCompaction(givesWay: false)() == .waiting)
        stage.update { $0 = 2 }

        try await eventually("the end of RocksDB") { try !directory.workingFiles().keys.contains("CURRENT") }
        #expect(try !savesForRocksDB(store, in: directory))
        #expect(try view.content() == content)
        #expect(try directory.store(copying: directory.saved).view().content() == content)
    }

    @Test(.enabled("needs root and namespaces") { try SmallDisk() != nil })
    func theCopyWaitsForRoom() async throws {
        let disk = try #require(try SmallDisk(mebibytes: 16))
        var random = SeededRandom(seed: 1)
        let store = try disk.directory.store(version: .v0_4)
        try store.set((0..<200).map { _ in random.key() }.sorted(), to: Array(repeating: 1, count: 10 << 10))
        disk.fill(leaving: 1 << 20)
        store.upgradeFormat()
        #expect(store.status().missingBytes > 1 << 20)
        #expect(try names(in: disk.directory.working).count == 1)
        disk.makeRoom()
        store.upgradeFormat()
        try await eventually("the copy") { try !savesForRocksDB(store, in: disk.directory) }
    }
}
