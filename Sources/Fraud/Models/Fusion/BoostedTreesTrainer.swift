import Basics
import Events

/// Trains boosted trees: histograms, logistic loss, second-order gains, shrinkage, subsampling, early stopping. It uses
/// one thread, and equal rows, options and seeds give equal trees on every machine.
public struct BoostedTreesTrainer: Sendable {
    public struct Options: Sendable, Equatable {
        /// 1...2000. Early stopping may result in fewer.
        public var trees = 300
        /// Comparisons from a root to a leaf, 1...8.
        public var height = 4
        /// The factor for each tree's output, above 0, at most 1.
        public var learningRate: Float = 0.08
        /// The share of rows for each tree, above 0, at most 1.
        public var rowShare = 0.8
        /// The share of columns for each tree, above 0, at most 1.
        public var columnShare = 0.6
        /// The minimum of the sum of weight * p * (1 - p) on each side of a split.
        public var minimumChildWeight = 3.0
        /// Regularisation of the leaves.
        public var l2 = 3.0
        /// Training stops after this many trees without a better validation loss.
        public var patience = 40
        /// The columns that trees may compare; nil: all.
        public var columns: Set<Int>?
        /// By column: 1 if the margin must not fall where it rises, -1 if the margin must not rise.
        public var directions: [Int: Double] = [:]
        public var seed: UInt64 = 1

        public init() {}
    }

    /// Rows, their labels (0 or 1), and their weights (nil: all equal).
    public struct Examples: Sendable {
        public var table: FeatureTable
        public var labels: [UInt8]
        public var weights: [Float]?
        /// The margins of another model, to which the trees are to be added.
        public var offsets: [Float]?

        public func rows(at positions: [Int]) -> Examples {
            var part = Examples(
                table: table.rows(at: positions), labels: positions.map { labels[$0] },
                weights: weights.map { weights in positions.map { weights[$0] } })
            part.offsets = offsets.map { offsets in positions.map { offsets[$0] } }
            return part
        }

        public init(table: FeatureTable, labels: [UInt8], weights: [Float]? = nil) {
            precondition(labels.count == table.rows && labels.allSatisfy { $0 <= 1 }, "a row has a label, 0 or 1")
            precondition(weights.map { $0.count == table.rows } ?? true, "a row has a weight")
            self.table = table
            self.labels = labels
            self.weights = weights
        }
    }

    /// After each tree: how many there are, and the validation loss (nil without a validation part).
    public typealias Progress = (_ trees: Int, _ loss: Double?) -> Void

    public let options: Options

    public init(_ options: Options = Options()) {
        precondition(1...2000 ~= options.trees && 1...8 ~= options.height, "trees of a size out of bounds")
        precondition(0 < options.learningRate && options.learningRate <= 1, "a learning rate out of bounds")
        precondition(0 < options.rowShare && options.rowShare <= 1, "a share of rows out of bounds")
        precondition(0 < options.columnShare && options.columnShare <= 1, "a share of columns out of bounds")
        self.options = options
    }

    /// With `validation` examples the result has the number of trees with their lowest log loss.
    ///
    /// - Complexity: O(trees * height * rows * columns). 100 trees of height 4 take about 1 s for a million rows and
    ///   ten
    ///   columns.
    public func train(_ examples: Examples, validation: Examples? = nil, progress: Progress? = nil) -> BoostedTrees {
        var random = SeededRandom(seed: options.seed)
        let base = examples.offsets == nil ? Self.logOdds(examples) : Self.shift(examples)
        var grower = BoostedTreeGrower(
            binned: BinnedTable(examples.table, labels: examples.labels, random: &random), options: options)
        var all = FlatTrees(height: options.height, columnCount: examples.table.columns.count)
        var fitted = Boosting(examples, base: base)
        var checked = validation.map { Boosting($0, base: base) }
        var best = (loss: checked?.loss ?? .infinity, trees: 0)
        while all.count < options.trees {
            let tree = grower.grow(fitted.gradients, &random)
            all.append(tree)
            fitted.add(tree)
            checked?.add(tree)
            let loss = checked?.loss
            progress?(all.count, loss)
            guard let loss else { continue }
            if loss < best.loss { best = (loss, all.count) }
            if all.count - best.trees >= options.patience { break }
        }
        if validation != nil { all.truncate(to: best.trees) }
        return BoostedTrees(trees: all, base: base)
    }

