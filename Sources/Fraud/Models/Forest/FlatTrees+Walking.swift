import CScoring

/// Walks eight trees or rows at a time, because each step of a walk waits for the previous one.
///
/// For this eight rows are interleaved: a row's columns are `lanes` places apart.
extension FlatTrees {
    /// The sum of the trees' outputs, added in order; `row` has `columnCount` values.
    package func sum(_ row: UnsafeBufferPointer<Float>) -> Float {
        precondition(row.count == columnCount, "a row has a value for each column")
        if height == REDOUBT_LOW_TREE_HEIGHT { return redoubt_walk_low_trees(nodes, values, count, row.baseAddress) }
        var sum: Float = 0
        walk(row) { leaf, _, values in sum += values[leaf] }
        return sum
    }

    /// Calls `body` for each tree, in order, with the row's leaf and the tree's nodes and values.
    @inline(__always)
    private func walk(
        _ row: UnsafeBufferPointer<Float>, _ body: (Int, UnsafePointer<Node>, UnsafePointer<Float>) -> Void
    ) {
        precondition(row.count == columnCount, "a row has a value for each column")
        let size = 1 << height
        withUnsafeTemporaryAllocation(of: Float.self, capacity: Self.lanes * columnCount) { room in
            let x = room.baseAddress!
            for column in 0..<columnCount { x[column * Self.lanes] = row[column] }
            withPointers { nodes, values in
                var (nodes, values) = (nodes, values)
                var left = count
                while left >= Self.lanes {
                    let leaves = walkEightTrees(nodes, size, x)
                    body(leaves.0, nodes, values)
                    body(leaves.1 - size, nodes + size, values + 2 * size)
                    body(leaves.2 - 2 * size, nodes + 2 * size, values + 4 * size)
                    body(leaves.3 - 3 * size, nodes + 3 * size, values + 6 * size)
                    body(leaves.4 - 4 * size, nodes + 4 * size, values + 8 * size)
                    body(leaves.5 - 5 * size, nodes + 5 * size, values + 10 * size)
                    body(leaves.6 - 6 * size, nodes + 6 * size, values + 12 * size)
                    body(leaves.7 - 7 * size, nodes + 7 * size, values + 14 * size)
                    nodes += Self.lanes * size
                    values += 2 * Self.lanes * size
                    left -= Self.lanes
                }
                while left > 0 {
                    var i = 1
                    for _ in 0..<height { i = Self.step(nodes, i, x, 0) }
                    body(i, nodes, values)
                    nodes += size
                    values += 2 * size
                    left -= 1
                }
            }
        }
    }

    typealias EightPlaces = (Int, Int, Int, Int, Int, Int, Int, Int)

    /// The leaves in eight trees, as places counted from the first tree's start; `size` is the distance between two
    /// roots.
    @inline(__always)
    private func walkEightTrees(_ nodes: UnsafePointer<Node>, _ size: Int, _ x: UnsafePointer<Float>) -> EightPlaces {
        let (s2, s3, s4) = (2 &* size, 3 &* size, 4 &* size)
        let (s5, s6, s7) = (5 &* size, 6 &* size, 7 &* size)
        var (i0, i1, i2, i3) = (1, size &+ 1, s2 &+ 1, s3 &+ 1)
        var (i4, i5, i6, i7) = (s4 &+ 1, s5 &+ 1, s6 &+ 1, s7 &+ 1)
        var steps = height
        while steps > 0 {
            i0 = Self.step(nodes, i0, x, 0)
            i1 = Self.step(nodes, i1, x, size)
            i2 = Self.step(nodes, i2, x, s2)
            i3 = Self.step(nodes, i3, x, s3)
            i4 = Self.step(nodes, i4, x, s4)
            i5 = Self.step(nodes, i5, x, s5)
            i6 = Self.step(nodes, i6, x, s6)
            i7 = Self.step(nodes, i7, x, s7)
            steps &-= 1
        }
        return (i0, i1, i2, i3, i4, i5, i6, i7)
    }

    /// From a node to its child; `root` is where the tree's nodes start.
    @inline(__always)
    private static func step(_ nodes: UnsafePointer<Node>, _ i: Int, _ x: UnsafePointer<Float>, _ root: Int) -> Int {
        let node = nodes[i]
        // Without a branch, because the result is unpredictable.
        let isAbove = unsafeBitCast(x[Int(node.offset)] > node.threshold, to: UInt8.self)
        return 2 &* i &- root &+ Int(isAbove)
    }

    /// Identical to `sum` for each row, but faster, because a tree stays in the cache for all rows of a block. The rows
    /// start `stride` values apart.
    package func sums(
        _ rows: UnsafeBufferPointer<Float>, stride: Int, into sums: UnsafeMutableBufferPointer<Float>
    ) {
        precondition(stride >= columnCount, "a row has a value for each column")
        precondition(rows.count == sums.count * stride, "each row has a place for its sum")
        guard let x = rows.baseAddress, let out = sums.baseAddress else { return }
        // From four rows on, 16 at once take less time than one after the other.
        if height == REDOUBT_LOW_TREE_HEIGHT, sums.count >= 4 { return sumLowTrees(x, stride, sums.count, out) }
        let whole = sums.count - sums.count % Self.lanes
        if whole > 0 { sumEights(x, stride, whole, out) }
        for row in whole..<sums.count {
            sums[row] = sum(UnsafeBufferPointer(start: x + row * stride, count: columnCount))
        }
    }

