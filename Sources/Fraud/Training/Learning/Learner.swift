public import API
public import Detection

/// Decides when a cluster trains a model on its own payments, when that model takes over, and when it is taken back.
///
/// A new model takes over if it wins a `ModelTrial` against both the active model and the one that ships. Otherwise it
/// scores in the shadow, where later payments may still speak for it. Later payments may also show that the model before it
/// was better.
public struct Learner: Sendable {
    public struct Options: Sendable {
        /// Known frauds that the first training needs.
        public var firstFrauds = LearningStep.firstFrauds
        /// The next training needs this many times as many.
        public var growth = 1.5
        /// …or, when so many days have passed, a tenth more.
        public var patienceDays = 14
        /// Models are compared by what they would put into this budget.
        public var limit = AlertLimit.standard
        /// Days after which a payment without a label counts as honest; nil: by the delays of the labels so far.
        public var presumedDays: Int?
        /// Its `prior` is the model that ships.
        public var trainer = ModelTrainer.Options()

        public init() {
            // A node trains often, and with little processor time.
            trainer.fusions = 2
            trainer.fusion.trees = 80
            trainer.genuinePerFraud = 15
            trainer.fraudsForTransformer = 3_000
            // Nobody checks the result, and it has to follow changing fraud.
            trainer.blockProbability = Evidence.blockProbability
            trainer.halfLifeDays = 45
            trainer.ownTrees = 30
        }
    }

    public struct Models: Sendable {
        public var active: DetectionModel?
        public var shadow: DetectionModel?
        /// A newer one of a learner that was put aside. It is not trained again from the same labels.
        public var rejected: DetectionModel?
        /// The one that the active model has replaced, if that is a learner's.
        public var previous: DetectionModel?

        public init(active: DetectionModel?, shadow: DetectionModel? = nil) {
            self.active = active
            self.shadow = shadow
        }

        public var all: [DetectionModel] { [active, shadow, rejected, previous].compactMap(\.self) }

        /// Why a learner must leave these models alone.
        public var obstacle: String? {
            if let shadow, !Learner.made(shadow) {
                return "somebody has put the model \(shadow.header.id) into the shadow"
            }
            guard let active, active.isImported else { return nil }
            return "the model \(active.header.id) is from LightGBM, and only a person replaces it"
        }
    }

    public struct Step: Sendable {
        public var action: LearningStep.Action
        public var detail: String
        /// A new one, for `shadow` and `replace`.
        public var model: DetectionModel?
        /// The better model must not take over by itself.
        public var needsPerson = false
        /// About the new model's inputs.
        public var warnings: [String] = []
    }

    public let options: Options
    /// The name of the model that ships, which has not seen any of the cluster's payments.
    private static let shippedName = "default"
    private static let namePrefix = "learned "

    /// Whether a learner has trained the model.
    package static func made(_ model: DetectionModel) -> Bool { model.header.name.hasPrefix(namePrefix) }

    public init(_ options: Options = Options()) { self.options = options }

    /// - Parameters:
    ///   - samples: the payments so far, with the labels known now.
    ///   - now: microseconds since 1970, of the same clock as the payments'.
    public func next(_ samples: consuming TrainingSamples, _ models: Models, now: Int64) throws(TrainingError) -> Step {
        if let obstacle = models.obstacle { return Step(action: .wait, detail: obstacle) }
        // A stored model may have the time of a mistyped label as the time of its training.
        func isFromFuture(_ model: DetectionModel) -> Bool { model.header.createdAtMicroseconds > now + days(2) }
        if let shadow = models.shadow, isFromFuture(shadow) {
            return Step(action: .drop, detail: "its training is dated in the future")
        }
        let evidence = evidence(samples, active: models.active, now: now)
        let own = models.active.flatMap { $0.header.name == Self.shippedName || isFromFuture($0) ? nil : $0 }
        let last = (models.shadow ?? models.rejected ?? own).flatMap { isFromFuture($0) ? nil : $0 }
        let learntUntil = own?.header.createdAtMicroseconds
        let reason =
            reasonToWait(evidence, after: last, isUrgent: own == nil && models.rejected == nil)
            ?? ModelTrial.shortage(in: evidence.payments(since: learntUntil))
        guard let reason else { return try train(evidence, active: models.active, learntUntil: learntUntil) }
        // After the training, which must go on if people refuse to take a model back.
        if let step = checkActive(models, evidence) { return step }
        guard let shadow = models.shadow else { return Step(action: .wait, detail: reason) }
        let later = evidence.after(shadow.header.createdAtMicroseconds)
        var step = contest(shadow, later.scores(of: shadow), later, active: models.active)
        if step.action == .wait {
            step.detail = "\(reason). The model in the shadow, since its training: \(step.detail)"
        }
        return step
    }

    private func evidence(_ samples: consuming TrainingSamples, active: DetectionModel?, now: Int64) -> Evidence {
        samples.trim()
        let payments = samples.weights.reduce(0) { $0 + Double($1) }
        let delays = samples.labelDelays(at: now, presumedDays: options.presumedDays)
        samples.presumeGenuine(at: now, delays)
        if let active { samples.keepBlocks(of: active) }
        // Only the few good payments with the highest scores count, so a trial needs more rows than a training.
        let selection = samples.selection(genuine: options.trainer.fusionRows)
        let share =
            switch options.limit {
            case .perThousand(let alerts): Double(alerts) / 1_000
            case .perDay(let alerts): min(Double(alerts) * samples.days / max(payments, 1), 0.1)
            }
        let recency = options.trainer.halfLifeDays.map(samples.recency)
        return Evidence(
            samples: samples, selection: selection, delays: delays, now: now, alertShare: share, recency: recency)
    }

