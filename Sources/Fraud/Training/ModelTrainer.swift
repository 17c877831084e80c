import Basics
public import Detection
import Dispatch
import Synchronization

/// Trains a model: the isolation forest without labels, the transformer and the fusion with the known labels, the
/// calibration and the thresholds on margins of rows that the fusion was not trained on.
public struct ModelTrainer: Sendable {
    public struct Options: Sendable {
        public var seed: UInt64 = 1
        /// Folds of users for cross-fitting, at least 2.
        public var folds = 2
        public var forest = IsolationForest.Options()
        /// The maximum of rows for the forest.
        public var forestRows = 100_000
        public var transformer = TransformerTrainer.Options()
        /// The transformer is trained on the last days of the window, at most this many.
        public var transformerDays = 28
        public var fusion = BoostedTreesTrainer.Options()
        /// The result is the average of this many fusions with different seeds.
        public var fusions = 4
        /// The maximum of rows for the fusion.
        public var fusionRows = 250_000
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
        /// With fewer known frauds the prior's transformer stays.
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
            fusion.directions = CommonSense.directions
        }

        /// For a model that judges businesses which it has never seen.
        public mutating func makePortable() {
            (fusion.columns, fusion.minimumChildWeight, fusion.l2) = (CommonSense.portableColumns, 10, 30)
            (fusions, fusion.trees, fusion.columnShare, forest.trees) = (1, 160, 0.5, 24)
            fusion.learningRate = 0.1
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

    /// With its rows, and what trees say of each that were not trained on the row's user.
    typealias Fit = (model: DetectionModel, rows: [Int], weights: [Float], probabilities: [Float])

    func fit(
        _ samples: TrainingSamples, name: String, createdAtMicroseconds: Int64, progress: Progress
    ) throws(TrainingError) -> Fit {
        let frauds = samples.fraudCount
        let genuine = samples.labels.count { $0 == .genuine }
        guard frauds >= 20, genuine >= Self.leastGenuine else {
            throw TrainingError(
                "\(frauds) known frauds and \(genuine) known genuine payments are too few to learn from; "
                    + "20 and \(Self.leastGenuine) are the least")
        }
        progress(0, "forest")
        let forest = forest(samples)
        let hasFewFrauds = frauds < options.fraudsForTransformer
        let (transformer, logits) = self.transformer(samples, isKept: hasFewFrauds, progress)
        // More genuine payments would only cost time.
        let (rows, weights) = samples.chosenRows(maximum: min(options.fusionRows, 400 * frauds))
        let labels: [UInt8] = rows.map { samples.labels[$0] == .fraud ? 1 : 0 }
        // Many frauds say more than other businesses and common sense do. But a rule's points never lower a score.
        var freer = options
        freer.fusion.directions = [FusionColumns.rulesScore: 1]
        let trainer = hasFewFrauds || options.isPortable ? self : ModelTrainer(freer)
        let selection = options.isPortable ? .empty : samples.selectInputs()
        let prior = options.prior?.fusion.scaled(by: hasFewFrauds ? 1 : 0.3).widened(
            to: FusionColumns.count + 2 * selection.indexes.count)
        @Sendable func examples(_ inputs: [OwnInput]) -> BoostedTreesTrainer.Examples {
            let table = samples.fusionTable(rows, forest: forest, logits: logits, inputs: inputs)
            var examples = BoostedTreesTrainer.Examples(table: table, labels: labels, weights: weights)
            examples.offsets = prior?.margins(table)
            return examples
        }
        progress(0.7, "calibration")
        let fitted = trainer.crossFittedMargins(
            users: rows.map { samples.users[$0] }, folds: hasFewFrauds ? 5 : options.folds
        ) {
            examples(samples.ownInputs(selection, learntFrom: $0.map { rows[$0] }))
        }
        let inputs = samples.ownInputs(selection, learntFrom: rows)
        let all = examples(inputs)
        let (trust, margins) = blend(fitted, all)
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
        let doubtful = options.doubtfulProbability ?? min(5 * Float(frauds) / Float(frauds + genuine), 0.1)
        // The fusion's results on the window's payments if it is not trained on their users.
        let ranking = Ranking(scores: margins, isFraud: labels.map { $0 == 1 })
        var metrics: [String: Double] = [:]
        metrics["cross_fitted_auc"] = ranking.areaUnderROC
        metrics["cross_fitted_ap"] = ranking.averagePrecision
        let header = ModelHeader(
            name: name, createdAtMicroseconds: createdAtMicroseconds, trainedFromMicroseconds: samples.times.first ?? 0,
            trainedToMicroseconds: (samples.times.last ?? 0) + 1, rows: genuine + frauds, frauds: frauds,
            seeds: [options.seed], metrics: metrics)
        let model = DetectionModel(
            header: header, forest: forest, transformer: transformer,
            fusion: prior?.adding(own.scaled(by: trust)) ?? own,
            calibration: calibration, thresholds: thresholds.with(doubtful: doubtful, clear: options.clearProbability),
            ownInputs: inputs)
        return (model.withoutUnreadInputs(), rows, weights, probabilities)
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

    /// With a logit for each row, from a transformer that was not trained on the row's user.
    private func transformer(_ samples: TrainingSamples, isKept: Bool, _ progress: Progress) -> (Transformer, [Float]) {
        if isKept, let kept = options.prior?.transformer { return (kept, samples.logits(by: kept)) }
        let sequences = samples.sequences(learntFrom: transformerStart(samples))
        let learner = transformerTrainer(usesMerchantLabels: !options.isPortable)
        let logits = learner.crossFittedLogits(sequences, folds: options.folds) { fold, state in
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
        (samples.times.last ?? 0) - Int64(options.transformerDays) * CalendarDay.microseconds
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

    /// The margin of each row from a fusion that was not trained on the row's user.
    /// - Parameter examples: gives all rows, as they look with the labels of the named ones alone.
    private func crossFittedMargins(
        users: [UInt64], folds count: Int, _ examples: @Sendable ([Int]) -> BoostedTreesTrainer.Examples
    ) -> [Float] {
        let folds = users.map { TransformerTrainer.fold(of: $0, folds: count) }
        let parts = concurrently(count) { fold in
            let inside = folds.indices.filter { folds[$0] != fold }
            let outside = folds.indices.filter { folds[$0] == fold }
            let all = examples(inside)
            let margins = fusion(all.rows(at: inside), seed: options.seed).margins(all.table.rows(at: outside))
            return (rows: outside, margins: zip(outside, margins).map { $1 + (all.offsets?[$0] ?? 0) })
        }
        var margins = [Float](repeating: 0, count: users.count)
        for part in parts {
            for (row, margin) in zip(part.rows, part.margins) { margins[row] = margin }
        }
        return margins
    }

    /// Finds how much of the new trees to add to the prior: with few frauds a part is often best. The prior stays, so
    /// that it still knows the frauds of which the labels have none.
    private func blend(_ margins: [Float], _ examples: BoostedTreesTrainer.Examples) -> (trust: Float, margins: [Float])
    {
        guard let prior = examples.offsets else { return (1, margins) }
        let isFraud = examples.labels.map { $0 == 1 }
        let before = Ranking(scores: prior, isFraud: isFraud).averagePrecision ?? 0
        let blends = [1, 0.7, 0.45, 0.2].map { (trust: Float) in
            let blend = zip(margins, prior).map { trust * $0 + (1 - trust) * $1 }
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
