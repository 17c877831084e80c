import Detection
import Ledger
import LedgerStore
import Training

/// The values of counters for the time before the cluster had them.
///
/// A backtest counts with today's lists, which show who was listed for the very fraud that a model is to predict. These
/// values come from a training's replay instead, which follows the lists through time.
struct CounterBackfill {
    private var history: StoredHistory
    private var replay: TrainingReplay
    private let sources: [OwnSource?]
    private var counts = Counts()

    /// - Parameter history: at its beginning.
    init(_ definitions: FeatureDefinitions, rules: RuleProgram, history: StoredHistory) throws {
        self.history = history
        sources = definitions.sources(in: rules)
        replay = TrainingReplay(
            rules: rules, lists: history.registry.valueLists, in: history.storage.makeRecordStorage())
        try replay.fold(.listsChanged, of: history)
    }

    mutating func advance(to item: LedgerHistoryItem) throws {
        guard let known = try history.advance(to: item) else { return }
        var latest = counts
        try replay.fold(known, of: history) { latest = $0.observation.counts }
        counts = latest
    }

    /// - Parameter event: the payment of the last item.
    func value(ofInput index: Int, for event: PaymentEvent) -> Float? { sources[index]?.read(event, counts).x }
}