    /// What makes the offsets right on average.
    private static func shift(_ examples: Examples) -> Float {
        (0..<12).reduce(0) { shift, _ in
            let total = Boosting(examples, base: shift).gradients.reduce(Gradient(0, 1), +)
            return shift - Float(min(max(total.x / total.y, -1), 1))
        }
    }

    /// The log odds of label 1. Half a row is added to each side.
    private static func logOdds(_ examples: Examples) -> Float {
        var sums = (yes: 0.5, no: 0.5)
        for row in examples.labels.indices {
            let weight = Double(examples.weights?[row] ?? 1)
            if examples.labels[row] == 1 { sums.yes += weight } else { sums.no += weight }
        }
        return Float(Mathematics.log2(sums.yes / sums.no) * Boosting.ln2)
    }
}

/// The margins of a set of examples while trees are added.
private struct Boosting {
    static let ln2 = 0.693_147_180_559_945_3

    let examples: BoostedTreesTrainer.Examples
    private var margins: [Float]

    init(_ examples: BoostedTreesTrainer.Examples, base: Float) {
        self.examples = examples
        margins = examples.offsets?.map { $0 + base } ?? Array(repeating: base, count: examples.labels.count)
    }

    mutating func add(_ tree: FlatTrees) {
        for (row, output) in tree.sums(examples.table).enumerated() { margins[row] += output }
    }

    /// The weighted derivatives of each row's loss.
    var gradients: [Gradient] {
        margins.indices.map { row in
            let probability = Double(Mathematics.sigmoid(margins[row]))
            let weight = Double(examples.weights?[row] ?? 1)
            return Gradient(
                weight * (probability - Double(examples.labels[row])),
                weight * max(probability * (1 - probability), 1e-12))
        }
    }

    /// The mean log loss, in bits.
    var loss: Double {
        var sums = (loss: 0.0, weight: 0.0)
        for row in margins.indices {
            let weight = Double(examples.weights?[row] ?? 1)
            let right = examples.labels[row] == 1 ? margins[row] : -margins[row]
            sums.loss -= weight * Mathematics.log2(max(Double(Mathematics.sigmoid(right)), 1e-12))
            sums.weight += weight
        }
        return sums.loss / max(sums.weight, .leastNormalMagnitude)
    }
}

/// First and second derivative of the loss.
typealias Gradient = SIMD2<Double>

/// Grows one tree at a time on a binned table. Of two siblings only the smaller one needs a new histogram. The other's
/// is the difference to the parent's.
struct BoostedTreeGrower {
    private let binned: BinnedTable
    private let options: BoostedTreesTrainer.Options
    private var tree: FlatTrees
    private var columns: [Int] = []
    /// The rows in the tree. Each node has a range of them, in ascending order.
    private var members: [Int32] = []
    private var moved: [Int32] = []
    private var gathered: [Gradient] = []
    /// Unused histograms.
    private var spare: [[Gradient]] = []

    init(binned: BinnedTable, options: BoostedTreesTrainer.Options) {
        self.binned = binned
        self.options = options
        tree = FlatTrees(height: options.height, columnCount: binned.cuts.count)
    }

    /// A tree that reduces the loss, scaled by the learning rate.
    mutating func grow(_ gradients: [Gradient], _ random: inout SeededRandom) -> FlatTrees {
        draw(&random)
        tree = FlatTrees(height: options.height, columnCount: binned.cuts.count)
        tree.beginTree()
        let (all, limit) = (0..<members.count, Double(BoostedTrees.maximumOutput))
        _ = grow(node: 1, depth: 0, all, histogram(all, gradients), gradients, within: -limit...limit)
        return tree
    }

    private mutating func draw(_ random: inout SeededRandom) {
        let usable = binned.cuts.indices.filter { !binned.cuts[$0].isEmpty && options.columns?.contains($0) != false }
        let count = min(usable.count, max(1, Int((Double(usable.count) * options.columnShare).rounded())))
        columns = random.sample(count, below: usable.count).map { usable[$0] }.sorted()
        members.removeAll(keepingCapacity: true)
        for row in 0..<binned.rows where options.rowShare >= 1 || random.nextUnit() < options.rowShare {
            members.append(Int32(row))
        }
    }

