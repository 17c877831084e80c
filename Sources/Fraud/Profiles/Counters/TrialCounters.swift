public import Events
public import Rules

/// Arranges the counters of a replay that tries other rules.
///
/// The trial's counters count from the first payment, with today's lists and history of rates. The cluster's own counters began
/// later, were filled step by step, and began again with each change of what they read. They run beside the trial's,
/// and where both have a counter, the trial reads the cluster's. So unchanged rules see exactly what they saw at the
/// time. Once the two are the same, only one is kept. The models of the time keep their counters, whatever the trial
/// declares.
public struct TrialCounters: Sendable {
    private let trial: RuleProgram
    /// Where the counters of the trial, and those of the rules of the time, are among all that run.
    private var trialIndexes: [Int]
    private var pastIndexes: [Int] = []

    public init(_ trial: RuleProgram, today lists: ValueLists, in counters: inout Counters) {
        self.trial = trial
        counters.adopt(trial, lists: lists)
        trialIndexes = Array(trial.counters.indices)
    }

    /// A replay with a trial calls this instead of `Counters.adopt`.
    ///
    /// - Parameter inputs: the inputs of the models in use. `rules` must be extended by them.
    public mutating func follow(
        _ rules: RuleProgram, inputs: [OwnInput], lists: ValueLists, filling: Filling?, in counters: inout Counters
    ) {
        let own = Array(counters.definitions.prefix(trial.counters.count))
        let running = pastIndexes.map { counters.entries[$0] }
        var definitions = own
        var entries = Array(counters.entries.prefix(own.count))
        pastIndexes = []
        for compiled in rules.counters {
            let definition = compiled.bound(to: lists, reusing: counters.definitions)
            let entry = counters.entry(for: definition, among: running, filling: filling)
            if entry.filling == nil, let same = own.firstIndex(where: { $0.identity == definition.identity }) {
                pastIndexes.append(same)
            } else {
                pastIndexes.append(entries.count)
                definitions.append(definition)
                entries.append(entry)
            }
        }
        trialIndexes = trial.extended(by: inputs).counters.enumerated().map { index, counter in
            pastIndexes.first { definitions[$0].textIdentity == counter.textIdentity } ?? index
        }
        counters.run(definitions, entries)
    }

    public func ofTrial(_ all: Counts) -> Counts { Self.select(trialIndexes, of: all) }
    public func ofPastRules(_ all: Counts) -> Counts { Self.select(pastIndexes, of: all) }

    private static func select(_ indexes: [Int], of all: Counts) -> Counts {
        var counts = Counts()
        counts.values = indexes.map { all.values[$0] }
        if !all.ofCounterparty.isEmpty { counts.ofCounterparty = indexes.map { all.ofCounterparty[$0] } }
        counts.inexact = indexes.indices.filter { all.inexact.contains(indexes[$0]) }
        return counts
    }
}
