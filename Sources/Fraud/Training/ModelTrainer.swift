import Basics
public import Detection
import Dispatch
import Synchronization

/// Trains a model: the isolation forest without labels, the transformer and the fusion with the known labels, the
/// calibration and the thresholds on margins of rows that the fusion was not trained on.
public struct ModelTrainer: Sendable {
    public struct Options: Sendable {
        public var seed: UInt64 = 1
        /// Folds for cross-fitting, at least 2.
        public var folds = 2
        public var forest = IsolationForest.Options()
        /// The maximum of rows for the forest.
        public var forestRows = 100_000
        public var transformer = TransformerTrainer.Options()
        /// The transformer is trained on so many days before the latest frauds.
        public var transformerDays = 28
        public var fusion = BoostedTreesTrainer.Options()
        /// The result is the average of this many fusions with different seeds.
        public var fusions = 4
        /// The maximum of honest payments for the fusion, in all and for each known fraud. More would only cost time.
        public var fusionRows = 250_000
        public var genuinePerFraud = 400
        /// An example counts half as much as one that is so many days younger; nil: all count alike.
        public var halfLifeDays: Double?
        /// The prior knows nothing of own inputs, so each fusion begins with so many trees that read only those.
        public var ownTrees = 0
        /// Alerts that analysts can handle each day.
        public var alertsPerDay = 100.0
        /// If set, the costs determine the thresholds, not `alertsPerDay` and `blockProbability`.
        public var costs: DecisionThresholds.Costs?
        /// Payments with at least this probability of fraud are blocked.
        public var blockProbability: Float = 0.9
        /// False: one thread does all the work.
        public var usesAllProcessors = true
        /// A model without own inputs to begin with. The new one knows its attacks, also if the labels have none of them.
        public var prior: DetectionModel?
        /// With fewer known frauds the prior's forest and transformer stay.
        public var fraudsForTransformer = 300
        /// For `DecisionThresholds`. Nil: it follows from how common fraud is.
        public var doubtfulProbability: Float?
        public var clearProbability: Float = 0.5

        fileprivate var isPortable = false

        public init() {
            fusion.trees = 150
            fusion.learningRate = 0.07
            // Many features are similar. With fewer columns per tree the trees differ more, and their mean is more
            // stable.
            fusion.columnShare = 0.3
            // A dozen frauds that the prior finds harmless must be enough for a leaf.
            (fusion.minimumChildWeight, fusion.l2) = (0.02, 8)
            fusion.directions = MonotonicConstraints.directions
        }

        /// For a model that judges businesses which it has never seen.
        public mutating func makePortable() {
            (fusion.columns, fusion.minimumChildWeight, fusion.l2) = (MonotonicConstraints.portableColumns, 10, 30)
            (fusions, fusion.trees, fusion.columnShare, forest.trees) = (1, 160, 0.5, 24)
            fusion.learningRate = 0.2
            (transformerDays, transformer.epochs, isPortable) = (365, 12, true)
            // Its probabilities are those of an average business, so it must be surer than a cluster's own model.
            (doubtfulProbability, clearProbability, blockProbability) = (0.3, 0.75, 0.98)
        }
    }

    /// Called with the finished share, 0...1, and the current step.
    public typealias Progress = (_ fraction: Double, _ text: String) -> Void

    static let leastGenuine = 200

    public let options: Options

    public init(_ options: Options = Options()) { self.options = options }

    /// Throws if there are too few known frauds or genuine payments.
    public func train(
        _ samples: TrainingSamples, name: String, createdAtMicroseconds: Int64 = 0, progress: Progress = { _, _ in }
    ) throws(TrainingError) -> DetectionModel {
        try fit(samples, name: name, createdAtMicroseconds: createdAtMicroseconds, progress: progress).model
    }

    struct Fit {
        var model: DetectionModel
        /// For each tested row, from trees that were not trained on the row's fold.
        var probabilities: [Float]
        let warnings: [String]
        /// The prior's trees in the model count so much, and give the tested rows these margins.
        let priorWeight: Float
        let priorMargins: [Float]
    }

