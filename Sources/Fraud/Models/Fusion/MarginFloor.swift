import Basics

/// A least margin for boosted trees, which follows from their first trees alone.
///
/// A cluster's own model begins with the trees that ship. The trees that it adds lower the margin of everything that is
/// unlike the cluster's usual frauds, also of a plain takeover. But a payment is suspicious if either part finds it so.
/// The margin is therefore the larger of two: that of all trees, and a linear function of the first ones. Each tree is
/// still walked once.
struct MarginFloor: Sendable, Equatable {
    /// So many sums fit on the stack.
    private static let rowsAtOnce = 256
    /// For slope and offset. It keeps margins finite.
    private static let limit: Float = 1e9

    private let first: FlatTrees
    private let rest: FlatTrees
    private let slope: Float
    private let offset: Float

    init(first count: Int, of trees: FlatTrees, slope: Float, offset: Float) {
        first = trees[0..<count]
        rest = trees[count..<trees.count]
        self.slope = slope
        self.offset = offset
    }

    private func margin(first: Float, rest: Float, base: Float) -> Float {
        max(base + first + rest, slope * first + offset)
    }

    func margin(_ row: UnsafeBufferPointer<Float>, base: Float) -> Float {
        margin(first: first.sum(row), rest: rest.sum(row), base: base)
    }

    func margins(_ table: FeatureTable, base: Float) -> [Float] {
        zip(first.sums(table), rest.sums(table)).map { margin(first: $0, rest: $1, base: base) }
    }

    func margins(
        _ rows: UnsafeBufferPointer<Float>, stride width: Int, base: Float,
        into margins: UnsafeMutableBufferPointer<Float>
    ) {
        rest.sums(rows, stride: width, into: margins)
        withUnsafeTemporaryAllocation(of: Float.self, capacity: Self.rowsAtOnce) { space in
            for start in stride(from: 0, to: margins.count, by: Self.rowsAtOnce) {
                let sums = UnsafeMutableBufferPointer(rebasing: space[..<min(Self.rowsAtOnce, margins.count - start)])
                let part = UnsafeBufferPointer(rebasing: rows[(start * width)..<(start + sums.count) * width])
                first.sums(part, stride: width, into: sums)
                for row in sums.indices {
                    margins[start + row] = margin(first: sums[row], rest: margins[start + row], base: base)
                }
            }
        }
    }

    /// The first trees if the row's margin is the floor, or else nil.
    func trees(raising row: UnsafeBufferPointer<Float>, base: Float) -> FlatTrees? {
        let sum = first.sum(row)
        return slope * sum + offset > base + sum + rest.sum(row) ? first : nil
    }

    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(first.count))
        writer.write(slope)
        writer.write(offset)
    }

    init(from reader: inout ByteReader, of trees: FlatTrees) throws(MalformedBytes) {
        let count = Int(try reader.read(UInt32.self))
        let slope = try reader.readFloat()
        let offset = try reader.readFloat()
        guard count > 0, count <= trees.count, 0...Self.limit ~= slope, abs(offset) <= Self.limit else {
            throw MalformedBytes(offset: reader.offset, reason: "the model's floor does not fit its trees")
        }
        self.init(first: count, of: trees, slope: slope, offset: offset)
    }
}
