import Events
import RecordStore
import Rules

/// Finds what an event adds to each of many counters.
///
/// Forty counters typically have ten keys and twenty filters between them. The plan lists each of these terms once, and a
/// `Reader` evaluates a term when the first counter needs it. So an event costs one hash for each key.
struct CounterPlan: Sendable {
    /// One counter, with the indexes of its terms. It holds no reference, so a loop over steps counts none.
    struct Step: Sendable {
        fileprivate let firstKey: Int
        fileprivate let secondKey, filter, reset, value: Int?
        let shape: CounterShape
        let ownerKind: RecordKey.Kind
        let reads: CounterDefinition.LaterFacts
        let includesPresent: Bool
        let scale: Double
    }

    /// One for each definition.
    private(set) var steps: [Step] = []
    private var terms: [CounterTerm] = []

    init(_ definitions: [CounterDefinition]) {
        for definition in definitions {
            let parts = definition.parts
            let keys = parts.keys.map { index(of: CounterTerm(.key, $0, of: definition)) }
            let roleOfValue: CounterTerm.Role = definition.shape.measure == .distinct ? .key : .number
            let step = Step(
                firstKey: keys[0], secondKey: keys.dropFirst().first,
                filter: parts.filter.map { index(of: CounterTerm(.condition, $0, of: definition)) },
                reset: parts.reset.map { index(of: CounterTerm(.condition, $0, of: definition)) },
                value: parts.value.map { index(of: CounterTerm(roleOfValue, $0, of: definition)) },
                shape: definition.shape, ownerKind: definition.ownerKind, reads: definition.reads,
                includesPresent: definition.includesPresent, scale: definition.scale)
            steps.append(step)
        }
    }

    private mutating func index(of term: CounterTerm) -> Int {
        if let known = terms.firstIndex(where: { $0.identity == term.identity }) { return known }
        terms.append(term)
        return terms.count - 1
    }

    /// One step for each key of the steps that pass the test.
    func distinctKeys(where isIncluded: (Step) -> Bool) -> [Step] {
        var seen = Set<[Int?]>()
        return steps.filter { isIncluded($0) && seen.insert([$0.firstKey, $0.secondKey]).inserted }
    }

    /// The terms of one event.
    struct Reader: ~Copyable {
        private let terms: [CounterTerm]
        private let context: RuleContext
        /// Nil for a term that is not evaluated yet.
        private var results: [UInt64??]

        init(_ plan: borrowing CounterPlan, _ context: consuming RuleContext) {
            terms = plan.terms
            results = Array(repeating: .none, count: plan.terms.count)
            self.context = context
        }

        @inline(__always)
        private mutating func result(_ term: Int) -> UInt64? {
            if let known = results[term] { return known }
            let result = terms[term].result(context)
            results[term] = .some(result)
            return result
        }

        /// Nil if the event lacks it.
        @inline(__always)
        mutating func key(_ step: Step) -> CellKey? {
            guard let first = result(step.firstKey) else { return nil }
            guard let secondKey = step.secondKey else { return CellKey(owner: first, key: first) }
            guard let second = result(secondKey) else { return nil }
            let pair = step.shape.key(first, with: second)
            return CellKey(owner: step.shape.isByUser ? first : pair, key: pair)
        }

        /// Nil if the event adds nothing.
        @inline(__always)
        mutating func contribution(_ step: Step) -> Contribution? {
            var effect = Contribution.Effect.counts
            var value: UInt64? = 0
            if let reset = step.reset, result(reset) != nil {
                effect = .resets
            } else if let filter = step.filter, result(filter) == nil {
                return nil
            } else if let term = step.value {
                value = result(term)
            }
            guard let value, let key = key(step) else { return nil }
            return Contribution(
                key: key.key, timeMicroseconds: context.event.occurredAtMicroseconds, value: value, effect: effect,
                owner: key.owner)
        }
    }
}