    /// Returns the node's expected output. Reuses the memory of `histogram`.
    private mutating func grow(
        node: Int, depth: Int, _ range: Range<Int>, _ histogram: consuming [Gradient], _ gradients: [Gradient],
        within bounds: ClosedRange<Double>
    ) -> Float {
        let total = columns.isEmpty ? Gradient() : histogram[..<BinnedTable.maximumBins].reduce(Gradient(), +)
        guard depth < options.height, let split = bestSplit(histogram, total, bounds) else {
            spare.append(histogram)
            let value = Float(output(total, bounds) * Double(options.learningRate))
            tree.setLeaf(node, value: value)
            return value
        }
        let middle = partition(range, split)
        let (left, right) = (range.lowerBound..<middle, middle..<range.upperBound)
        let leftIsSmaller = left.count <= right.count
        let smaller = self.histogram(leftIsSmaller ? left : right, gradients)
        for position in smaller.indices { histogram[position] -= smaller[position] }
        let (lower, upper) = (bounds.lowerBound...split.middle, split.middle...bounds.upperBound)
        let sides =
            options.directions[split.column].map { $0 > 0 ? (lower, upper) : (upper, lower) } ?? (bounds, bounds)
        var first = consume smaller
        if !leftIsSmaller { swap(&first, &histogram) }
        let leftValue = grow(node: 2 * node, depth: depth + 1, left, first, gradients, within: sides.0)
        let rightValue = grow(node: 2 * node + 1, depth: depth + 1, right, histogram, gradients, within: sides.1)
        let expected = (leftValue * Float(left.count) + rightValue * Float(right.count)) / Float(range.count)
        tree.setSplit(node, column: split.column, threshold: binned.cuts[split.column][split.bin], value: expected)
        return expected
    }

    private struct Split {
        var column: Int
        /// The last bin on the left.
        var bin: Int
        /// Between the outputs of the two sides.
        var middle: Double
    }

    private func output(_ sum: Gradient, _ bounds: ClosedRange<Double>) -> Double {
        min(max(-sum.x / (sum.y + options.l2), bounds.lowerBound), bounds.upperBound)
    }

    private func bestSplit(_ histogram: [Gradient], _ total: Gradient, _ bounds: ClosedRange<Double>) -> Split? {
        let l2 = options.l2
        func gain(_ sum: Gradient, _ output: Double) -> Double { -output * (2 * sum.x + (sum.y + l2) * output) }
        var best: Split?
        var bestGain = gain(total, output(total, bounds)) + 1e-9
        for (place, column) in columns.enumerated() {
            let (start, direction) = (place * BinnedTable.maximumBins, options.directions[column] ?? 0)
            var left = Gradient()
            for bin in binned.cuts[column].indices {
                left += histogram[start + bin]
                let right = total - left
                guard left.y >= options.minimumChildWeight, right.y >= options.minimumChildWeight else { continue }
                let (low, high) = (output(left, bounds), output(right, bounds))
                let sum = gain(left, low) + gain(right, high)
                guard sum > bestGain, direction * (high - low) >= 0 else { continue }
                (best, bestGain) = (Split(column: column, bin: bin, middle: (low + high) / 2), sum)
            }
        }
        return best
    }

    /// The sums of the gradients by column and bin.
    private mutating func histogram(_ range: Range<Int>, _ gradients: [Gradient]) -> [Gradient] {
        var histogram = spare.popLast() ?? []
        histogram.removeAll(keepingCapacity: true)
        histogram.append(contentsOf: repeatElement(Gradient(), count: columns.count * BinnedTable.maximumBins))
        gathered.removeAll(keepingCapacity: true)
        for position in range { gathered.append(gradients[Int(members[position])]) }
        histogram.withUnsafeMutableBufferPointer { histogram in
            binned.bins.withUnsafeBufferPointer { bins in
                members.withUnsafeBufferPointer { members in
                    gathered.withUnsafeBufferPointer { gathered in
                        for (place, column) in columns.enumerated() {
                            let sums = histogram.baseAddress! + place * BinnedTable.maximumBins
                            let column = bins.baseAddress! + column * binned.rows
                            for (offset, position) in range.enumerated() {
                                sums[Int(column[Int(members[position])])] += gathered[offset]
                            }
                        }
                    }
                }
            }
        }
        return histogram
    }

    /// Moves the rows of the left side before those of the right side, and keeps their order. Returns where the right
    /// side starts.
    private mutating func partition(_ range: Range<Int>, _ split: Split) -> Int {
        let start = split.column * binned.rows
        var middle = range.lowerBound
        moved.removeAll(keepingCapacity: true)
        for position in range {
            let row = members[position]
            if binned.bins[start + Int(row)] <= split.bin {
                members[middle] = row
                middle += 1
            } else {
                moved.append(row)
            }
        }
        for (offset, row) in moved.enumerated() { members[middle + offset] = row }
        return middle
    }
}
