import Basics

/// What the counters say of one event.
public struct Counts: Sendable {
    /// In the order of `RuleProgram.counters`, with money as the counter keeps it. NaN is unknown.
    package var values: [Double] = []
    /// The positions of the counters that may lack events of the window, ascending.
    package var inexact: [Int] = []

    public init() {}
}

/// The counters of the rules and models in use. Equal events in equal order give equal counters on every node.
public struct Counters: Sendable {
    public struct Entry: Sendable {
        public let identity: UInt64
        public internal(set) var counter: Counter
        /// Nil unless it still lacks stored history.
        public internal(set) var filling: Filling?

        /// Events up to this time may be missing; negative if none is.
        @inline(__always)
        public var missingThroughMicroseconds: Int64 {
            max(counter.missingThroughMicroseconds, filling?.reached.occurredAtMicroseconds ?? -1)
        }

        /// Whether it has all events of the window that ends at this time.
        @inline(__always)
        public func isExact(at time: Int64) -> Bool {
            counter.window(endingAt: time).lowerBound * counter.slotMicroseconds > missingThroughMicroseconds
        }
    }

    public struct Undo: Sendable {
        fileprivate var counters: [Counter.Undo]
    }

    /// One for each entry.
    public private(set) var definitions: [CounterDefinition] = []
    public internal(set) var entries: [Entry] = []
    /// An event's counts then depend on the decision about the one before it.
    public private(set) var readDecisions = false

    public init() {}

    /// Counts for these rules from now on. Counters whose definitions stay the same keep their content.
    ///
    /// - Parameter filling: for new counters; nil if there is no history that they could lack.
    public mutating func adopt(_ rules: RuleProgram, lists: ValueLists = ValueLists(), filling: Filling? = nil) {
        let bound = rules.counters.map { $0.bound(to: lists, reusing: definitions) }
        let kept = bound.map { definition in
            entries.first { $0.identity == definition.identity }
                ?? Entry(identity: definition.identity, counter: Counter(definition.shape), filling: filling)
        }
        run(bound, kept)
    }

    mutating func run(_ definitions: [CounterDefinition], _ entries: [Entry]) {
        self.definitions = definitions
        self.entries = entries
        readDecisions = definitions.contains { $0.reads.contains(.decision) }
    }

    /// Counts an event that is to be judged. `note(_:of:)` must follow if `readDecisions` is true.
    public mutating func take(_ event: PaymentEvent) -> Counts {
        var counts = Counts()
        counts.values = Array(repeating: .nan, count: entries.count)
        forEachContribution(of: RuleContext(event)) { place, entry, definition, own in
            let time = own.timeMicroseconds
            let isDue = !definition.reads.contains(.decision)
            if isDue, definition.includesPresent { entry.counter.add(own) }
            counts.values[place] = entry.counter.value(of: own.key, at: time) / definition.scale
            if !entry.isExact(at: time) { counts.inexact.append(place) }
            if isDue, !definition.includesPresent { entry.counter.add(own) }
        }
        return counts
    }

    public mutating func note(_ ruling: Ruling, of event: PaymentEvent) {
        replace(nil, by: RuleContext(PaymentFacts(event, ruling)), in: .decision)
    }

    /// Counts an event that was judged, with the same effect as `take` and `note`.
    public mutating func fold(_ event: PaymentEvent, _ ruling: Ruling) {
        forEachContribution(of: RuleContext(PaymentFacts(event, ruling))) { _, entry, _, own in entry.counter.add(own) }
    }

    public mutating func fold(_ label: LabelEvent) {
        replace(RuleContext(label.before), by: RuleContext(label.after), in: .label)
    }

    /// An outcome may bring fields, which any counter may read.
    public mutating func fold(_ outcome: OutcomeEvent) {
        let bringsTexts = outcome.before.event.texts != outcome.after.event.texts
        replace(RuleContext(outcome.before), by: RuleContext(outcome.after), in: bringsTexts ? [] : .outcome)
    }

    /// Finds all keys first, so that the counters wait for their memory together.
    @inline(__always)
    private mutating func forEachContribution(
        of context: @autoclosure () -> RuleContext, _ body: (Int, inout Entry, CounterDefinition, Contribution) -> Void
    ) {
        guard !entries.isEmpty else { return }
        let context = context()
        withUnsafeTemporaryAllocation(of: (own: Contribution?, groups: SIMD2<UInt64>).self, capacity: entries.count) {
            found in
            entries.withUnsafeMutableBufferPointer { [definitions] entries in
                var hashes = TextHashes()
                for place in entries.indices {
                    entries[place].counter.advance(to: context.event.occurredAtMicroseconds)
                    let own = definitions[place].contribution(of: context, &hashes)
                    found[place] = (own, own == nil ? .zero : entries[place].counter.groups(of: own!))
                    entries[place].counter.prefetch(found[place].groups, .shard)
                }
                for place in entries.indices { entries[place].counter.prefetch(found[place].groups, .reference) }
                for place in entries.indices { entries[place].counter.prefetch(found[place].groups, .page) }
                for place in entries.indices {
                    if let own = found[place].own { body(place, &entries[place], definitions[place], own) }
                }
            }
        }
    }

    private mutating func replace(_ old: RuleContext?, by new: RuleContext, in fact: CounterDefinition.LaterFacts) {
        for (place, definition) in definitions.enumerated() where definition.reads.contains(fact) {
            let before = old.flatMap { definition.contribution(of: $0) }
            let after = definition.contribution(of: new)
            guard before != after else { continue }
            if let before, definition.shape.measure != .last { entries[place].counter.add(before, sign: -1) }
            if let after { entries[place].counter.add(after) }
        }
    }

    mutating func removeUsers(_ keys: [UInt64]) {
        for place in entries.indices { entries[place].counter.removeUsers(keys) }
    }

    // MARK: Undo

    /// Notes what events, labels and outcomes change until `endUndo`.
    public mutating func beginUndo() -> Undo { Undo(counters: entries.indices.map { entries[$0].counter.beginUndo() }) }

    public mutating func endUndo(_ undo: inout Undo) {
        for place in entries.indices { entries[place].counter.endUndo(&undo.counters[place]) }
    }

    public mutating func undo(_ undo: Undo) {
        for place in entries.indices { entries[place].counter.undo(undo.counters[place]) }
    }
}

extension Counters {
    func encode(into writer: inout ByteWriter, progress: (Int) -> Void) {
        writer.write(UInt8(entries.count))
        for entry in entries {
            writer.put(entry.identity, entry.filling)
            entry.counter.encode(into: &writer, progress: progress)
        }
    }

    /// `adopt` must follow: the definitions come from the rules.
    init(from reader: inout ByteReader) throws(MalformedBytes) {
        for _ in 0..<(try reader.read(UInt8.self)) {
            let (identity, filling) = (try reader.read(UInt64.self), try reader.readOptional(Filling.self))
            entries.append(Entry(identity: identity, counter: try Counter(from: &reader), filling: filling))
        }
    }
}
