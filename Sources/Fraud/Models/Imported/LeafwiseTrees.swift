import Basics

/// Trees of any shape, which decide as those of LightGBM do.
///
/// `FlatTrees` are complete and low, and know neither missing values nor sets of categories. LightGBM grows a tree leaf by
/// leaf, so one branch may be hundreds of splits deep. Here each split names its two children. A child always comes after
/// its parent, so every walk ends.
struct LeafwiseTrees: Sendable, Equatable {
    /// The index of a split, or the complement (`~`) of a leaf's index.
    typealias Child = Int32

    struct Split: Sendable, Equatable {
        enum Test: UInt8, Sendable, ByteCodable {
            /// Values up to the threshold go left.
            case atMost
            /// The same, but zero counts as missing.
            case atMostUnlessZero
            /// Members of a set go left.
            case member
        }

        /// The bits of the threshold, or where the set begins in `sets`.
        var operand: UInt32
        var left: Child
        var right: Child
        /// The mean output for the training rows that came here.
        var expectation: Float
        var column: UInt16
        var test: Test
        var missingGoesLeft: Bool
    }

    /// These bound the time that a payment takes.
    static let maximumTrees = 5_000
    static let maximumLeaves = 130_000
    /// Keeps sums finite.
    static let maximumOutput = 1e30

    var roots: [Child] = []
    var splits: [Split] = []
    var leaves: [Double] = []
    /// Each set is its number of words, and then the words with a bit for each category.
    var sets: [UInt32] = []

    /// Bytes in memory.
    var byteCount: Int { splits.count * MemoryLayout<Split>.stride + 8 * leaves.count + 4 * (roots.count + sets.count) }

    /// The log odds of fraud. NaN in `row` is a missing value.
    func margin(_ row: UnsafeBufferPointer<Float>) -> Double {
        var sum = 0.0
        for var node in roots {
            while node >= 0 { node = child(of: splits[Int(node)], row) }
            sum += leaves[Int(~node)]
        }
        return sum
    }

    /// What each column adds to the margin, as in `BoostedTrees.contributions`.
    func contributions(_ row: UnsafeBufferPointer<Float>) -> [Float] {
        var columns = [Float](repeating: 0, count: row.count)
        for var node in roots {
            while node >= 0 {
                let split = splits[Int(node)]
                node = child(of: split, row)
                columns[Int(split.column)] += expectation(at: node) - split.expectation
            }
        }
        return columns
    }

    /// The mean log odds of the training rows.
    var meanMargin: Float { roots.reduce(0) { $0 + expectation(at: $1) } }

    func expectation(at node: Child) -> Float { node < 0 ? Float(leaves[Int(~node)]) : splits[Int(node)].expectation }

    @inline(__always)
    private func child(of split: Split, _ row: UnsafeBufferPointer<Float>) -> Child {
        let value = row[Int(split.column)]
        if value.isNaN || split.test == .atMostUnlessZero && value == 0 {
            return split.missingGoesLeft ? split.left : split.right
        }
        guard split.test == .member else { return value <= Float(bitPattern: split.operand) ? split.left : split.right }
        // LightGBM cuts the fraction off, so -0.5 is category 0.
        let start = Int(split.operand)
        guard value > -1, Double(value) < 32 * Double(sets[start]) else { return split.right }
        let category = Int(value)
        return sets[start + 1 + category / 32] >> (category % 32) & 1 == 1 ? split.left : split.right
    }

    /// Whether every index is valid, and every node has exactly one parent, which comes before it.
    func isSound(columnCount: Int) -> Bool {
        guard roots.count <= Self.maximumTrees, leaves.count <= Self.maximumLeaves,
            leaves.allSatisfy({ abs($0) <= Self.maximumOutput }), leaves.count == splits.count + roots.count
        else { return false }
        var hasParent = [Bool](repeating: false, count: leaves.count + splits.count)
        func adopt(_ child: Child, by parent: Int) -> Bool {
            let index = leaves.count + Int(child)
            guard child < 0 || child > parent, hasParent.indices ~= index, !hasParent[index] else { return false }
            hasParent[index] = true
            return true
        }
        for (index, split) in splits.enumerated() {
            let start = Int(split.operand)
            guard adopt(split.left, by: index), adopt(split.right, by: index), split.column < columnCount,
                abs(Double(split.expectation)) <= 2 * Self.maximumOutput,
                split.test != .member || start < sets.count && sets[start] < sets.count - start
            else { return false }
        }
        return roots.allSatisfy { adopt($0, by: -1) }
    }
}

extension LeafwiseTrees {
    func encode(into writer: inout ByteWriter) {
        writer.put(roots.map(UInt32.init(bitPattern:)), splits, leaves.map(\.bitPattern), sets)
    }

    init(from reader: inout ByteReader, columnCount: Int) throws(MalformedBytes) {
        roots = try [UInt32](from: &reader).map(Child.init(bitPattern:))
        splits = try reader.next()
        leaves = try [UInt64](from: &reader).map(Double.init(bitPattern:))
        sets = try reader.next()
        guard isSound(columnCount: columnCount) else {
            throw MalformedBytes(offset: reader.offset, reason: "splits and leaves that form no trees")
        }
    }
}

extension LeafwiseTrees.Split: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.write(operand)
        writer.write(left)
        writer.write(right)
        writer.write(expectation)
        writer.write(column)
        test.encode(into: &writer)
        missingGoesLeft.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        operand = try reader.read()
        left = try reader.read()
        right = try reader.read()
        expectation = try reader.readFloat()
        column = try reader.read()
        test = try reader.next()
        missingGoesLeft = try reader.next()
    }
}
