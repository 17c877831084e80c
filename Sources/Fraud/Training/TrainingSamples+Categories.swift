import Detection

extension TrainingSamples {
    /// A rarer value says little, and might point to a person.
    private static let leastUsers = 10

    /// The own fields and counters, with what these rows say of the common values of texts.
    func ownInputs(learntFrom rows: [Int]) -> [OwnInput] {
        let usual = (Float(rows.count { labels[$0] == .fraud }) + 1) / Float(rows.count + 2)
        return own.map { source, values in
            var input = source.input
            guard input.isText else { return input }
            let common = Dictionary(grouping: rows) { values[$0].x }
                .filter { $0.key != OwnInput.unknown && Set($0.value.map { users[$0] }).count >= Self.leastUsers }
                .sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }.prefix(OwnInput.maximumCategories)
            input.categories = common.map { mark, rows in
                // As if each value had payments with five more frauds at the usual rate.
                OwnInput.Category(
                    mark: mark,
                    fraudShare: (Float(rows.count { labels[$0] == .fraud }) + 5) / (Float(rows.count) + 5 / usual),
                    logEuros: max(rows.reduce(0) { $0 + values[$1].y } / Float(rows.count), 0))
            }
            return input
        }
    }
}
