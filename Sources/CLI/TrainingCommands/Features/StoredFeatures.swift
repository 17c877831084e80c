import Basics
import Detection
import Ledger
import LedgerStore
import Security
import Training

/// The features of the payments in a node's PostgreSQL.
///
/// Nodes store no features, so the history is replayed with the code that decided. Parquet needs its columns in advance,
/// and gets those of a training. Deleted payments leave no trace that a replay could notice. So each payment is
/// also scored again: a score that differs from the stored one shows that its features differ too.
///
/// An import decides each row with its outcome. As in a training, the exported counters and points are those without it.
struct StoredFeatures {
    let source: StoredHistory
    let backfills: Bool

    private var history: LedgerHistory { source.history }
    private var sealer: Sealer { source.sealer }

    func write(_ period: Range<Int64>, to output: FileWriter, progress: (Double?, String) -> Void) throws
        -> FeatureReport
    {
        let today = source.registry
        let options = source.trainingOptions
        let storage = source.storage
        progress(nil, "finding own fields")
        let survey = try source.survey()
        progress(nil, "looking for fields that give the label away")
        let (rules, leaks) = try HistoryTraining(options).withoutLeaks(
            survey.extending(today.programWithInputs), in: source)
        var definitions = FeatureDefinitions(of: rules, carried: today.modelInputs.carried)
        if !backfills { definitions.removeCounters(notIn: today.programWithInputs) }
        var file = FeatureFile(output, definitions, history: history)
        var replay = LedgerHistoryReplay(
            in: storage.makeRecordStorage(), sealer: sealer,
            merchantNames: sealer.blindIndex)
        replay.countsImportsWithoutOutcome = true
        replay.expect(source.erasures)
        var backfill = backfills ? try CounterBackfill(definitions, rules: rules, history: source) : nil
        // The replay's events have texts only if the rules of their time read any.
        var opener = HistoryOpener(sealer: sealer, readsTexts: true)
        var counting = rules
        var sources = definitions.sources(in: rules)
        var gaps = ReplayGaps()
        let judge = Judge()
        try read(progress: { progress($0, "replaying") }) { item in
            try backfill?.advance(to: item)
            try replay.apply(item, of: history) { moment, replay in
                let stored = moment.transaction
                guard moment.event.kind.isScored, period.contains(moment.event.occurredAtMicroseconds) else {
                    return stored.ruling
                }
                if counting !== replay.registry.programWithInputs {
                    counting = replay.registry.programWithInputs
                    sources = definitions.sources(in: counting)
                }
                var event = moment.event
                if event.texts == nil { event.texts = try opener.event(of: stored).texts }
                judge.adopt(replay.registry)
                let again = judge.assess(moment.event, moment.countsOfTheTime, at: moment)
                let early =
                    moment.countsBeforeOutcome.map { judge.assess(event.withoutOutcome, $0, at: moment) } ?? again
                let counts = moment.countsBeforeOutcome ?? moment.countsOfTheTime
                let inputs = sources.enumerated().map { index, source in
                    source?.read(event, counts).x ?? backfill?.value(ofInput: index, for: event)
                }
                try file.append(
                    FeatureFile.Payment(
                        event: event, name: stored.id.description, ruling: stored.ruling, stored: stored,
                        replayedScore: again.score),
                    moment.observation, points: early.scores?.rules ?? early.score, inputs: inputs)
                if again.score != stored.score { gaps.otherScores += 1 }
                for (input, value) in zip(definitions.inputs, inputs) where value == nil {
                    gaps.absentCounters[input.name, default: 0] += 1
                }
                return stored.ruling
            }
        }
        return try file.finish(
            warnings: gaps.warnings(payments: file.payments) + survey.warnings(for: today.program) + leaks
                + source.warnings)
    }

    private func read(progress: (Double) -> Void, _ body: (LedgerHistoryItem) throws -> Void) throws {
        var done = 0
        try history.read { item in
            try body(item)
            guard case .transaction = item else { return }
            done += 1
            if done.isMultiple(of: 1 << 14) { progress(Double(done) / Double(max(history.transactions, done))) }
        }
    }
}

/// The numbers of payments whose rows fall short.
private struct ReplayGaps {
    var otherScores = 0
    var absentCounters: [String: Int] = [:]

    func warnings(payments: Int) -> [String] {
        var warnings = absentCounters.sorted { $0.key < $1.key }.map { name, count in
            "\(name) is missing for \(count) of \(payments) payments, at whose time it did not exist; --backfill computes it"
        }
        if otherScores > 0 {
            warnings.append(
                "the replay is not exact: replayed_score differs from score for \(otherScores) of \(payments) payments. "
                    + "Payments that retention or an erasure has deleted are missing from the features of later ones")
        }
        return warnings
    }
}

extension Judge {
    fileprivate func assess(_ event: PaymentEvent, _ counts: Counts, at moment: LedgerHistoryReplay.Moment)
        -> Assessment
    {
        var observation = moment.observation
        observation.counts = counts
        stage(event, observation, history: moment.history)
        return judgeStaged()[0].assessment
    }
}
