import Basics
import Detection
import SimulatedStore
import Synchronization
import TestSupport
import Testing

/// Records beside a dictionary that gets the same changes.
private struct MirroredRecords {
    /// Few shards, so that each has several keys of several kinds.
    static let keys: [RecordKey] = (0..<UInt64(60)).map { RecordKey($0 < 30 ? .id : .key, $0 % 3, $0 % 30) }.sorted()
    static let shards = Set(keys.map(\.shard)).sorted()

    var records: Records
    var plain: [RecordKey: [UInt8]] = [:]

    mutating func change(_ random: inout SeededRandom) {
        for _ in 0...random.below(4) {
            let key = Self.keys[random.below(Self.keys.count)]
            let bytes = (0..<random.below(3)).map { _ in UInt8(random.below(3)) }
            records[bytes: key] = bytes
            plain[key] = bytes.isEmpty ? nil : bytes
        }
    }

    mutating func speculate(depth: Int, _ random: inout SeededRandom) {
        let before = plain
        let savepoint = records.makeSavepoint()
        change(&random)
        // A write may end while the leader waits for a commit.
        records.finishWrite()
        for _ in 0..<random.below(depth + 1) { speculate(depth: depth - 1, &random) }
        change(&random)
        guard random.below(2) == 0 else { return }
        records.rollBack(to: savepoint)
        plain = before
    }

    mutating func check(_ random: inout SeededRandom) throws {
        let first = Self.keys[random.below(Self.keys.count)]
        let own = Self.keys.filter { $0.shard == first.shard }
        if random.below(2) == 0 { records.prefetch(own + own) }
        let shard = records[shard: first.shard]
        try #require(own.map { records[bytes: $0] } == own.map { plain[$0] ?? [] })

        // A record begins with a byte that names its parts.
        let encoded: [[UInt8]] = own.map { key in plain[key].map { [16] + $0 } ?? [] }
        try #require(shard.read(own) == encoded)
        var summary = ShardSummary()
        for (key, bytes) in zip(own, encoded) { bytes.withUnsafeBytes { summary.add(key, $0) } }
        try #require(shard.summary.hasSameRecords(as: summary))
        try records.stored.scrub(shard: first.shard)

        let limit = 1 + random.below(20)
        var scanned: [RecordKey] = []
        try shard.scan(from: first) { key, bytes in
            #expect(Array(bytes.dropFirst()) == plain[key])
            scanned.append(key)
            return scanned.count < limit
        }
        try #require(scanned == Array(own.filter { $0 >= first && plain[$0] != nil }.prefix(limit)))
    }

    /// Returns the number of shards for which the journal had an answer.
    func checkChangedKeys(since earlier: MirroredRecords) throws -> Int {
        try Self.shards.count { index in
            let summary = earlier.records[shard: index].summary
            guard let named = try records[shard: index].changedKeys(since: summary, at: earlier.records.clock) else {
                return false
            }
            let changed = Self.keys.filter { $0.shard == index && plain[$0] != earlier.plain[$0] }
            #expect(Set(changed).isSubset(of: named))
            return true
        }
    }
}

@Suite struct RecordsTests {
    private let storage = RecordStorage(cacheSize: CacheSize(bytes: 20_000)) { MemoryKeyValueStore() }

    @Test(arguments: seeds(3) as [UInt64], [1, 4_000, 1 << 20])
    func `equal a dictionary, wherever they are`(seed: UInt64, cacheBytes: Int) throws {
        var random = SeededRandom(seed)
        let failures = Mutex(SeededRandom(seed))
        let isFull: @Sendable () -> Bool = { failures.withLock { $0.below(3) == 0 } }
        let storage = RecordStorage(cacheSize: CacheSize(bytes: cacheBytes)) {
            MemoryKeyValueStore(isFull: isFull)
        }
        var mirror = MirroredRecords(records: Records(in: storage))
        mirror.records.clock = newYear
        var copies = [mirror]
        var answers = 0
        for _ in 0..<400 {
            mirror.records.clock += [0, 0, 1, 999, 50_000][random.below(5)]
            switch random.below(14) {
            case 0, 1: if mirror.records.pendingWrite == nil { mirror.records.seal() }
            case 2, 3: try? mirror.records.pendingWrite?.run()
            case 4: mirror.records.finishWrite()
            case 5, 6:
                mirror.speculate(depth: 2, &random)
                mirror.records.releaseSavepoints()
            case 7: copies.append(mirror)
            case 8:
                var copy = copies[random.below(copies.count)]
                answers += try mirror.checkChangedKeys(since: copy)
                copy.change(&random)
                try copy.check(&random)
            case 9 where random.below(3) == 0:
                guard (try? mirror.records.flush()) != nil, let store = mirror.records.stored.store else { break }
                let clock = mirror.records.clock
                mirror.records = try Records(opening: store, in: storage)
                mirror.records.clock = clock
            case 10 where random.below(8) == 0: mirror.records.recordErasure(of: MirroredRecords.keys[0])
            default: mirror.change(&random)
            }
            try mirror.check(&random)
        }
        #expect(answers > 10 && mirror.records.stored.store != nil)
    }

