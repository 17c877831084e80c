public import Events
import RecordStore
import Rules

/// Finds what an event adds to each of many counters.
///
/// Forty counters typically have ten keys and twenty filters between them. The plan lists each of these terms once, and
/// an event evaluates each once, to `EventTerms`. So it costs one hash for each key.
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

    /// An event has about this many keys. The number only reserves capacity.
    private static let usualKeysPerEvent = 12

    /// There is one step for each definition, in the same order.
    private(set) var steps: [Step] = []
    private var terms: [CounterTerm] = []
    /// The terms whose results may change with the decision.
    private(set) var decisionTerms: [Int] = []
    /// The terms of the counters that read the label, and of those that read the outcome.
    private(set) var labelTerms: [Int] = []
    private(set) var outcomeTerms: [Int] = []
    /// The keys that have no profile, and so are not fetched with the profiles.
    private var otherKeys: [Step] = []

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
        let plainKeys = zip(definitions, steps).flatMap { definition, step in
            zip(definition.parts.keys, [step.firstKey, step.secondKey]).compactMap { key, term in
                key.isComputed ? nil : term
            }
        }
        let independent = Set(termIndexes { !$0.reads.contains(.decision) } + plainKeys)
        decisionTerms = terms.indices.filter { !independent.contains($0) }
        labelTerms = termIndexes { $0.reads.contains(.label) }
        outcomeTerms = termIndexes { $0.reads.contains(.outcome) }
        otherKeys = distinctKeys { $0.ownerKind == .value }
    }

    /// The indexes of the terms of the steps that pass the test.
    private func termIndexes(where isIncluded: (Step) -> Bool) -> [Int] {
        let all = steps.filter(isIncluded).flatMap { [$0.firstKey, $0.secondKey, $0.filter, $0.reset, $0.value] }
        return Set(all.compactMap { $0 }).sorted()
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

    func planned(_ event: PaymentEvent) -> PlannedEvent {
        PlannedEvent(event: event, terms: steps.isEmpty ? .none : evaluate(RuleContext(event)))
    }

    /// Whether an event has the same `EventTerms` in both plans.
    func hasSameTerms(as other: CounterPlan) -> Bool { terms.elementsEqual(other.terms, by: ===) }

    /// The records that the events read or change: those of their profiles, and those of their counters.
    func keys(of events: [PlannedEvent]) -> [RecordKey] {
        var keys: [RecordKey] = []
        keys.reserveCapacity(Self.usualKeysPerEvent * events.count)
        for position in events.indices {
            Profiles.addKeys(of: events[position].event, to: &keys)
            for step in otherKeys {
                if let key = events[position].terms.key(step) { keys.append(RecordKey(.value, key.owner)) }
            }
        }
        return keys
    }

    func evaluate(_ context: borrowing RuleContext) -> EventTerms {
        var results: [UInt64?] = []
        results.reserveCapacity(terms.count)
        let terms = terms.span
        for term in terms.indices { results.append(terms[term].result(context)) }
        return EventTerms(timeMicroseconds: context.event.occurredAtMicroseconds, results: results)
    }

    /// Evaluates only some terms.
    ///
    /// - Parameter others: has the results of the other terms. Without it, only steps with these terms may be read.
    func evaluate(_ some: [Int], _ context: borrowing RuleContext, others: EventTerms? = nil) -> EventTerms {
        var results = others?.results ?? Array(repeating: nil, count: terms.count)
        for term in some { results[term] = terms[term].result(context) }
        return EventTerms(timeMicroseconds: context.event.occurredAtMicroseconds, results: results)
    }
}

/// An event with all that the counters read of it before its decision.
public struct PlannedEvent: Sendable {
    public let event: PaymentEvent
    let terms: EventTerms
}

/// The results of a `CounterPlan`'s terms for one event.
struct EventTerms: Sendable {
    fileprivate let timeMicroseconds: Int64
    fileprivate let results: [UInt64?]

    /// The terms of an event that no counter reads.
    static let none = EventTerms(timeMicroseconds: 0, results: [])

    /// Returns nil if the event lacks the counter's key.
    @inline(__always)
    func key(_ step: CounterPlan.Step) -> CellKey? {
        guard let first = results[step.firstKey] else { return nil }
        guard let secondKey = step.secondKey else { return CellKey(owner: first, key: first) }
        guard let second = results[secondKey] else { return nil }
        let pair = step.shape.key(first, with: second)
        return CellKey(owner: step.shape.isByUser ? first : pair, key: pair)
    }

    /// Returns nil if the event adds nothing to the counter.
    @inline(__always)
    func contribution(_ step: CounterPlan.Step) -> Contribution? {
        var effect = Contribution.Effect.counts
        var value: UInt64? = 0
        if let reset = step.reset, results[reset] != nil {
            effect = .resets
        } else if let filter = step.filter, results[filter] == nil {
            return nil
        } else if let term = step.value {
            value = results[term]
        }
        guard let value, let key = key(step) else { return nil }
        return Contribution(
            key: key.key, timeMicroseconds: timeMicroseconds, value: value, effect: effect, owner: key.owner)
    }
}
