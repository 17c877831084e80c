import API
public import Detection

/// Decides when a cluster trains a model on its own payments, and when that model takes over.
///
/// A new model takes over if it wins a `ModelTrial` on the labels that the active one has not learned from. Otherwise it
/// scores in the shadow, where later labels may still speak for it.
public struct Learner: Sendable {
    public struct Options: Sendable {
        /// Known frauds that the first training needs.
        public var firstFrauds = LearningStep.firstFrauds
        /// The next training needs this many times as many.
        public var growth = 1.5
        /// …or, when so many days have passed, a tenth more.
        public var patienceDays = 14
        /// The share of payments that analysts look at: models are compared by what they would put there.
        public var alertShare = 0.005
        public var trainer = ModelTrainer.Options()

        public init() {}
    }

    public enum Step: Sendable {
        /// Nothing to do for now, and why.
        case wait(String)
        /// Put this new model in the shadow.
        case shadow(DetectionModel, ModelTrial)
        /// This new model is better.
        case replace(DetectionModel, ModelTrial)
        /// The model in the shadow is better.
        case activate(ModelTrial)
        /// It can't be compared.
        case drop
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
    ///   - shadow: the model in the shadow, if a learner has put it there.
    ///   - rejected: a newer one of a learner that a person has put aside. It is not trained again from the same labels.
    ///   - now: microseconds since 1970, of the same clock as the payments'.
    public func next(
        _ samples: TrainingSamples, active: DetectionModel?, shadow: DetectionModel?, rejected: DetectionModel? = nil,
        now: Int64,
        progress: ModelTrainer.Progress = { _, _ in }
    ) throws(TrainingError) -> Step {
        var samples = samples
        samples.presumeGenuine(at: now)
        // Version 0.2 took the time of a mistyped label for the time of a training.
        if let shadow, shadow.header.createdAtMicroseconds > now + days(2) { return .drop }
        let own = active.flatMap {
            $0.header.name == Self.shippedName || $0.header.createdAtMicroseconds > now + days(2) ? nil : $0
        }
        guard
            let reason = reasonToWait(
                samples, after: shadow ?? rejected ?? own, isUrgent: own == nil && rejected == nil, now)
        else {
            let fit = try ModelTrainer(options.trainer).fit(
                samples, name: Self.namePrefix + "\(CalendarDay(atMicroseconds: now))", createdAtMicroseconds: now,
                progress: progress)
            let payments = unseen(samples, fit.rows, fit.weights, by: own, active) { $0.map { fit.probabilities[$0] } }
            let trial = ModelTrial(payments, share: options.alertShare)
            let thresholds = active.map { ModelTrial.thresholds(fit.model.thresholds, after: $0.thresholds, payments) }
            let model = thresholds.map(fit.model.with) ?? fit.model
            return trial.isWon(byMoreThan: 0.1) ? .replace(model, trial) : .shadow(model, trial)
        }
        guard let shadow else { return .wait(reason) }
        let (rows, weights) = samples.chosenRows(maximum: options.trainer.fusionRows)
        let payments = unseen(samples, rows, weights, by: shadow, active) {
            samples.probabilities(of: $0.map { rows[$0] }, by: shadow)
        }
        let trial = ModelTrial(payments, share: options.alertShare)
        // It is asked again and again, so chance would give it a small lead sooner or later.
        if trial.isWon(byMoreThan: 0.25 * Double(trial.frauds).squareRoot()) { return .activate(trial) }
        return .wait("\(reason). The model in the shadow, by the labels since its training: \(trial)")
    }

    /// Those of the rows that `model` can't have learned from. Without an active model the rules' points compete.
    /// - Parameter scores: gives the new model's, for positions in `rows`.
    private func unseen(
        _ samples: TrainingSamples, _ rows: [Int], _ weights: [Float], by model: DetectionModel?,
        _ active: DetectionModel?, scores: ([Int]) -> [Float]
    ) -> [ModelTrial.Payment] {
        let time = model?.header.createdAtMicroseconds ?? .min
        let places = rows.indices.filter { !samples.wasSettled(rows[$0], at: time) }
        let (fresh, new) = (places.map { rows[$0] }, scores(places))
        let old = active.map { samples.probabilities(of: fresh, by: $0) } ?? fresh.map { samples.points[$0] }
        return places.indices.map {
            ModelTrial.Payment(
                isFraud: samples.labels[fresh[$0]] == .fraud, weight: weights[places[$0]], new: new[$0], active: old[$0]
            )
        }
    }

    /// Nil if so many known frauds are enough for a first training.
    public func shortage(ofFrauds frauds: Int) -> String? {
        frauds < options.firstFrauds ? "\(frauds) known frauds; the first training needs \(options.firstFrauds)" : nil
    }

    /// - Parameter isUrgent: the cluster has no model of its own yet.
    private func reasonToWait(_ samples: TrainingSamples, after last: DetectionModel?, isUrgent: Bool, _ now: Int64)
        -> String?
    {
        let (frauds, genuine) = (samples.fraudCount, samples.labels.count { $0 == .genuine })
        if let shortage = shortage(ofFrauds: frauds) { return shortage }
        guard genuine >= ModelTrainer.leastGenuine else {
            return "\(genuine) payments count as genuine so far; a training needs \(ModelTrainer.leastGenuine)"
        }
        guard let last, last.header.createdAtMicroseconds <= now + days(2) else { return nil }
        let (known, trainedAt) = (last.header.frauds, last.header.createdAtMicroseconds)
        let isOld = now - trainedAt > days(options.patienceDays)
        let needed = Int((Double(known) * (isOld || isUrgent ? 1.1 : options.growth)).rounded(.up))
        // Old frauds leave the samples as new ones come, so in a steady business their number does not grow.
        let all = max(frauds, known + samples.rows(labelledAfter: trainedAt).count { samples.labels[$0] == .fraud })
        return all >= needed ? nil : "\(all) known frauds; the next training needs \(needed)"
    }

    private func days(_ count: Int) -> Int64 { Int64(count) * CalendarDay.microseconds }
}
