import Basics
import Detection
import Generator
import Testing
import Training

/// Payments of a small market with many frauds, all reported after two days.
private struct SmallCluster {
    private let payments: [LabelledPayment]
    static let start: Int64 = 1_735_689_600_000_000

    init() {
        var generator = PaymentGenerator(
            options: GeneratorOptions(seed: 4, users: 400, episodesPerThousandUsers: 12))
        payments = (0..<40).flatMap { _ in generator.nextDay() }.map { payment in
            LabelledPayment(
                event: payment.event, isFraud: payment.isFraud,
                labelledAtMicroseconds: payment.occurredAtMicroseconds + 2 * CalendarDay.microseconds)
        }
    }

    static func time(day: Int) -> Int64 { start + Int64(day) * CalendarDay.microseconds }

    /// What a node knows at the end of a day.
    func samples(day: Int) throws -> TrainingSamples {
        let now = Self.time(day: day)
        var source = RecordedHistory(
            payments.filter { $0.event.occurredAtMicroseconds < now }.map { payment in
                var payment = payment
                if payment.labelledAtMicroseconds! > now { payment.labelledAtMicroseconds = nil }
                return payment
            })
        var replay = HistoryReplay(users: 2_000, merchants: 2_000)
        var samples = TrainingSamples(rules: .standard, lists: ValueLists())
        try replay.run(
            &source, payment: { samples.append($0) },
            label: { samples.label($1, $0.verdict, atMicroseconds: $0.labelledAtMicroseconds) })
        return samples
    }
}

@Suite("A cluster trains on its own payments") struct LearnerTests {
    private func learner() -> Learner {
        var options = Learner.Options()
        options.alertShare = 0.03
        options.trainer.transformer.epochs = 2
        options.trainer.fusions = 1
        options.trainer.fusion.trees = 40
        return Learner(options)
    }

    @Test("It waits for frauds, trains, and lets the new model decide once labels speak for it")
    func life() throws {
        let cluster = SmallCluster()
        let learner = learner()
        // It says the same of every payment.
        let blank = try #require(
            try model(
                from: learner.next(cluster.samples(day: 25), active: nil, shadow: nil, now: SmallCluster.time(day: 25)))
        )
        guard
            case .wait = try learner.next(
                cluster.samples(day: 5), active: nil, shadow: nil, now: SmallCluster.time(day: 5))
        else {
            Issue.record("it trains on hardly any frauds")
            return
        }
        #expect(Learner.made(blank) && blank.header.frauds >= 300)

        let known = try cluster.samples(day: 25)
        guard case .activate = try learner.next(known, active: nil, shadow: blank, now: SmallCluster.time(day: 25)),
            case .drop = try learner.next(known, active: nil, shadow: blank, now: SmallCluster.time(day: 20))
        else {
            Issue.record("a first model stays in the shadow, or so does one that is dated in the future")
            return
        }

        // As good as itself: nothing speaks for either.
        guard
            case .wait = try learner.next(
                cluster.samples(day: 35), active: blank, shadow: blank, now: SmallCluster.time(day: 35))
        else {
            Issue.record("a model is better than itself")
            return
        }
        guard
            case .drop = try learner.next(
                cluster.samples(day: 40), active: blank, shadow: blank, now: SmallCluster.time(day: 40))
        else {
            Issue.record("a model stays in the shadow for ever")
            return
        }
        guard
            case .activate(let trial) = try learner.next(
                cluster.samples(day: 35), active: backwards(blank), shadow: blank, now: SmallCluster.time(day: 35))
        else {
            Issue.record("a model that finds more frauds is not activated")
            return
        }
        #expect(trial.onlyShadow > trial.onlyActive)
    }

    private func model(from step: Learner.Step) -> DetectionModel? {
        if case .shadow(let model) = step { model } else { nil }
    }

    /// The same model with the opposite opinion.
    private func backwards(_ model: DetectionModel) -> DetectionModel {
        DetectionModel(
            header: model.header, forest: model.forest, transformer: model.transformer,
            fusion: model.fusion.scaled(by: -1), calibration: model.calibration, thresholds: model.thresholds)
    }
}
