package import Basics
import Events

/// Gradient-boosted trees for binary classification: the sum of many small trees is the margin, the log odds of label
/// 1.
///
/// Source: J. Friedman, "Greedy function approximation", 2001; second-order leaves and gains as in T. Chen, C.
/// Guestrin, "XGBoost", KDD 2016.
public struct BoostedTrees: Sendable, Equatable {
    /// Values per row.
    public var columnCount: Int { trees.columnCount }
    public var treeCount: Int { trees.count }

    private let trees: FlatTrees
    /// The margin before any tree.
    private let base: Float
    /// The expected margin for an unknown row.
    public let bias: Float
    /// Trees that are made from these have none.
    private(set) var floor: MarginFloor?

    package init(trees: FlatTrees, base: Float) {
        self.trees = trees
        self.base = base
        bias = base + trees.expectation
    }

    /// A model whose margin is the mean of the models' margins, which is more stable. All must have the same shape.
    public init(averaging models: [BoostedTrees]) {
        precondition(!models.isEmpty, "there is at least one model")
        var trees = FlatTrees(height: models[0].trees.height, columnCount: models[0].columnCount)
        for model in models { trees.append(model.trees) }
        trees.scale(by: 1 / Float(models.count))
        self.init(trees: trees, base: models.reduce(0) { $0 + $1.base } / Float(models.count))
    }

    /// With all margins multiplied by `factor`.
    package func scaled(by factor: Float) -> BoostedTrees {
        var trees = trees
        trees.scale(by: factor)
        return BoostedTrees(trees: trees, base: base * factor)
    }

    /// The margin of both together. Their trees must have the same height.
    package func adding(_ other: BoostedTrees) -> BoostedTrees {
        var trees = trees
        trees.append(other.trees)
        return BoostedTrees(trees: trees, base: base + other.base)
    }

    /// The same trees with a least margin.
    ///
    /// - Parameters:
    ///   - prior: the trees with which these begin.
    ///   - slope: with `offset`, turns the margin of `prior` into the least one.
    package func withFloor(by prior: BoostedTrees, slope: Float, offset: Float) -> BoostedTrees {
        var floored = self
        floored.floor = MarginFloor(
            first: prior.treeCount, of: trees, slope: slope, offset: offset + slope * prior.base)
        return floored
    }

    /// The log odds of label 1; `row` has `columnCount` values.
    public func margin(_ row: UnsafeBufferPointer<Float>) -> Float {
        floor?.margin(row, base: base) ?? base + trees.sum(row)
    }

    /// Identical to `margin` for each row. The rows start `stride` values apart (nil: the number of columns).
    public func margins(
        _ rows: UnsafeBufferPointer<Float>, stride: Int? = nil, into margins: UnsafeMutableBufferPointer<Float>
    ) {
        if let floor { return floor.margins(rows, stride: stride ?? columnCount, base: base, into: margins) }
        trees.sums(rows, stride: stride ?? columnCount, into: margins)
        for row in margins.indices { margins[row] = base + margins[row] }
    }

    /// The margin of each row.
    public func margins(_ table: FeatureTable) -> [Float] {
        floor?.margins(table, base: base) ?? trees.sums(table).map { base + $0 }
    }

    /// How much each column contributes to the margin of `row`: the changes of the expected output by its comparisons
    /// (A. Saabas, "Interpreting random forests", 2014). The sum of all contributions and `bias` is the margin, except
    /// for rounding. Where a floor gives the margin, only its trees contribute.
    public func contributions(_ row: UnsafeBufferPointer<Float>, into columns: UnsafeMutableBufferPointer<Float>) {
        columns.update(repeating: 0)
        (floor?.trees(raising: row, base: base) ?? trees).addContributions(row, into: columns)
    }

    /// Bytes in memory.
    package var byteCount: Int { trees.byteCount * (floor == nil ? 1 : 2) }

    /// For rows with more columns at their end.
    package func widened(to columnCount: Int) -> BoostedTrees {
        BoostedTrees(trees: trees.moved(columnCount: columnCount) { $0 }, base: base)
    }

    /// The columns that a tree compares.
    var readColumns: Set<Int> { Set(trees.nodes.filter { $0.threshold < .infinity }.map(\.column)) }

    /// For rows with only these columns, which must include `readColumns`.
    func narrowed(to columns: [Int]) -> BoostedTrees {
        BoostedTrees(trees: trees.moved(columnCount: columns.count) { columns.firstIndex(of: $0)! }, base: base)
    }

    /// For the columns of today, if it knows the first `features` features only.
    func widened(from features: Int) -> BoostedTrees {
        let trees = trees.moved(columnCount: columnCount - features + Feature.count) {
            $0 < features ? $0 : $0 - features + Feature.count
        }
        return BoostedTrees(trees: trees, base: base)
    }
}

extension BoostedTrees {
    /// The limit of a tree's absolute output. It keeps sums finite.
    static let maximumOutput: Float = 1000

    /// Without the floor, which comes last in a model.
    package func encode(into writer: inout ByteWriter) {
        writer.write(base)
        trees.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        let base = try reader.readFloat()
        let trees = try FlatTrees(from: &reader)
        let range = -Self.maximumOutput...Self.maximumOutput
        guard range ~= base, trees.gives(within: range) else {
            throw MalformedBytes(offset: reader.offset, reason: "a tree gives more than \(Self.maximumOutput)")
        }
        self.init(trees: trees, base: base)
    }

    mutating func decodeFloor(from reader: inout ByteReader) throws(MalformedBytes) {
        floor = try MarginFloor(from: &reader, of: trees)
    }
}

/// The fusion's input: all features in order, and the engines' scores.
public enum FusionColumns {
    public static let names = Feature.allCases.map(\.name) + ["rules_score", "forest_score", "transformer_logit"]
    public static let count = Feature.count + engines
    static let engines = 3

    /// The points of the rules that do not use the model, 0...1.
    public static let rulesScore = Feature.count
    /// 0...1.
    public static let forestScore = Feature.count + 1
    /// Log odds.
    public static let transformerLogit = Feature.count + 2

    /// A hash of the names, which a model holds.
    static let fingerprint = fingerprint(features: Feature.count)

    /// How many features a model with this fingerprint knows; nil: it is for unknown columns.
    static func features(of fingerprint: UInt64) -> Int? {
        Feature.countsOfModels.first { Self.fingerprint(features: $0) == fingerprint }
    }

    private static func fingerprint(features: Int) -> UInt64 {
        RuleNames.fingerprint((names[..<features] + names[Feature.count...]).joined(separator: ",").utf8)
    }
}