    /// Nil unless the active model has turned out worse than the one before it.
    private func checkActive(_ models: Models, _ evidence: Evidence) -> Step? {
        guard let active = models.active, let previous = models.previous, !previous.isImported else { return nil }
        let later = evidence.after(active.header.createdAtMicroseconds)
        let trial = later.trial(later.scores(of: active), against: later.scores(of: previous))
        return trial.isLost ? Step(action: .rollBack, detail: "since its training \(trial)") : nil
    }

    /// - Parameter learntUntil: when the active model was trained on this cluster's payments.
    private func train(_ evidence: Evidence, active: DetectionModel?, learntUntil: Int64?) throws(TrainingError) -> Step
    {
        var fit = try ModelTrainer(options.trainer).fit(
            evidence.samples, name: Self.namePrefix + "\(CalendarDay(atMicroseconds: evidence.now))",
            createdAtMicroseconds: evidence.now, testing: evidence.selection)
        var shippedScores: [Float]?
        // Not the active model: it has seen these payments, and would pass its errors on to all that follow.
        if let shipped = options.trainer.prior {
            let scores = evidence.scores(of: shipped)
            ShippedFloor(shipped: shipped, scores: scores, evidence: evidence).apply(to: &fit)
            fit.model = fit.model.with(
                evidence.thresholds(fit.model.thresholds, fit.probabilities, like: shipped.thresholds, scores))
            shippedScores = scores
        }
        var step = contest(
            fit.model, fit.probabilities, evidence, active: active, since: learntUntil, shippedScores: shippedScores)
        step.action = step.action == .activate ? .replace : .shadow
        step.model = fit.model
        step.warnings = fit.warnings
        return step
    }

    /// The step is `activate` or `wait`.
    ///
    /// - Parameter shippedScores: nil unless they are known already.
    private func contest(
        _ model: DetectionModel, _ scores: [Float], _ evidence: Evidence, active: DetectionModel?, since: Int64? = nil,
        shippedScores: [Float]? = nil
    ) -> Step {
        let isShippedActive = options.trainer.prior?.header.id == active?.header.id
        let activeScores = (isShippedActive ? shippedScores : nil) ?? evidence.scores(of: active)
        let trial = evidence.trial(scores, against: activeScores, since: since)
        guard trial.isWon else { return Step(action: .wait, detail: "\(trial)") }
        if let shipped = options.trainer.prior, !isShippedActive {
            let second = evidence.trial(scores, against: shippedScores ?? evidence.scores(of: shipped))
            guard second.isWon else { return Step(action: .wait, detail: "beside the model that ships \(second)") }
        }
        guard let doubt = active.flatMap({ releasedBlocks(of: $0, by: model, evidence.samples) }) else {
            return Step(action: .activate, detail: "\(trial)")
        }
        return Step(action: .activate, detail: "\(doubt), but \(trial)", needsPerson: true)
    }

    /// Nil unless the model is unsure of much that the active one has blocked. One large card test must not hide that.
    private func releasedBlocks(of active: DetectionModel, by model: DetectionModel, _ samples: TrainingSamples)
        -> String?
    {
        let blocks = samples.blocks(of: active)
        let released = zip(blocks, samples.probabilities(of: blocks, by: model)).filter { $1 < model.thresholds.clear }
            .map(\.0)
        func victims(_ rows: [Int]) -> Int { Set(rows.map { samples.facts[$0].victim }).count }
        func isMuch(_ part: Int, of all: Int) -> Bool { part >= 5 && 5 * part > all }
        guard isMuch(released.count, of: blocks.count) || isMuch(victims(released), of: victims(blocks)) else {
            return nil
        }
        return "it might approve \(released.count) of \(blocks.count) payments that were blocked"
    }

    /// Nil if so many known frauds are enough for a first training.
    public func shortage(ofFrauds frauds: Int) -> String? {
        frauds < options.firstFrauds ? "\(frauds) known frauds; the first training needs \(options.firstFrauds)" : nil
    }

    /// - Parameter isUrgent: the cluster has no model of its own yet.
    private func reasonToWait(_ evidence: Evidence, after last: DetectionModel?, isUrgent: Bool) -> String? {
        let samples = evidence.samples
        let frauds = samples.fraudCount
        let genuine = samples.labels.count { $0 == .genuine }
        if let shortage = shortage(ofFrauds: frauds) { return shortage }
        guard genuine >= ModelTrainer.leastGenuine else {
            return "\(genuine) payments count as genuine so far, with reports of fraud expected after about "
                + "\(evidence.delays.medianDays) days (learning.presumed_days); a training needs \(ModelTrainer.leastGenuine)"
        }
        guard let header = last?.header else { return nil }
        let isOld = evidence.now - header.createdAtMicroseconds > days(options.patienceDays)
        let needed = Int((Double(header.frauds) * (isOld || isUrgent ? 1.1 : options.growth)).rounded(.up))
        // Old frauds leave the samples as new ones come, so in a steady business their number does not grow.
        let new = samples.facts.indices.count {
            samples.isKnownFraud($0) && samples.facts[$0].labelTime! > header.createdAtMicroseconds
        }
        let all = max(frauds, header.frauds + new)
        return all >= needed ? nil : "\(all) known frauds; the next training needs \(needed)"
    }

    private func days(_ count: Int) -> Int64 { Int64(count) * CalendarDay.microseconds }
}