    /// - Parameter testing: the rows for calibration and thresholds; nil: those of the training.
    func fit(
        _ samples: TrainingSamples, name: String, createdAtMicroseconds: Int64,
        testing: TrainingSamples.Selection? = nil, progress: Progress = { _, _ in }
    ) throws(TrainingError) -> Fit {
        let frauds = samples.fraudCount
        let genuine = samples.labels.count { $0 == .genuine }
        guard frauds >= 20, genuine >= Self.leastGenuine else {
            throw TrainingError(
                "\(frauds) known frauds and \(genuine) known genuine payments are too few to learn from; "
                    + "20 and \(Self.leastGenuine) are the least")
        }
        progress(0, "forest")
        let hasFewFrauds = frauds < options.fraudsForTransformer
        // The prior's trees were fitted to the scores of its own forest.
        let forest = (hasFewFrauds ? options.prior?.forest : nil) ?? forest(samples)
        let genuineRows = min(options.fusionRows, max(options.genuinePerFraud * frauds, 8_000))
        let learnt = samples.selection(genuine: genuineRows, halfLifeDays: options.halfLifeDays)
        let tested = testing ?? learnt
        let (transformer, logits) = self.transformer(samples, learnt.rows + tested.rows, isKept: hasFewFrauds, progress)
        let trainer = ModelTrainer(fusionOptions(for: samples, learnt.rows, hasFewFrauds: hasFewFrauds))
        let chosen = options.isPortable ? .empty : samples.selectInputs()
        let priorWeight: Float = hasFewFrauds ? 1 : 0.3
        let prior = options.prior?.fusion.scaled(by: priorWeight).widened(
            to: FusionColumns.count + 2 * chosen.indexes.count)
        @Sendable func examples(_ part: TrainingSamples.Selection, _ inputs: [OwnInput]) -> BoostedTreesTrainer.Examples
        {
            var examples = BoostedTreesTrainer.Examples(
                table: samples.fusionTable(part.rows, forest: forest, logits: logits, inputs: inputs),
                labels: part.rows.map { samples.labels[$0] == .fraud ? 1 : 0 }, weights: part.weights)
            examples.offsets = prior?.margins(examples.table)
            return examples
        }
        progress(0.7, "calibration")
        let fitted = trainer.crossFittedMargins(
            samples, chosen, learnt: learnt, tested: tested, folds: frauds < 300 ? 5 : hasFewFrauds ? 3 : options.folds,
            examples)
        let inputs = samples.ownInputs(chosen, learntFrom: learnt)
        let all = examples(learnt, inputs)
        let labels: [UInt8] = tested.rows.map { samples.labels[$0] == .fraud ? 1 : 0 }
        let weights = tested.weights
        let (trust, margins) = prior == nil ? (1, fitted.own) : blend(fitted.own, prior: fitted.prior, labels: labels)
        let calibration = Calibration(fitting: margins, labels: labels, weights: weights)
        let probabilities = margins.map(calibration.probability)
        progress(0.82, "fusion")
        let own = BoostedTrees(
            averaging: concurrently(options.fusions) { trainer.fusion(all, seed: options.seed &* 1000 &+ UInt64($0)) })
        let thresholds =
            options.costs.map { DecisionThresholds(costs: $0) }
            ?? DecisionThresholds(
                alertsPerDay: options.alertsPerDay, probabilities: probabilities, weights: weights, days: samples.days,
                block: options.blockProbability)
        // Very many frauds are thinned out too.
        let allFrauds = tested.filter(samples.isKnownFraud).rows.reduce(0) { $0 + samples.weights[$1] }
        let doubtful = options.doubtfulProbability ?? min(5 * allFrauds / weights.reduce(0, +), 0.1)
        let ranking = Ranking(scores: margins, isFraud: labels.map { $0 == 1 })
        var metrics: [String: Double] = [:]
        metrics["cross_fitted_auc"] = ranking.areaUnderROC
        metrics["cross_fitted_ap"] = ranking.averagePrecision
        let header = ModelHeader(
            name: name, createdAtMicroseconds: createdAtMicroseconds, trainedFromMicroseconds: samples.times.min() ?? 0,
            trainedToMicroseconds: (samples.times.max() ?? 0) + 1, rows: genuine + frauds, frauds: frauds,
            seeds: [options.seed], metrics: metrics)
        let model = DetectionModel(
            header: header, forest: forest, transformer: transformer,
            fusion: prior?.adding(own.scaled(by: trust)) ?? own,
            calibration: calibration, thresholds: thresholds.with(doubtful: doubtful, clear: options.clearProbability),
            ownInputs: inputs)
        return Fit(
            model: model.withoutUnreadInputs(), probabilities: probabilities, warnings: chosen.warnings,
            priorWeight: priorWeight, priorMargins: fitted.prior)
    }

