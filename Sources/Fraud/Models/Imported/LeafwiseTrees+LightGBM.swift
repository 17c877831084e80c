/// Converts LightGBM's trees. `NumericalDecision` and `CategoricalDecision` in its include/LightGBM/tree.h define how they
/// decide.
extension LeafwiseTrees {
    /// The bits of `decision_type`.
    private struct DecisionType: OptionSet {
        let rawValue: UInt8

        static let categorical = Self(rawValue: 1)
        static let defaultLeft = Self(rawValue: 2)
        static let zeroIsMissing = Self(rawValue: 4)
        static let nanIsMissing = Self(rawValue: 8)
        /// The last two exclude each other.
        static let valid: Range<UInt8> = 0..<12
    }

    /// - Parameter scale: multiplies every output.
    init(_ trees: [LightGBMText.Section], columnCount: Int, scale: Double) throws(LightGBMRefusal) {
        self.init()
        var total = 0
        for tree in trees { total += try tree.size("num_leaves") }
        guard trees.count <= Self.maximumTrees, total <= Self.maximumLeaves else {
            throw LightGBMRefusal(
                "the model is too large: it has \(trees.count) trees with \(total) leaves, and a node runs at most "
                    + "\(Self.maximumTrees) trees with \(Self.maximumLeaves) leaves in all")
        }
        var rows: [UInt32] = []
        for tree in trees { rows += try append(tree, scale: scale) }
        guard isSound(columnCount: columnCount) else {
            throw .damage("a tree has an invalid child, column or leaf value")
        }
        setExpectations(rowsOfLeaves: rows)
    }

    /// Returns the number of training rows in each leaf.
    private mutating func append(_ tree: LightGBMText.Section, scale: Double) throws(LightGBMRefusal) -> [UInt32] {
        guard tree["is_linear"] ?? "0" == "0" else {
            throw LightGBMRefusal("the model has linear trees, which Redoubt can't run. Train it without linear_tree")
        }
        let count = try tree.size("num_leaves") - 1
        guard count >= 0 else { throw .damage("\(tree.title) has no leaf") }
        let columns: [UInt16] = try tree.numbers("split_feature", count: count)
        let thresholds: [Double] = try tree.numbers("threshold", count: count)
        let types: [UInt8] = try tree.numbers("decision_type", count: count)
        let lefts = try children("left_child", of: tree, count: count)
        let rights = try children("right_child", of: tree, count: count)
        let outputs: [Double] = try tree.numbers("leaf_value", count: count + 1)
        let setStarts = try appendSets(of: tree)
        roots.append(count == 0 ? ~Child(leaves.count) : Child(splits.count))
        leaves += outputs.map { $0 * scale }
        for (index, threshold) in thresholds.enumerated() {
            let type = DecisionType(rawValue: types[index])
            guard DecisionType.valid ~= type.rawValue, !threshold.isNaN else {
                throw .damage("\(tree.title) has an invalid decision_type or threshold")
            }
            var split = Split(
                operand: Self.float(atMost: threshold).bitPattern, left: lefts[index], right: rights[index],
                expectation: 0, column: columns[index], test: .atMost, missingGoesLeft: type.contains(.defaultLeft))
            if type.contains(.categorical) {
                guard let set = Int(exactly: threshold), setStarts.indices ~= set else {
                    throw .damage("\(tree.title) lacks a set of categories")
                }
                split.test = .member
                split.operand = setStarts[set]
                split.missingGoesLeft = false
            } else if type.contains(.zeroIsMissing) {
                split.test = .atMostUnlessZero
            } else if !type.contains(.nanIsMissing) {
                // The training saw no missing value in this column. LightGBM then takes one for zero.
                split.missingGoesLeft = 0 <= threshold
            }
            splits.append(split)
        }
        return count == 0 ? [1] : try tree.numbers("leaf_count", count: count + 1)
    }

    /// A Float is at most the threshold exactly if it is at most this. The nearest Float may be above the threshold.
    private static func float(atMost threshold: Double) -> Float {
        let nearest = Float(threshold)
        return Double(nearest) > threshold ? nearest.nextDown : nearest
    }

    /// LightGBM counts splits and leaves within each tree.
    private func children(_ key: String, of tree: LightGBMText.Section, count: Int) throws(LightGBMRefusal) -> [Child] {
        let children: [Int] = try tree.numbers(key, count: count)
        guard children.allSatisfy((~count..<count).contains) else {
            throw .damage("\(key) of \(tree.title) points outside the tree")
        }
        return children.map { Child($0 < 0 ? $0 - leaves.count : $0 + splits.count) }
    }

    /// Returns where each begins.
    private mutating func appendSets(of tree: LightGBMText.Section) throws(LightGBMRefusal) -> [UInt32] {
        let count = try tree.size("num_cat")
        guard count > 0 else { return [] }
        let bounds: [UInt32] = try tree.numbers("cat_boundaries", count: count + 1)
        guard bounds == bounds.sorted() else { throw .damage("cat_boundaries of \(tree.title) are out of order") }
        let words: [UInt32] = try tree.numbers("cat_threshold", count: Int(bounds[count]))
        var starts: [UInt32] = []
        for (first, end) in zip(bounds, bounds.dropFirst()) {
            starts.append(UInt32(sets.count))
            sets.append(end - first)
            sets += words[Int(first)..<Int(end)]
        }
        return starts
    }

    private mutating func setExpectations(rowsOfLeaves: [UInt32]) {
        var rowsOfSplits = [Float](repeating: 0, count: splits.count)
        func rows(_ node: Child) -> Float {
            node < 0 ? Float(max(rowsOfLeaves[Int(~node)], 1)) : rowsOfSplits[Int(node)]
        }
        for index in splits.indices.reversed() {
            let split = splits[index]
            rowsOfSplits[index] = rows(split.left) + rows(split.right)
            let share = rows(split.left) / rowsOfSplits[index]
            splits[index].expectation = share * expectation(at: split.left) + (1 - share) * expectation(at: split.right)
        }
    }
}
