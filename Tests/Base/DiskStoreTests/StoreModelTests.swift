import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct StoreModelTests {
    /// Only root gets a disk that fills.
    @Test(arguments: seeds(6) as [UInt64])
    func aStoreEqualsADictionary(seed: UInt64) throws {
        var model = try StoreModel(seed: seed)
        for _ in 0..<150 { try model.step() }
        #expect(model.writes > 10)
    }
}

/// Does random things to a store, and the same to a dictionary.
private struct StoreModel {
    private(set) var writes = 0

    private var random: SeededRandom
    private let disk: SmallDisk?
    private let directory: TestDirectory
    private let keys: [StoreKey]
    private var store: any KeyValueStore
    private var content = StoreContent()
    private var savedContent = StoreContent()
    private var oldViews: [(view: any KeyValueView, content: StoreContent)] = []

    init(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let edges: [UInt64] = [0, 1, 256, 1 << 63, .max]
        let atEdges = [0, 1, 0x0FFF, 0x1000, UInt16.max].flatMap { prefix in
            edges.flatMap { high in edges.map { StoreKey(prefix: prefix, high: high, low: $0) } }
        }
        keys = (atEdges + (0..<200).map { _ in random.key() }).sorted()
        self.random = random
        disk = try SmallDisk(mebibytes: 64)
        directory = try disk?.directory ?? TestDirectory()
        store = try directory.store()
        try store.save(to: directory.saved)
    }

    mutating func step() throws {
        switch random.next(below: 20) {
        case 0, 1: try save()
        case 2: try crash()
        case 3: _ = try store.beginCompaction(givesWay: false)()
        case 4: try readDamagedCopy()
        case 5: try workOnFullDisk()
        default: try write()
        }
        oldViews = oldViews.filter { _ in random.next(below: 4) > 0 } + [(store.view(), content)]
        for (view, content) in oldViews { try compare(view, with: content) }
    }

    private mutating func write() throws {
        var batch = StoreContent()
        for index in random.sample(random.next(below: 40), below: keys.count) {
            let isLarge = random.next(below: 100) == 0
            batch[keys[index]] = isLarge ? Array(repeating: 7, count: 70_000) : random.bytes(random.next(below: 3) * 9)
        }
        try store.set(batch)
        content = content.merging(batch) { $1 }.filter { !$0.value.isEmpty }
        writes += 1
    }

    private mutating func save() throws {
        try store.save(to: directory.saved)
        savedContent = content
    }

    /// All that a crash leaves of a store is what it has saved.
    private mutating func crash() throws {
        store = try directory.store(copying: directory.saved)
        content = savedContent
    }

    private mutating func compare(_ view: any KeyValueView, with content: StoreContent) throws {
        let ends = random.sample(2, below: keys.count).sorted()
        let range = keys[ends[0]]...keys[ends[1]]
        let expected = content.filter { range.contains($0.key) }
        try #require(view.content(in: range) == expected)
        try #require(view.content(of: keys[ends[0]...ends[1]]) == expected)
    }

    /// Each answer is right, or an error that says damage.
    private mutating func readDamagedCopy() throws {
        var files = try files(in: directory.saved)
        let name = files.keys.sorted()[random.next(below: files.count)]
        var bytes = try #require(files[name])
        let offset = random.next(below: bytes.count)
        switch random.next(below: 4) {
        case 0: bytes[offset] ^= 1 << random.next(below: 8)
        case 1: bytes = bytes.prefix(offset)
        case 2: bytes.resetBytes(in: offset..<min(bytes.count, offset + 512))
        default: bytes = Data(bytes.suffix(from: offset) + bytes.prefix(offset))
        }
        files[name] = bytes
        let copy = try TestDirectory()
        for (name, bytes) in files { try bytes.write(to: URL(filePath: "\(copy.path)/\(name)")) }

        let readers: [(any KeyValueView) throws -> StoreContent] = [
            { try $0.content() }, { [keys] in try $0.content(of: keys[...]) },
        ]
        for read in readers {
            do {
                let found = try read(copy.store(copying: copy.path).view())
                try #require(found == savedContent, "\(name) at \(offset)")
            } catch FileError.damaged {}
        }
    }

    /// What fails changes nothing.
    private mutating func workOnFullDisk() throws {
        guard let disk else { return }
        disk.fill(leaving: random.next(below: 24) * 4_096)
        defer { disk.makeRoom() }
        for _ in 0..<4 {
            do {
                switch random.next(below: 4) {
                case 0: try save()
                case 1: _ = try store.beginCompaction(givesWay: false)()
                default: try write()
                }
            } catch FileError.system(_, _, "No space left on device") {}
            try compare(store.view(), with: content)
        }
    }
}
