import Tables

/// The first different values of each column that has no certain role. They show whether it says something about payments.
struct UnreadValues {
    struct Column {
        let place: Int
        fileprivate var values: [[UInt8]] = []
        fileprivate(set) var hasGaps = false

        /// In small letters.
        var words: Set<String> { Set(values.map { String(decoding: $0, as: UTF8.self).lowercased() }) }
    }

    private static let mostValues = 24
    /// A longer text is no status.
    private static let mostBytes = 40

    private var open: [Column] = []
    private var full: [Column] = []

    var columns: [Column] { (open + full).sorted { $0.place < $1.place } }

    /// Keeps the values of the places that stay.
    mutating func watch(_ places: [Int]) {
        let wanted = Set(places)
        open.removeAll { !wanted.contains($0.place) }
        full.removeAll { !wanted.contains($0.place) }
        open += wanted.subtracting((open + full).map(\.place)).map { Column(place: $0) }
    }

    mutating func add(_ row: TableRow) {
        for index in open.indices.reversed() {
            let place = open[index].place
            guard !row.isMissing(place) else {
                open[index].hasGaps = true
                continue
            }
            let cell = row.trimmed(place).prefix(Self.mostBytes)
            guard !open[index].values.contains(where: { $0.elementsEqual(cell) }) else { continue }
            open[index].values.append(Array(cell))
            if open[index].values.count == Self.mostValues { full.append(open.remove(at: index)) }
        }
    }
}
