import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import TestSupport
import Testing

@Suite struct ListChangeTests {
    private static let second: Int64 = 1_000_000

    private var registry = DetectionRegistry()

    init() { change(.putList(name: "watched", kind: .merchant, description: "", values: [])) }

    private mutating func change(_ change: RegistryChange) {
        _ = registry.apply(change, author: "ada", timeMicroseconds: 0)
    }

    @Test(arguments: [ClusterVersion.previous, .latest])
    func `a merchant counts once , also in a checkpoint`(version: ClusterVersion) throws {
        let values = (0...UInt64(50_000)).map { ListedValue(key: 2 * $0, keys: [2 * $0, 2 * $0 + 1], sealed: [1]) }
        let list = RegistryChange.putList(name: "all", kind: .merchant, description: "", values: values)
        var state = LedgerState(configuration: LedgerConfiguration(), version: .initial)
        _ = state.propose(VersionChange(to: version), author: "ada", nowMicroseconds: 0)
        state.confirm(at: state.applied.next)
        if state.propose(list, author: "ada", nowMicroseconds: 0).command != nil {
            state.confirm(at: state.applied.next)
        }
        let restored = try LedgerState(decoding: state.encode(), configuration: state.configuration)
        #expect(restored.registry.list("all")?.count == values.count)
    }

    /// The second number is shared, and is also the key of another entry.
    private func value(_ key: UInt64) -> ListedValue { ListedValue(key: key, keys: [key, key / 3], sealed: [1]) }

    @Test(arguments: seeds(2) as [UInt64])
    func `a tree holds what a dictionary holds, and its copies don't change`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var tree = SortedTree<Int, Int>()
        var model: [Int: Int] = [:]
        // It grows to three levels, and shrinks to nothing.
        for percentKept in [90, 50, 95, 10, 1, 0, 30] {
            let copy = tree
            let before = model
            for key in (0..<5_000).shuffled(using: &random) {
                model[key] = random.next(below: 100) < percentKept ? random.next(below: 1_000) : nil
                tree[key] = model[key]
            }
            for (tree, model) in [(tree, model), (copy, before)] {
                #expect(tree.count == model.count)
                #expect(tree.map { key, _ in key } == model.keys.sorted())
                #expect((-1...5_000).allSatisfy { tree[$0] == model[$0] })
            }
        }
    }

    @Test(arguments: seeds(2) as [UInt64])
    mutating func `a list has the order, the numbers and the ends of a plain array`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var order: [UInt64] = []
        var ends: [UInt64: Int64] = [:]
        for _ in 0..<200 {
            let keys = (0...random.next(below: 30)).map { _ in UInt64(random.next(below: 300)) }
            if random.next(below: 2) == 0 {
                let end = [1, 2, 3].map { $0 * Self.second }.dropFirst(random.next(below: 4)).first ?? .max
                change(.addToList(name: "watched", values: keys.map(value), details: ListEntryDetails(until: end)))
                for key in keys where !order.contains(key) { order.append(key) }
                for key in keys { ends[key] = end }
            } else {
                change(.removeFromList(name: "watched", keys: keys))
                order.removeAll(where: keys.contains)
            }

            let list = try #require(registry.list("watched"))
            try #require(list.page(offset: 0, limit: .max).map(\.value.key) == order)
            try #require(list.page(offset: 70, limit: 9).map(\.value.key) == Array(order.dropFirst(70).prefix(9)))
            var rebuilt = ValueLists()
            try rebuilt.apply(.create(name: "watched", kind: .merchant))
            try rebuilt.apply(.add(keys: order.flatMap { value($0).keys }, to: "watched"))
            try #require(registry.valueLists.lists == rebuilt.lists)
            let ended = order.filter { ends[$0, default: .max] <= 2 * Self.second }
            let removal = ended.isEmpty ? nil : RegistryChange.removeFromList(name: "watched", keys: ended)
            try #require(registry.removalOfEnded(at: 2 * Self.second) == removal)
        }
    }

    @Test(arguments: ["watched", BlockKind.user.list])
    mutating func `a change of one entry neither copies nor walks a long list`(name: String) throws {
        let later = ListEntryDetails(until: 9 * Self.second)
        change(.addToList(name: name, values: (100..<10_100).map(value), details: later))
        // A leader keeps such copies for undo.
        var copies = [registry]
        let visits = Monitor(0)
        let countVisit: @Sendable () -> Void = { visits.withLock { $0 += 1 } }
        try SortedTreeVisits.observer.withValue(countVisit) {
            change(.addToList(name: name, values: [value(7)], details: ListEntryDetails(until: Self.second)))
            copies.append(registry)
            let removal = registry.removalOfEnded(at: Self.second)
            change(try #require(removal))
            copies.append(registry)
        }
        #expect(visits.withLock { $0 } < 100)
        #expect(registry.list(name)?.count == 10_000)

        var storage = StorageCensus()
        let added = withExtendedLifetime(copies) { copies.map { storage.addElements(of: $0) } }
        #expect(added[0] > 10_000)
        // One path in each of the list's trees.
        #expect(added[1] < 3_000 && added[2] < 3_000)
    }
}

/// Counts the elements of arrays, sets and dictionaries, and those that several values share only once.
private struct StorageCensus {
    private var addresses: Set<UInt> = []

    /// Returns how many elements the value shares with none before it. Those values must still exist.
    mutating func addElements(of value: Any) -> Int {
        let mirror = Mirror(reflecting: value)
        var count = 0
        switch mirror.displayStyle {
        case .collection, .set, .dictionary, .class:
            if let address = Self.address(of: value), !addresses.insert(address).inserted { return 0 }
            count = mirror.children.count
        default: break
        }
        for child in mirror.children { count += addElements(of: child.value) }
        return count
    }

    /// Each of the standard collections is one pointer to its storage.
    private static func address<Value>(of value: Value) -> UInt? {
        MemoryLayout<Value>.size == MemoryLayout<UInt>.size ? unsafeBitCast(value, to: UInt.self) : nil
    }
}
