import Basics
import Events

/// What a counter depends on besides its text: the lists and rates that it reads.
///
/// A later outcome or label takes back what its payment has added, by computing that again. So an event must give the
/// same contribution as long as the counter lives. Therefore the lists are part of a running counter's identity: when one
/// changes, a new counter takes its place and is filled from the stored payments. Rates have a `RateHistory` instead.
struct CounterBinding: Sendable, Equatable {
    /// Only the lists that it reads, and the built-in rates unless it converts.
    private(set) var lists = ValueLists()
    private(set) var readsRegistry = false
    /// It keeps what it needs to take an event back without a trace: each event's time, or sums as whole numbers.
    private(set) var isReversible = false

    /// For a definition as it is compiled.
    init() {}

    init(_ definition: CounterDefinition, _ all: ValueLists) {
        let converts = definition.code.instructions.contains { $0.operation == .convert }
        if converts {
            lists.rateHistory = all.rateHistory
            lists.convertsAtTimeOfEvent = true
        }
        lists.lists = all.lists.filter { definition.code.listNames.contains($0.name) }
        readsRegistry = converts || !definition.code.listNames.isEmpty
        let isPlainSum = definition.shape.measure == .sum && !definition.isMoney
        isReversible =
            definition.takesEventsBack && (isPlainSum || definition.longestSeconds != nil)
    }

    /// Zero if the counter depends on its text alone.
    var digest: UInt64 {
        guard readsRegistry else { return isReversible ? 1 : 0 }
        var digest = lists.rateHistory.identity &+ (isReversible ? 1 : 0)
        for list in lists.lists {
            let entries = UInt64(list.kind.rawValue) &+ list.keys.digest
            digest = Mathematics.mixed(digest &+ list.identifier &+ entries)
        }
        return digest
    }

    /// Lists are compared by their digests, as in a counter's identity, so that their size does not matter.
    static func == (one: CounterBinding, other: CounterBinding) -> Bool {
        one.readsRegistry == other.readsRegistry && one.isReversible == other.isReversible
            && one.lists.rateHistory == other.lists.rateHistory
            && one.lists.lists.elementsEqual(other.lists.lists) {
                ($0.identifier, $0.kind, $0.keys.digest) == ($1.identifier, $1.kind, $1.keys.digest)
            }
    }
}

extension RuleCode {
    /// Whether a field that comes with the outcome can change a result that was known. Otherwise it only adds events.
    var asksForAbsentFields: Bool {
        guard !fieldNames.isEmpty else { return false }
        return instructions.contains { $0.operation == .known || $0.operation == .fallback }
            || tests.contains { if case .known = $0 { true } else { false } }
    }
}

extension CounterDefinition {
    /// Whether a later label or outcome can undo what an event has added.
    package var takesEventsBack: Bool { !reads.subtracting(.decision).isEmpty || code.asksForAbsentFields }

    /// The definition that runs with these lists and rates.
    ///
    /// - Parameter running: one of these is kept if it fits.
    package func bound(to lists: ValueLists, reusing running: [CounterDefinition] = []) -> CounterDefinition {
        let wanted = CounterBinding(self, lists)
        guard wanted != binding else { return self }
        return running.first { $0.textIdentity == textIdentity && $0.name == name && $0.binding == wanted }
            ?? CounterDefinition(name, identity: textIdentity, shape, parts, code, wanted)
    }
}
