package import Detection

extension TrainingSamples {
    /// A rarer value says little, and might point to a person.
    private static let leastUsers = 10

    func ownInputs(_ selection: InputSelection, learntFrom examples: Selection) -> [OwnInput] {
        var weights = weights
        for (row, weight) in zip(examples.rows, examples.weights) { weights[row] = weight }
        return ownInputs(selection, learntFrom: examples.rows) { weights[$0] }
    }

    /// The selected inputs, with what these rows say of the common values of texts.
    ///
    /// - Parameter weight: for how many payments a row stands.
    package func ownInputs(_ selection: InputSelection, learntFrom rows: [Int], weight: (Int) -> Float = { _ in 1 })
        -> [OwnInput]
    {
        func total(_ rows: [Int], _ value: (Int) -> Float = { _ in 1 }) -> Double {
            rows.reduce(0) { $0 + Double(weight($1) * value($1)) }
        }
        func frauds(_ rows: [Int]) -> Double { total(rows) { labels[$0] == .fraud ? 1 : 0 } }
        let usual = (frauds(rows) + 1) / (total(rows) + 2)
        return selection.indexes.map { index in
            let values = own[index].values
            var input = own[index].source.input
            guard input.isText, !selection.identifiers.contains(index) else { return input }
            input.categories = commonValues(of: index, in: rows, weight).map { value in
                // As if each value had payments with five more frauds at the usual rate.
                OwnInput.Category(
                    mark: value.mark, fraudShare: Float((frauds(value.rows) + 5) / (value.payments + 5 / usual)),
                    logEuros: Float(max(total(value.rows) { values[$0].y } / value.payments, 0)))
            }
            return input
        }
    }

    /// Whether a text names single people or their cards. A model keeps no value of it, not even one that many accounts
    /// share, as they share a stolen card.
    func isIdentifier(_ index: Int, in rows: [Int], _ weight: (Int) -> Float) -> Bool {
        let input = own[index].source.input
        guard input.isText, let field = input.field, field.type != .email, field.type != .country else { return false }
        let values = own[index].values
        let known = rows.filter { values[$0].x != OwnInput.unknown }
        guard Set(known.map { values[$0].x }).count > SurveyedField.fewValues else { return false }
        if FieldName(field.name).suggestsPerson { return true }
        let covered = commonValues(of: index, in: known, weight).reduce(0) { $0 + $1.payments }
        return 4 * covered < known.reduce(0) { $0 + Double(weight($1)) }
    }

    private struct CommonValue {
        let mark: Float
        let rows: [Int]
        let payments: Double
    }

    /// The most common first.
    private func commonValues(of index: Int, in rows: [Int], _ weight: (Int) -> Float) -> ArraySlice<CommonValue> {
        let values = own[index].values
        var common: [CommonValue] = []
        for (mark, rows) in Dictionary(grouping: rows, by: { values[$0].x })
        where mark != OwnInput.unknown && Set(rows.map { users[$0] }).count >= Self.leastUsers {
            let payments = rows.reduce(0) { $0 + Double(weight($1)) }
            if payments > 0 { common.append(CommonValue(mark: mark, rows: rows, payments: payments)) }
        }
        return common.sorted { ($1.payments, $0.mark) < ($0.payments, $1.mark) }.prefix(OwnInput.maximumCategories)
    }
}