    // MARK: - Forest

    /// Columns that compare a payment with its user's past. With merchants' columns every busy shop would be an
    /// anomaly.
    private static let forestColumns = [
        Feature.ratioToMean, .amountZ, .ratioToMax, .highCount7d, .highCount14d, .meanRatio24h, .gapRatio,
        .smallCount1h,
        .newMerchants24h, .countryIsNew, .deviceIsNew, .currencyIsNew,
    ].map { Int($0.rawValue) }.sorted()

    private func forest(_ samples: TrainingSamples) -> IsolationForest {
        let step = max(1, (samples.count + options.forestRows - 1) / options.forestRows)
        let table = step == 1 ? samples.table : samples.table.rows(at: stride(from: 0, to: samples.count, by: step))
        var forestOptions = options.forest
        forestOptions.seed = options.seed
        return IsolationForest(training: table, options: forestOptions, used: Self.forestColumns)
    }

    // MARK: - Transformer

    /// With a logit for each row, from a transformer that was not trained on the row's user or attack.
    private func transformer(_ samples: TrainingSamples, _ rows: [Int], isKept: Bool, _ progress: Progress) -> (
        Transformer, [Float]
    ) {
        if isKept, let kept = options.prior?.transformer { return (kept, samples.logits(of: rows, by: kept)) }
        let sequences = samples.sequences(learntFrom: transformerStart(samples))
        let learner = transformerTrainer(usesMerchantLabels: !options.isPortable)
        let victims = samples.foldsOfVictims(count: options.folds)
        let logits = learner.crossFittedLogits(sequences, folds: options.folds, assigned: victims) { fold, state in
            progress(
                0.01 + 0.37 * (Double(fold) + state.share) / Double(options.folds),
                "transformer, part \(fold + 1) of \(options.folds), epoch \(state.epoch)")
        }
        let transformer = learner.train(sequences) {
            progress(0.38 + 0.32 * $0.share, "transformer, epoch \($0.epoch)")
        }
        return (transformer, samples.byRow(logits))
    }

    private func transformerStart(_ samples: TrainingSamples) -> Int64 {
        let frauds = samples.times.indices.filter(samples.isKnownFraud).map { samples.times[$0] }
        let first = frauds.sorted().suffix(options.fraudsForTransformer).first ?? 0
        return first - Int64(options.transformerDays) * CalendarDay.microseconds
    }

    private func transformerTrainer(usesMerchantLabels: Bool) -> TransformerTrainer {
        var transformerOptions = options.transformer
        transformerOptions.seed = options.seed
        transformerOptions.usesAllProcessors = options.usesAllProcessors
        transformerOptions.configuration = Transformer.Configuration(usesMerchantLabels: usesMerchantLabels)
        if options.isPortable { transformerOptions.configuration.blocks = 1 }
        return TransformerTrainer(transformerOptions)
    }

    /// A transformer without the merchants' labels, to measure what the order and timing of a user's payments
    /// contribute.
    package func userOnlyTransformer(_ samples: TrainingSamples, progress: (Double) -> Void) -> Transformer {
        transformerTrainer(usesMerchantLabels: false)
            .train(samples.sequences(learntFrom: transformerStart(samples))) { progress($0.share) }
    }

    // MARK: - Fusion

    private func fusionOptions(for samples: TrainingSamples, _ rows: [Int], hasFewFrauds: Bool) -> Options {
        var options = options
        guard !options.isPortable else { return options }
        // Many frauds say more than other businesses do. But a rule's points never lower a score.
        if !hasFewFrauds { options.fusion.directions = [FusionColumns.rulesScore: 1] }
        let calendars = samples.calendarColumns(in: rows.filter { samples.labels[$0] == .genuine })
        options.fusion.columns = Set(0..<FusionColumns.count + 2 * samples.own.count).subtracting(calendars)
        return options
    }

