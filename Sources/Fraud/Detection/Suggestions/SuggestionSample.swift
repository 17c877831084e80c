import Basics
import Events
import Rules

/// An even sample of the approved payments of the earlier days. Its size does not depend on theirs.
struct SuggestionSample {
    struct Row {
        /// Zero: unknown.
        let customer: UInt64
        /// One for each column. A category has 24 bits of its hash.
        let values: [Float]
    }

    /// Vitter's algorithm R.
    struct Reservoir {
        let capacity: Int
        private(set) var rows: [Row] = []
        private var seen = 0
        private var random = SeededRandom(seed: 1)

        init(capacity: Int) { self.capacity = capacity }

        /// The number of payments that one row represents.
        var weight: Double { Double(seen) / Double(max(1, rows.count)) }

        mutating func add(_ row: () -> Row) {
            seen += 1
            guard seen > capacity else { return rows.append(row()) }
            let place = random.next(below: seen)
            if place < capacity { rows[place] = row() }
        }
    }

    private static let wordsOfColumn = 2_048

    let columns: [SuggestionColumn]
    private(set) var frauds = Reservoir(capacity: 10_000)
    private(set) var good = Reservoir(capacity: 60_000)
    /// For each column the categories that frauds have.
    private(set) var words: [[Float: String]]

    init(_ rules: RuleProgram) {
        columns = SuggestionColumn.all(in: rules)
        words = Array(repeating: [:], count: columns.count)
    }

    mutating func add(_ context: RuleContext, isFraud: Bool) {
        let columns = columns
        var found: [(place: Int, mark: Float, word: String)] = []
        func row() -> Row {
            let values = columns.indices.map { place -> Float in
                guard columns[place].kind == .category else { return columns[place].number(in: context) }
                guard let word = columns[place].word(in: context) else { return .nan }
                let mark = Float(Mathematics.mixed(RuleNames.fingerprint(word.utf8)) >> 40)
                if isFraud { found.append((place, mark, word)) }
                return mark
            }
            return Row(customer: context.event.payerKey, values: values)
        }
        if isFraud { frauds.add(row) } else { good.add(row) }
        for (place, mark, word) in found where words[place].count < Self.wordsOfColumn { words[place][mark] = word }
    }
}

extension PaymentEvent {
    /// The customer, or else a guest's device or IP address. Zero: unknown.
    var payerKey: UInt64 { userKey != 0 ? userKey : deviceKey != 0 ? deviceKey : ipKey }
}
