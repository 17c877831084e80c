extension Array {
    /// A binary search. The elements that pass the test must come first.
    @inlinable @inline(__always)
    package func countOfFirst(where passes: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if passes(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
