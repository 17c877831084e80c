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

    @Test(arguments: Damage.allCases, [".sst", "MANIFEST", "CURRENT", "INVENTORY"])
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

    /// The table's end has its filter, index, properties and footer.
    @Test func noWrongByteOfATableGivesAWrongAnswer() throws {
        var random = SeededRandom(seed: 1)
        let content = random.records(2)
        let store = try directory.store()
        try store.set(content)
        try store.save(to: directory.saved)
        let table = try #require(try files(in: directory.saved).first { $0.key.hasSuffix(".sst") })
        for offset in table.value.indices where offset % 23 == 0 || offset >= table.value.count - 53 {
            var bytes = table.value
            bytes[offset] ^= 1 << random.next(below: 8)
            try bytes.write(to: URL(filePath: "\(directory.saved)/\(table.key)"))
            do {
                let found = try directory.store(copying: directory.saved).view().content(of: content.keys.sorted()[...])
                #expect(found == content, "at \(offset)")
            } catch FileError.damaged {}
        }
    }

    @Test func aMissingSaveIsDamage() { expectDamage { _ = try directory.store(copying: directory.saved) } }

    @Test(arguments: [Damage.empty, .flipped])
    func damageThatACompactionFindsStopsWrites(damage: Damage) throws {
        var random = SeededRandom(seed: 1)
        let store = try directory.store()
        try store.set(random.records(200))
        try inflict(damage, onFileNamedLike: ".sst", in: store.path)
        expectDamage { for _ in 0..<200 { try store.set(random.records(200)) } }
    }

    @Test(arguments: [Damage.missing, .cutShort])
    func aDamagedTableIsNotSaved(damage: Damage) throws {
        let store = try directory.store()
        try store.set([StoreKey(prefix: 1): [1]])
        try inflict(damage, onFileNamedLike: ".sst", in: store.path)
        expectDamage { try store.save(to: directory.saved) }
    }

    /// Each round leaves another page free, so that every step of a write, a save and a compaction fails once.
    @Test(.enabled("needs root and namespaces") { try SmallDisk() != nil })
    func aFullDiskIsReportedUntilItHasRoom() throws {
        let disk = try #require(try SmallDisk())
        var random = SeededRandom(seed: 1)
        let store = try disk.directory.store()
        var model = StoreContent()
        func write() throws {
            let batch = random.records(3)
            try store.set(batch)
            model.merge(batch) { $1 }
        }
        let actions: [() throws -> Void] = [
            write, { try store.save(to: disk.directory.saved) }, { _ = try store.compact(through: store.view()) },
        ]
        var failures = 0
        for freePages in 0..<8 {
            for action in actions {
                disk.fill(leaving: freePages * 4_096)
                for _ in 0..<2 {
                    do { try action() } catch FileError.system(_, _, "No space left on device") { failures += 1 }
                }
                #expect(try store.view().content() == model)
                disk.makeRoom()
                try write()
                try store.save(to: disk.directory.saved)
                #expect(try directory.store(copying: disk.directory.saved).view().content() == model)
            }
        }
        #expect(failures >= 6)
        #expect(try store.compact(through: store.view()))
        #expect(try names(in: store.path).count < 12)
    }
}

/// A file system of 1 MiB.
private final class SmallDisk {
    let directory: TestDirectory
    private var ballast: String { "\(directory.path)/ballast" }

    init?() throws {
        directory = try TestDirectory()
        guard mount("redoubt-test", directory.path, "tmpfs", 0, "size=1m") == 0 else { return nil }
    }

    deinit { umount2(directory.path, Int32(MNT_DETACH)) }

    func fill(leaving freeBytes: Int) {
        let descriptor = open(ballast, O_WRONLY | O_CREAT, 0o600)
        defer { close(descriptor) }
        let size = write(descriptor, [UInt8](repeating: 0, count: 1 << 20), 1 << 20)
        ftruncate(descriptor, size - freeBytes)
    }

    func makeRoom() { unlink(ballast) }
}
