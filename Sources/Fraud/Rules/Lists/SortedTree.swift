/// A sorted dictionary whose copies share all but what has changed.
///
/// The leader keeps a copy of the lists for undo, and the judge and readers keep theirs. The first change of a shared
/// `Dictionary` copies all of it. This is a B+ tree of small arrays, so a change copies one path from the root.
public struct SortedTree<Key: Comparable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline var root = Node()
    @usableFromInline var entryCount = 0

    @inlinable public init() {}

    @inlinable public var count: Int { entryCount }

    @inlinable
    public subscript(key: Key) -> Value? {
        get { root.value(of: key) }
        set {
            if let newValue {
                if root.set(newValue, for: key) { entryCount += 1 }
                guard root.isOverfull else { return }
                root = Node(keys: [root.keys[0]], children: [root])
                root.splitChild(at: 0)
            } else {
                if root.remove(key) { entryCount -= 1 }
                if root.children.count == 1 { root = root.children[0] }
            }
        }
    }

    /// Calls `next` in ascending order, until it returns false.
    @inlinable
    public func visit(while next: (Key, Value) -> Bool) {
        let observer = SortedTreeVisits.observer.get()
        _ = root.visit { key, value in
            observer?()
            return next(key, value)
        }
    }

    /// In ascending order.
    @inlinable
    public func map<Result>(_ transform: (Key, Value) -> Result) -> [Result] {
        var results: [Result] = []
        results.reserveCapacity(count)
        visit { key, value in
            results.append(transform(key, value))
            return true
        }
        return results
    }

    @inlinable
    public mutating func replaceValues(_ transform: (Value) -> Value) { root.replaceValues(transform) }
}

/// Lets a test count the entries that an operation walks through. Look-ups by key don't come here.
@usableFromInline
package enum SortedTreeVisits {
    /// Called for each entry that the current task visits, in any tree.
    @usableFromInline package static let observer = TaskLocal<(@Sendable () -> Void)?>(wrappedValue: nil)
}

extension SortedTree {
    /// A leaf has a value for each key. Another node has a child for each key, which is the lowest key in that child.
    @usableFromInline
    struct Node: Sendable {
        @usableFromInline var keys: [Key]
        @usableFromInline var values: [Value]
        @usableFromInline var children: [Node]

        @inlinable
        init(keys: [Key] = [], values: [Value] = [], children: [Node] = []) {
            self.keys = keys
            self.values = values
            self.children = children
        }

        @inlinable var isLeaf: Bool { children.isEmpty }
        @inlinable var isOverfull: Bool { keys.count >= 64 }
        @inlinable var isUnderfull: Bool { keys.count < 16 }

        /// The index of the last key that is not above this one; -1 if all are.
        @inlinable
        func index(atOrBefore key: Key) -> Int {
            var low = 0
            var high = keys.count
            while low < high {
                let middle = (low + high) / 2
                if key < keys[middle] { high = middle } else { low = middle + 1 }
            }
            return low - 1
        }

        @inlinable
        func value(of key: Key) -> Value? {
            let index = index(atOrBefore: key)
            guard index >= 0 else { return nil }
            guard isLeaf else { return children[index].value(of: key) }
            return keys[index] == key ? values[index] : nil
        }

        /// Returns whether the key is new.
        @inlinable
        mutating func set(_ value: Value, for key: Key) -> Bool {
            let index = index(atOrBefore: key)
            guard isLeaf else {
                let child = max(index, 0)
                let isNew = children[child].set(value, for: key)
                rebalanceChild(at: child)
                return isNew
            }
            if index >= 0, keys[index] == key {
                values[index] = value
                return false
            }
            keys.insert(key, at: index + 1)
            values.insert(value, at: index + 1)
            return true
        }

        /// Returns whether the key was there.
        @inlinable
        mutating func remove(_ key: Key) -> Bool {
            let index = index(atOrBefore: key)
            guard index >= 0 else { return false }
            guard isLeaf else {
                let wasThere = children[index].remove(key)
                rebalanceChild(at: index)
                return wasThere
            }
            guard keys[index] == key else { return false }
            keys.remove(at: index)
            values.remove(at: index)
            return true
        }

        @inlinable
        mutating func rebalanceChild(at index: Int) {
            var index = index
            keys[index] = children[index].keys[0]
            if children[index].isUnderfull {
                index = max(index - 1, 0)
                keys.remove(at: index + 1)
                let next = children.remove(at: index + 1)
                children[index].keys += next.keys
                children[index].values += next.values
                children[index].children += next.children
            }
            if children[index].isOverfull { splitChild(at: index) }
        }

        @inlinable
        mutating func splitChild(at index: Int) {
            let child = children[index]
            let half = child.keys.count / 2
            children[index] = child.part(0..<half)
            children.insert(child.part(half..<child.keys.count), at: index + 1)
            keys.insert(child.keys[half], at: index + 1)
        }

        @inlinable
        func part(_ range: Range<Int>) -> Node {
            isLeaf
                ? Node(keys: Array(keys[range]), values: Array(values[range]))
                : Node(keys: Array(keys[range]), children: Array(children[range]))
        }

        @inlinable
        func visit(while next: (Key, Value) -> Bool) -> Bool {
            isLeaf ? zip(keys, values).allSatisfy(next) : children.allSatisfy { $0.visit(while: next) }
        }

        @inlinable
        mutating func replaceValues(_ transform: (Value) -> Value) {
            values = values.map(transform)
            for index in children.indices { children[index].replaceValues(transform) }
        }
    }
}

extension SortedTree.Node: Equatable where Value: Equatable {}

extension SortedTree where Value: Equatable {
    /// Whether both have the same entries in the same nodes. It skips the nodes that they share.
    public func hasSameNodes(as other: Self) -> Bool { root == other.root }
}