    /// For each tested row the prior's margin, and what trees add to it that were trained on the other folds.
    private func crossFittedMargins(
        _ samples: TrainingSamples, _ chosen: InputSelection, learnt: TrainingSamples.Selection,
        tested: TrainingSamples.Selection, folds count: Int,
        _ examples: @Sendable (TrainingSamples.Selection, [OwnInput]) -> BoostedTreesTrainer.Examples
    ) -> (prior: [Float], own: [Float]) {
        let folds = samples.folds(count: count)
        let parts = concurrently(count) { fold in
            let inside = learnt.filter { folds[$0] != fold }
            let inputs = samples.ownInputs(chosen, learntFrom: inside)
            let trees = fusion(examples(inside, inputs), seed: options.seed)
            let outside = examples(tested.filter { folds[$0] == fold }, inputs)
            return (prior: outside.offsets, own: trees.margins(outside.table))
        }
        var margins: (prior: [Float], own: [Float]) = ([], [])
        var next = [Int](repeating: 0, count: count)
        for fold in tested.rows.lazy.map({ folds[$0] }) {
            margins.prior.append(parts[fold].prior?[next[fold]] ?? 0)
            margins.own.append(parts[fold].own[next[fold]])
            next[fold] += 1
        }
        return margins
    }

    /// Finds how much of the new trees to add to the prior: with few frauds a part is often best. The prior stays, so
    /// that it still knows the frauds of which the labels have none.
    private func blend(_ own: [Float], prior: [Float], labels: [UInt8]) -> (trust: Float, margins: [Float]) {
        let isFraud = labels.map { $0 == 1 }
        let before = Ranking(scores: prior, isFraud: isFraud).averagePrecision ?? 0
        let blends = [1, 0.7, 0.45, 0.2].map { (trust: Float) in
            let blend = zip(own, prior).map { trust * $0 + $1 }
            return (
                trust: trust, margins: blend,
                gain: (Ranking(scores: blend, isFraud: isFraud).averagePrecision ?? 0) - before
            )
        }
        // Nearly all of the best gain is enough: the calibration of a small part magnifies what the prior gets wrong.
        let best = blends.first { blend in blends.allSatisfy { blend.gain >= min(0.9 * $0.gain, $0.gain) } }!
        return (best.trust, best.margins)
    }

    private func fusion(_ examples: BoostedTreesTrainer.Examples, seed: UInt64) -> BoostedTrees {
        var fusionOptions = options.fusion
        fusionOptions.seed = seed
        if options.ownTrees > 0, examples.table.columns.count > FusionColumns.count {
            var ownOptions = fusionOptions
            ownOptions.columns = Set(FusionColumns.count..<examples.table.columns.count)
            ownOptions.columnShare = 0.8
            ownOptions.trees = options.ownTrees
            let first = BoostedTreesTrainer(ownOptions).train(examples)
            var rest = examples
            rest.offsets = first.margins(examples.table).enumerated().map { $1 + (examples.offsets?[$0] ?? 0) }
            return first.adding(BoostedTreesTrainer(fusionOptions).train(rest))
        }
        var trees = BoostedTreesTrainer(fusionOptions).train(examples)
        guard options.isPortable else { return trees }
        // The transformer reads amounts and hours as they are, so half of the trees do without it. Each business has its
        // own rules, so their points only add to what the others have found.
        fusionOptions.columns?.formUnion([FusionColumns.forestScore, FusionColumns.transformerLogit])
        trees = BoostedTrees(averaging: [trees, BoostedTreesTrainer(fusionOptions).train(examples)])
        var rest = examples
        rest.offsets = trees.margins(examples.table)
        (fusionOptions.columns, fusionOptions.columnShare) = (Set(Feature.count..<FusionColumns.count), 0.7)
        fusionOptions.trees = 16
        return trees.adding(BoostedTreesTrainer(fusionOptions).train(rest))
    }

    /// Runs independent work on all processors. The results are in order, and the same on any number of them.
    private func concurrently<Value: Sendable>(_ count: Int, _ work: @Sendable (Int) -> Value) -> [Value] {
        let values = Mutex<[Value?]>(Array(repeating: nil, count: count))
        perform(count, concurrently: options.usesAllProcessors) { piece in
            let value = work(piece)
            values.withLock { $0[piece] = value }
        }
        return values.withLock { $0.compactMap(\.self) }
    }
}

/// Runs independent work on all processors, or in order on the caller's thread.
func perform(_ iterations: Int, concurrently: Bool, _ work: @Sendable (Int) -> Void) {
    if concurrently {
        DispatchQueue.concurrentPerform(iterations: iterations, execute: work)
    } else {
        for iteration in 0..<iterations { work(iteration) }
    }
}
