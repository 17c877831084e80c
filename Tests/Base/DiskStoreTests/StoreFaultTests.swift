import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct StoreFaultTests {
    enum Damage: CaseIterable {
        case missing, empty, cutShort, flipped
    }

    private let directory: TestDirectory

    init() throws { directory = try TestDirectory() }

    private func expectDamage(sourceLocation: SourceLocation = #_sourceLocation, _ body: () throws -> Void) {
        let error = #expect(throws: FileError.self, sourceLocation: sourceLocation, performing: body)
        if case .damaged = error { return }
        Issue.record("not damage: \(String(describing: error))", sourceLocation: sourceLocation)
    }

    private func inflict(_ damage: Damage, onFileNamedLike part: String, in folder: String) throws {
        let file = try #require(try files(in: folder).first { $0.key.contains(part) })
        let path = "\(folder)/\(file.key)"
        let handle = try #require(FileHandle(forWritingAtPath: path))
        switch damage {
        case .missing: unlink(path)
        case .empty: try handle.truncate(atOffset: 0)
        case .cutShort: try handle.truncate(atOffset: UInt64(file.value.count - 3))
        case .flipped:
            try handle.seek(toOffset: UInt64(file.value.count / 2))
            try handle.write(contentsOf: [file.value[file.value.count / 2] ^ 1])
        }
    }

    @Test(arguments: Damage.allCases, [".sst", "FORMAT", "INVENTORY"])
    func aDamagedSaveIsReported(damage: Damage, file: String) throws {
        var random = SeededRandom(seed: 1)
        let content = random.records(200)
        do {
            let store = try directory.store()
            try store.set(content)
            try store.save(to: directory.saved)
        }
        try inflict(damage, onFileNamedLike: file, in: directory.saved)
        expectDamage { _ = try directory.store(copying: directory.saved).view().content() }
        expectDamage {
            _ = try directory.store(copying: directory.saved).view().content(of: content.keys.sorted()[...])
        }
        #expect(try names(in: directory.working).isEmpty)
    }

    @Test func `a table of another store is damage`() throws {
        var random = SeededRandom(seed: 1)
        let content = random.records(200)
        let other = directory.saved + "-other"
        for folder in [directory.saved, other] {
            let store = try directory.store()
            try store.set(content)
            try store.save(to: folder)
        }
        let table = try #require(try files(in: other).first { $0.key.hasSuffix(".sst") })
        try table.value.write(to: URL(filePath: "\(directory.saved)/\(table.key)"))
        let error = #expect(throws: FileError.self) { _ = try directory.store(copying: directory.saved) }
        #expect("\(String(describing: error))".contains("differs from the inventory"))
    }

    @Test func noWrongByteOfATableGivesAWrongAnswer() throws {
        var random = SeededRandom(seed: 1)
        let content = random.records(2)
        let store = try directory.store()
        try store.set(content)
        try store.save(to: directory.saved)
        let table = try #require(try files(in: directory.saved).first { $0.key.hasSuffix(".sst") })
        for offset in table.value.indices {
            var bytes = table.value
            bytes[offset] ^= 1 << random.next(below: 8)
            try bytes.write(to: URL(filePath: "\(directory.saved)/\(table.key)"))
            do {
                let found = try directory.store(copying: directory.saved).view().content(of: content.keys.sorted()[...])
                #expect(found == content, "at \(offset)")
            } catch FileError.damaged {}
        }
    }

    /// A read of a mapped page beyond the file's end raises SIGBUS, as one of a bad sector does.
    @Test func aPageThatCannotBeReadIsDamage() throws {
        var random = SeededRandom(seed: 1)
        let content = random.records(200)
        let store = try directory.store()
        try store.set(content)
        try inflict(.empty, onFileNamedLike: ".sst", in: directory.storeFolder())
        for _ in 0..<2 {
            let error = #expect(throws: FileError.self) { try store.view().content(of: content.keys.sorted()[...]) }
            #expect(error?.description.contains("is damaged") == true)
            #expect(error?.description.contains("Input/output error") == true)
        }
    }

    /// A look-up notices damage only in what it reads, so damage shows how little that is.
    @Test(arguments: [false, true]) func aLookUpReadsLittleOfATable(isReopened: Bool) throws {
        let keys = (0..<4_000).map { StoreKey(prefix: 1, high: 2 * UInt64($0)) }
        var store = try directory.store()
        try store.set(keys, to: Array(repeating: 1, count: 6))
        try store.save(to: directory.saved)
        if isReopened { store = try directory.store(copying: directory.saved) }
        // The saved table is a link to the store's.
        let table = try #require(try names(in: directory.saved).first { $0.hasSuffix(".sst") })
        let file = try #require(FileHandle(forWritingAtPath: "\(directory.saved)/\(table)"))
        func failures(of keys: [StoreKey], afterClearingBuckets count: Int) throws -> Int {
            // The buckets follow records of 32 bytes, and 101 lines of the filter.
            try file.seek(toOffset: UInt64(4_000 * 32 + 101 * 64))
            try file.write(contentsOf: Data(count: count * 64))
            return keys.count { (try? store.view().content(of: [$0])) == nil }
        }
        #expect(try failures(of: keys, afterClearingBuckets: 4) < 200)
        let absent = keys.map { StoreKey(prefix: 1, high: $0.high + 1) }
        // A new table has a shared filter, which is still nearly empty and may pass no key.
        #expect(try (isReopened ? 1 : 0)..<100 ~= failures(of: absent, afterClearingBuckets: 364))
    }

    /// A table is written in chunks of 256 KiB, which records may span and exceed.
    @Test func recordsOfAnySizeComeBack() throws {
        var random = SeededRandom(seed: 1)
        let sizes = [262_118, 1, 300_000, 70_000, 70_000, 70_000, 70_000, 900_000, 9, 327_000, 5]
        var content: [StoreKey: [UInt8]] = [:]
        for (number, size) in sizes.enumerated() {
            content[StoreKey(prefix: 1, high: UInt64(number))] = random.bytes(size)
        }
        let store = try directory.store()
        try store.set(content)
        #expect(try store.view().content() == content)
        #expect(try store.view().content(of: content.keys.sorted()[...]) == content)
    }

    @Test func aMissingSaveIsDamage() { expectDamage { _ = try directory.store(copying: directory.saved) } }

    @Test(arguments: [Damage.empty, .flipped])
    func damageThatACompactionFindsStopsWrites(damage: Damage) throws {
        var random = SeededRandom(seed: 1)
        let store = try directory.store()
        try store.set(random.records(200))
        try inflict(damage, onFileNamedLike: ".sst", in: directory.storeFolder())
        expectDamage { for _ in 0..<200 { try store.set(random.records(200)) } }
    }

    @Test(arguments: [Damage.missing, .cutShort])
    func aDamagedTableIsNotSaved(damage: Damage) throws {
        let store = try directory.store()
        try store.set([StoreKey(prefix: 1): [1]])
        try inflict(damage, onFileNamedLike: ".sst", in: directory.storeFolder())
        expectDamage { try store.save(to: directory.saved) }
    }
}