    @Test func `stay within their cache`() throws {
        var records = Records(in: storage)
        for number in UInt64(0)..<1_000 {
            records[bytes: RecordKey(.id, number)] = [1]
            try records.flushIfFull()
            try #require(records.cachedBytes <= 20_000)
        }
        #expect(records.summaries.map(\.count).reduce(0, +) == 1_000)
    }

    @Test func `have room again after a write, also if all changes were undone`() throws {
        var records = Records(in: RecordStorage(cacheSize: CacheSize(bytes: 1)) { MemoryKeyValueStore() })
        let before = records.makeSavepoint()
        records[bytes: RecordKey(.id, 1)] = [1]
        records.rollBack(to: before)
        records.releaseSavepoints()
        try records.flush()
        #expect(!records.isFull)
    }

    @Test func `name only what has changed, and no erased key`() throws {
        let erased = RecordKey(.key, 1, 0x1122_3344_5566_7788)
        let other = RecordKey(.key, 1, 2)
        var records = Records(in: storage)
        records.clock = newYear
        records[bytes: erased] = [1]
        let summary = records[shard: erased.shard].summary
        records.clock += 5_000
        records[bytes: other] = [1]
        try records.flush()
        #expect(try records[shard: erased.shard].changedKeys(since: summary, at: records.clock) == [other])

        records[bytes: erased] = []
        records.recordErasure(of: erased)
        try records.flush()
        #expect(try records[shard: erased.shard].changedKeys(since: summary, at: records.clock) == nil)
        try #require(records.stored.store).view().scan(StoreKey(prefix: 0)...StoreKey(prefix: .max, high: .max)) {
            key, bytes in
            #expect(key.low != erased.low && !bytes.contains(erased.low.encoded))
            return true
        }
    }

    @Test func `name a range in the place of an erased reference, also on earlier pages`() throws {
        let erased = RecordKey(.key, 0x1122_3344_5566_7788, 0x0102_0304_0506_0708)
        var records = Records(in: storage)
        records.clock = newYear
        let summary = records[shard: erased.shard].summary
        records[bytes: erased] = [1]
        try records.flush()
        records.clock += 5_000
        records.eraseReference(erased)
        try records.flush()

        let marker = ErasedReferences(around: erased).marker
        #expect(marker < erased && marker.shard == erased.shard)
        #expect(try records[shard: erased.shard].changedKeys(since: summary, at: newYear) == [marker])
        try #require(records.stored.store).view().scan(StoreKey(prefix: 0)...StoreKey(prefix: .max, high: .max)) {
            key, bytes in
            #expect(
                key.low != erased.low && !bytes.contains(erased.low.encoded) && !bytes.contains(erased.high.encoded))
            return true
        }
    }

    @Test func `change in place between savepoints, and give back the room of an undo`() {
        let key = RecordKey(.id, 1)
        var records = Records(in: storage)
        records[bytes: key] = [1]
        let size = records.cachedBytes
        for value: UInt8 in 2...9 {
            let savepoint = records.makeSavepoint()
            records[bytes: key] = [0]
            #expect(records.cachedBytes > size)
            records.rollBack(to: savepoint)
            records.releaseSavepoints()
            #expect(records[bytes: key] == [value - 1])
            records[bytes: key] = [value]
        }
        #expect(records.cachedBytes == size)
    }

    /// The committed state of a leader is such a copy.
    @Test(arguments: [false, true]) func `a copy and its original undo independently`(isCopyFirst: Bool) {
        let keys = (0..<UInt64(200)).map { RecordKey(.id, 7, $0) }
        var original = Records()
        for key in keys.prefix(100) { original[bytes: key] = [1] }
        let savepoint = original.makeSavepoint()
        for key in keys.suffix(150) { original[bytes: key] = [2] }
        var both = [original, exchange(&original, with: Records())]
        if isCopyFirst { both.reverse() }

        both[0].rollBack(to: savepoint)
        for key in keys.suffix(50) { both[0][bytes: key] = [3] }
        #expect(keys.map { both[1][bytes: $0] } == keys.map { $0.low < 50 ? [1] : [2] })
        both[1].rollBack(to: savepoint)
        for key in keys.prefix(50) { both[1][bytes: key] = [4] }
        #expect(keys.map { both[0][bytes: $0] } == keys.map { $0.low < 100 ? [1] : $0.low < 150 ? [] : [3] })
        #expect(keys.map { both[1][bytes: $0] } == keys.map { $0.low < 50 ? [4] : $0.low < 100 ? [1] : [] })
    }

    @Test func `are never written after a failed read`() throws {
        let store = MemoryKeyValueStore()
        var records = Records(in: RecordStorage(cacheSize: CacheSize(bytes: 1)) { store })
        let key = RecordKey(.id, 0)
        records[bytes: key] = [1]
        try records.flush()
        try store.write { put in
            try [UInt8.max].withUnsafeBytes { try put(StoreKey(prefix: UInt16(key.kind.rawValue)), $0) }
        }
        records = try Records(opening: store, in: storage)
        records[bytes: key] = [2]
        #expect(throws: MalformedBytes.self) { try records.flush() }
        #expect(throws: FileError.self) { try records.stored.scrub(shard: 0) }
    }
}