    private func sumLowTrees(
        _ x: UnsafePointer<Float>, _ stride: Int, _ rows: Int, _ sums: UnsafeMutablePointer<Float>
    ) {
        let block = Int(REDOUBT_LOW_TREE_ROWS)
        withUnsafeTemporaryAllocation(of: Float.self, capacity: block * (columnCount + 1)) { room in
            let (found, columns) = (room.baseAddress!, room.baseAddress! + block)
            for start in Swift.stride(from: 0, to: rows, by: block) {
                for row in 0..<block {
                    let source = x + min(start + row, rows - 1) * stride
                    for column in 0..<columnCount { columns[column &* block &+ row] = source[column] }
                }
                redoubt_sum_low_trees(nodes, values, count, columns, found, redoubt_has_wide_vectors())
                (sums + start).update(from: found, count: min(block, rows - start))
            }
        }
    }

    /// `count` is a multiple of eight.
    private func sumEights(
        _ x: UnsafePointer<Float>, _ stride: Int, _ count: Int, _ sums: UnsafeMutablePointer<Float>
    ) {
        let block = min(count, 64)
        withUnsafeTemporaryAllocation(of: Float.self, capacity: block * columnCount) { room in
            let turned = room.baseAddress!
            var start = 0
            while start < count {
                let rows = min(block, count - start)
                for row in 0..<rows {
                    let source = x + (start + row) * stride
                    let target = turned + (row - row % Self.lanes) * columnCount + row % Self.lanes
                    for column in 0..<columnCount { target[column &* Self.lanes] = source[column] }
                }
                (sums + start).update(repeating: 0, count: rows)
                addTurned(turned, eights: rows / Self.lanes, sums + start)
                start += rows
            }
        }
    }

    /// Adds each tree's output to the sums of the interleaved rows.
    private func addTurned(_ turned: UnsafePointer<Float>, eights: Int, _ sums: UnsafeMutablePointer<Float>) {
        let size = 1 << height
        let width = Self.lanes * columnCount
        withPointers { nodes, values in
            var (nodes, values) = (nodes, values)
            for _ in 0..<count {
                var (x, sum) = (turned, sums)
                var left = eights
                while left > 0 {
                    addEightRows(nodes, values, x, sum)
                    x += width
                    sum += Self.lanes
                    left &-= 1
                }
                nodes += size
                values += 2 &* size
            }
        }
    }

    @inline(__always)
    private func addEightRows(
        _ nodes: UnsafePointer<Node>, _ values: UnsafePointer<Float>, _ x: UnsafePointer<Float>,
        _ sums: UnsafeMutablePointer<Float>
    ) {
        var (i0, i1, i2, i3, i4, i5, i6, i7) = (1, 1, 1, 1, 1, 1, 1, 1)
        var steps = height
        while steps > 0 {
            i0 = Self.step(nodes, i0, x, 0)
            i1 = Self.step(nodes, i1, x + 1, 0)
            i2 = Self.step(nodes, i2, x + 2, 0)
            i3 = Self.step(nodes, i3, x + 3, 0)
            i4 = Self.step(nodes, i4, x + 4, 0)
            i5 = Self.step(nodes, i5, x + 5, 0)
            i6 = Self.step(nodes, i6, x + 6, 0)
            i7 = Self.step(nodes, i7, x + 7, 0)
            steps &-= 1
        }
        sums[0] += values[i0]
        sums[1] += values[i1]
        sums[2] += values[i2]
        sums[3] += values[i3]
        sums[4] += values[i4]
        sums[5] += values[i5]
        sums[6] += values[i6]
        sums[7] += values[i7]
    }

    /// Adds to each column how much its comparisons changed the expected output for `row`. The sum over all columns is
    /// `sum(row) - expectation`, except for rounding.
    package func addContributions(
        _ row: UnsafeBufferPointer<Float>, into contributions: UnsafeMutableBufferPointer<Float>
    ) {
        precondition(contributions.count == columnCount, "one value for each column")
        let out = contributions.baseAddress!
        walk(row) { leaf, nodes, values in credit(leaf, nodes, values, out) }
    }

    /// Credits the comparisons on the path to `leaf`, from the root down. A node's parent has half its place. Below a
    /// leaf that is not at the bottom the expected output does not change.
    @inline(__always)
    private func credit(
        _ leaf: Int, _ nodes: UnsafePointer<Node>, _ values: UnsafePointer<Float>,
        _ contributions: UnsafeMutablePointer<Float>
    ) {
        var above = height
        while above > 0 {
            let i = leaf &>> above
            above &-= 1
            contributions[nodes[i].column] += values[leaf &>> above] - values[i]
        }
    }
}
