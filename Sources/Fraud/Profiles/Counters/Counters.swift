public import Basics
public import Events
import RecordStore
public import Rules

/// The counters of the rules and models in use. Equal events in equal order give equal counters on every node.
///
/// Their cells are in the records, beside the profiles of the same keys. So callers count through `Profiles+Counters`.
public struct Counters: Sendable {
    public struct Entry: Sendable {
        public let identity: UInt64
        public internal(set) var counter: Counter
        /// This is nil unless the counter still lacks stored history.
        public internal(set) var filling: Filling?

        /// Events up to this time may be missing; negative if none is.
        @inline(__always)
        public var missingThroughMicroseconds: Int64 {
            max(counter.missingThroughMicroseconds, filling?.reached.occurredAtMicroseconds ?? -1)
        }

        /// Whether it has all events of the window that ends at this time.
        @inline(__always)
        public func isExact(at time: Int64) -> Bool {
            let missing = missingThroughMicroseconds
            // The first test spares most events a division.
            return time - (counter.reach + 1) * counter.slotMicroseconds > missing
                || counter.window(endingAt: time).lowerBound * counter.slotMicroseconds > missing
        }
    }

    /// There is one definition for each entry, in the same order.
    public private(set) var definitions: [CounterDefinition] = []
    public internal(set) var entries: [Entry] = []
    /// Whether any counter reads the decision. An event's counts then depend on the decision about the event before it.
    public private(set) var readDecisions = false

    /// The `CellStore.number` of the next new counter.
    private var nextNumber = HourOverflow.number + 1
    /// The numbers of the next new counters, the last one first: see `planNumbers`.
    private var plannedNumbers: [UInt32] = []
    private(set) var plan = CounterPlan([])
    /// The keys of the counters that read the decision. Nil if a key itself may depend on it.
    private(set) var decisionKeys: [CounterPlan.Step]? = []

    public init() {}

    /// Counts for these rules from now on. Counters whose definitions stay the same keep their content.
    ///
    /// - Parameter filling: for new counters; nil if there is no history that they could lack.
    public mutating func adopt(_ rules: RuleProgram, lists: ValueLists = ValueLists(), filling: Filling? = nil) {
        let bound = rules.counters.map { $0.bound(to: lists, reusing: definitions) }
        let kept = bound.map { entry(for: $0, among: entries, filling: filling) }
        run(bound, kept)
    }

    /// Returns the running entry with this definition, or else a new one.
    mutating func entry(for definition: CounterDefinition, among running: [Entry], filling: Filling?) -> Entry {
        if let kept = running.first(where: { $0.identity == definition.identity && !$0.counter.needsRefill }) {
            return kept
        }
        let counter = Counter(definition.shape, in: CellStore(number: newNumber(), ownerKind: definition.ownerKind))
        return Entry(identity: definition.identity, counter: counter, filling: filling)
    }

    private mutating func newNumber() -> UInt32 {
        plannedNumbers.popLast() ?? exchange(&nextNumber, with: nextNumber + 1)
    }

    /// Gives the counters of a replay the numbers that they have in a cluster, so that the cluster can take over the
    /// replay's records.
    ///
    /// The numbers differ if the cluster has had counters that the replay does not have.
    ///
    /// - Parameter unplanned: what the same changes of the rules lead to without a plan.
    package mutating func planNumbers(toReach cluster: Counters, insteadOf unplanned: Counters) {
        var wanted: [UInt32: UInt32] = [:]
        for entry in unplanned.entries {
            let same = cluster.entries.first { $0.identity == entry.identity }
            wanted[entry.counter.store.number] = same?.counter.store.number
        }
        guard unplanned.nextNumber != cluster.nextNumber || wanted.contains(where: { $0 != $1 }) else { return }
        // The counters that end on the way get numbers that no cluster reaches.
        plannedNumbers = (nextNumber..<unplanned.nextNumber).reversed().map { wanted[$0] ?? .max - $0 }
        nextNumber = cluster.nextNumber
    }

    /// Makes these the running counters. The two arrays must correspond element by element.
    mutating func run(_ definitions: [CounterDefinition], _ entries: [Entry]) {
        self.entries = entries
        // Every change of the ledger comes here. With a new plan, the events that were planned ahead would be planned
        // again.
        guard !definitions.elementsEqual(self.definitions, by: ===) else { return }
        self.definitions = definitions
        plan = CounterPlan(definitions)
        let deciding = definitions.filter { $0.reads.contains(.decision) }
        readDecisions = !deciding.isEmpty
        let hasComputedKey = deciding.contains { $0.parts.keys.contains(where: \.isComputed) }
        decisionKeys = hasComputedKey ? nil : plan.distinctKeys { $0.reads.contains(.decision) }
    }

    public func plan(_ event: PaymentEvent) -> PlannedEvent { plan.planned(event) }

