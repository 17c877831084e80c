import Basics
import Events
import Rules

/// A uniform sample of the approved payments of the earlier days. Its size is bounded, however many there are.
struct SuggestionSample {
    struct Row {
        /// The payment's `payerKey`, which is zero if the payer is unknown.
        let customer: UInt64
        /// A value for each column. A category is represented by 24 bits of its hash, which a Float holds exactly.
        let values: [Float]
    }

    /// Keeps a uniform sample of at most `capacity` rows, by Vitter's algorithm R.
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
            guard seen > capacity else {
                rows.append(row())
                return
            }
            let index = random.next(below: seen)
            if index < capacity { rows[index] = row() }
        }
    }

    private static let maximumWordsPerColumn = 2_048
    private static let maximumFraudRows = 10_000
    private static let maximumGoodRows = 60_000
    /// The shift that leaves the upper 24 bits of a hash.
    private static let hashShift: UInt64 = 40

    let columns: [SuggestionColumn]
    private(set) var frauds = Reservoir(capacity: maximumFraudRows)
    private(set) var good = Reservoir(capacity: maximumGoodRows)
    /// For each column, the categories that frauds have, by their hashes.
    private(set) var words: [[Float: String]]

    init(_ rules: RuleProgram) {
        columns = SuggestionColumn.all(in: rules)
        words = Array(repeating: [:], count: columns.count)
    }

    mutating func add(_ context: RuleContext, isFraud: Bool) {
        let columns = columns
        var found: [(index: Int, hash: Float, word: String)] = []
        func row() -> Row {
            let values = columns.indices.map { index -> Float in
                guard columns[index].kind == .category else { return columns[index].number(in: context) }
                guard let word = columns[index].word(in: context) else { return .nan }
                let hash = Float(Mathematics.mixed(RuleNames.fingerprint(word.utf8)) >> Self.hashShift)
                if isFraud { found.append((index, hash, word)) }
                return hash
            }
            return Row(customer: context.event.payerKey, values: values)
        }
        if isFraud { frauds.add(row) } else { good.add(row) }
        for (index, hash, word) in found where words[index].count < Self.maximumWordsPerColumn {
            words[index][hash] = word
        }
    }
}

extension PaymentEvent {
    /// The key of the customer, or else of a guest's device or IP address. It is zero if all are unknown.
    var payerKey: UInt64 {
        if userKey != 0 { return userKey }
        return deviceKey != 0 ? deviceKey : ipKey
    }
}
