public import Detection

/// Decides when a cluster trains a model on its own payments, and when that model takes over.
///
/// A new model scores in the shadow first. It takes over when labels that came after its training show that it finds more
/// frauds than the active one, by more than chance.
public struct Learner: Sendable {
    public struct Options: Sendable {
        /// Known frauds that the first training needs.
        public var firstFrauds = 300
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
        case shadow(DetectionModel)
        /// The model in the shadow is better.
        case activate(ModelTrial)
        /// It is not, and has had its time.
        case drop(ModelTrial)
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
    ///   - now: microseconds since 1970, of the same clock as the payments'.
    public func next(
        _ samples: TrainingSamples, active: DetectionModel?, shadow: DetectionModel?, now: Int64,
        progress: ModelTrainer.Progress = { _, _ in }
    ) throws(TrainingError) -> Step {
        var samples = samples
        samples.presumeGenuine(before: now - 14 * CalendarDay.microseconds)
        if let shadow {
            // Version 0.2 took the time of a mistyped label for the time of a training.
            guard shadow.header.createdAtMicroseconds <= now + days(2) else { return .drop(ModelTrial()) }
            guard let active else { return .activate(ModelTrial()) }
            let comparison = ModelTrial(
                samples, active, shadow, labelledAfter: shadow.header.createdAtMicroseconds,
                share: options.alertShare)
            if comparison.isBetter { return .activate(comparison) }
            if comparison.isWorse || now - shadow.header.createdAtMicroseconds > days(options.patienceDays) {
                return .drop(comparison)
            }
            return .wait("the model in the shadow has not shown yet that it is better: \(comparison)")
        }
        if let reason = reasonToWait(samples, active, now) { return .wait(reason) }
        return .shadow(
            try ModelTrainer(options.trainer).train(
                samples, name: Self.namePrefix + "\(CalendarDay(atMicroseconds: now))", createdAtMicroseconds: now,
                progress: progress))
    }

    /// Nil if so many known frauds are enough for a first training.
    public func shortage(ofFrauds frauds: Int) -> String? {
        frauds < options.firstFrauds ? "\(frauds) known frauds; the first training needs \(options.firstFrauds)" : nil
    }

    private func reasonToWait(_ samples: TrainingSamples, _ active: DetectionModel?, _ now: Int64) -> String? {
        let frauds = samples.fraudCount
        if let shortage = shortage(ofFrauds: frauds) { return shortage }
        guard let active, active.header.name != Self.shippedName else { return nil }
        let (known, trainedAt) = (active.header.frauds, active.header.createdAtMicroseconds)
        guard trainedAt <= now + days(2) else { return nil }
        let isOld = now - trainedAt > days(options.patienceDays)
        let needed = Int((Double(known) * (isOld ? 1.1 : options.growth)).rounded(.up))
        // Old frauds leave the samples as new ones come, so in a steady business their number does not grow.
        let all = max(frauds, known + samples.rows(labelledAfter: trainedAt).count { samples.labels[$0] == .fraud })
        return all >= needed ? nil : "\(all) known frauds; the next training needs \(needed)"
    }

    private func days(_ count: Int) -> Int64 { Int64(count) * CalendarDay.microseconds }
}

/// What two models would have analysts look at, among payments whose labels neither knew when it was trained.
public struct ModelTrial: Sendable, Equatable, CustomStringConvertible {
    /// Frauds that both would have shown, or one of them.
    public private(set) var both = 0
    public private(set) var onlyActive = 0
    public private(set) var onlyShadow = 0

    /// Of a model that has no other to be compared with.
    init() {}

    /// - Parameter time: labels from before it don't count.
    init(
        _ samples: TrainingSamples, _ active: DetectionModel, _ shadow: DetectionModel, labelledAfter time: Int64,
        share: Double
    ) {
        let rows = samples.rows(labelledAfter: time)
        guard let first = rows.first else { return }
        let chosen = [active, shadow].map { samples.highest(by: $0, from: first, share: share) }
        for row in rows where samples.labels[row] == .fraud {
            switch (chosen[0].contains(row), chosen[1].contains(row)) {
            case (true, true): both += 1
            case (true, false): onlyActive += 1
            case (false, true): onlyShadow += 1
            case (false, false): break
            }
        }
    }

    /// One-sided sign test with an error of 5 %.
    public var isBetter: Bool { exceeds(onlyShadow, onlyActive) }
    public var isWorse: Bool { exceeds(onlyActive, onlyShadow) }

    private func exceeds(_ one: Int, _ other: Int) -> Bool {
        let (difference, sum) = (Double(one - other), Double(one + other))
        return sum >= 8 && difference > 1.645 * sum.squareRoot()
    }

    public var description: String {
        "\(onlyShadow) frauds only it would have shown, \(onlyActive) only the active one, \(both) both"
    }
}