    private func terms(of planned: borrowing PlannedEvent, after ruling: Ruling) -> EventTerms {
        guard !plan.decisionTerms.isEmpty else { return planned.terms }
        return plan.evaluate(
            plan.decisionTerms, RuleContext(PaymentFacts(planned.event, ruling)), others: planned.terms)
    }

    /// What a counter with a single key holds for the window that ends at this time.
    func value(at index: Int, of key: UInt64, at time: Int64, in records: borrowing Records) -> Double {
        entries[index].counter.value(of: CellKey(owner: key, key: key), at: time, in: records)
    }

    mutating func count(undecided planned: PlannedEvent, in records: inout Records) -> Counts {
        var counts = Counts()
        guard !entries.isEmpty else { return counts }
        counts.values = Array(repeating: .nan, count: entries.count)
        let counterparty = CellKey(owner: planned.event.counterpartyKey, key: planned.event.counterpartyKey)
        if counterparty.key != 0 { counts.ofCounterparty = counts.values }
        let time = planned.event.occurredAtMicroseconds
        let terms = planned.terms
        forEachCounter { index, entry, step in
            entry.counter.advance(to: time)
            let hasCounterparty = counterparty.key != 0 && step.shape.isByUser
            if hasCounterparty {
                counts.ofCounterparty[index] = entry.counter.value(of: counterparty, at: time, in: records) / step.scale
            }
            guard let key = terms.key(step) else {
                if hasCounterparty, !entry.isExact(at: time) { counts.inexact.append(index) }
                return
            }
            let own = step.reads.contains(.decision) ? nil : terms.contribution(step)
            if let own, step.includesPresent { entry.counter.add(own, to: &records) }
            counts.values[index] = entry.counter.value(of: key, at: time, in: records) / step.scale
            if !entry.isExact(at: time) { counts.inexact.append(index) }
            if let own, !step.includesPresent { entry.counter.add(own, to: &records) }
        }
        return counts
    }

    mutating func count(_ ruling: Ruling, of planned: PlannedEvent, in records: inout Records) {
        let terms = terms(of: planned, after: ruling)
        forEachCounter { _, entry, step in
            guard step.reads.contains(.decision), let own = terms.contribution(step) else { return }
            entry.counter.add(own, to: &records)
        }
    }

    mutating func count(_ planned: PlannedEvent, _ ruling: Ruling, in records: inout Records) {
        let terms = terms(of: planned, after: ruling)
        forEachCounter { _, entry, step in
            entry.counter.advance(to: planned.event.occurredAtMicroseconds)
            if let own = terms.contribution(step) { entry.counter.add(own, to: &records) }
        }
    }

    mutating func count(_ label: LabelEvent, in records: inout Records) {
        replace(RuleContext(label.before), by: RuleContext(label.after), after: .label, &records)
    }

    /// An outcome may bring fields, which any counter may read.
    mutating func count(_ outcome: OutcomeEvent, in records: inout Records) {
        let bringsTexts = outcome.before.event.texts != outcome.after.event.texts
        replace(
            RuleContext(outcome.before), by: RuleContext(outcome.after), after: bringsTexts ? [] : .outcome, &records)
    }

    @inline(__always)
    private mutating func forEachCounter(_ body: (Int, inout Entry, CounterPlan.Step) -> Void) {
        for (index, step) in plan.steps.enumerated() { body(index, &entries[index], step) }
    }

    /// In each counter that reads the later fact, takes back what the event added before it and adds what it adds now.
    ///
    /// - Parameter fact: is empty if every counter may be affected.
    private mutating func replace(
        _ old: RuleContext, by new: RuleContext, after fact: CounterDefinition.LaterFacts, _ records: inout Records
    ) {
        let needed = fact == .label ? plan.labelTerms : plan.outcomeTerms
        let oldTerms = fact.isEmpty ? plan.evaluate(old) : plan.evaluate(needed, old)
        let newTerms = fact.isEmpty ? plan.evaluate(new) : plan.evaluate(needed, new)
        forEachCounter { _, entry, step in
            guard step.reads.contains(fact) else { return }
            let before = oldTerms.contribution(step)
            let after = newTerms.contribution(step)
            guard before != after else { return }
            if let before, step.shape.measure != .last { entry.counter.add(before, sign: -1, to: &records) }
            if let after { entry.counter.add(after, to: &records) }
        }
    }
}

extension Counters: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(nextNumber, UInt8(entries.count))
        for entry in entries { writer.put(entry.identity, entry.filling, entry.counter) }
    }

    /// `adopt` must follow: the definitions come from the rules.
    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        nextNumber = try reader.read()
        for _ in 0..<(try reader.read(UInt8.self)) {
            let identity = try reader.read(UInt64.self)
            let filling = try reader.readOptional(Filling.self)
            entries.append(Entry(identity: identity, counter: try reader.next(), filling: filling))
        }
    }
}
