import Events

/// The set of numbers in a list or among the blocks, in ascending order. A change is cheap even while copies exist.
public struct ListKeys: Sendable, Equatable, Sequence, ExpressibleByArrayLiteral {
    private struct Present: Equatable {}

    private var tree = SortedTree<UInt64, Present>()
    /// The sum of the keys' hashes, which does not depend on the order in which they came.
    private(set) var digest: UInt64 = 0

    public init(arrayLiteral keys: UInt64...) {
        for key in keys { insert(key) }
    }

    public var count: Int { tree.count }
    public var isEmpty: Bool { count == 0 }

    public func contains(_ key: UInt64) -> Bool { tree[key] != nil }

    public func makeIterator() -> [UInt64].Iterator { tree.map { key, _ in key }.makeIterator() }

    /// Returns whether the key is new.
    @discardableResult
    package mutating func insert(_ key: UInt64) -> Bool {
        let before = count
        tree[key] = Present()
        guard count > before else { return false }
        digest &+= Mathematics.mixed(key)
        return true
    }

    /// Returns whether the key was there.
    @discardableResult
    package mutating func remove(_ key: UInt64) -> Bool {
        let before = count
        tree[key] = nil
        guard count < before else { return false }
        digest &-= Mathematics.mixed(key)
        return true
    }

    public static func == (one: ListKeys, other: ListKeys) -> Bool {
        one.digest == other.digest && (one.tree.hasSameNodes(as: other.tree) || one.elementsEqual(other))
    }
}
