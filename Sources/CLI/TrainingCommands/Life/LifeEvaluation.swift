import Basics
package import Detection
package import Generator
import Ledger
package import Training

/// Lives through a stream of payments as a new cluster does: with the model that ships, an alert budget, verdicts of
/// analysts and reports of customers, and models that the cluster trains by itself.
package struct LifeEvaluation {
    package struct Options {
        package var limit = AlertLimit.standard
        /// From an alert to its verdict.
        package var verdictHours = 24
        package var learner = Learner.Options()
        package var learns = true
        package var rules = RuleProgram.standard
        /// How many users and merchants the profiles remember.
        package var users = 1_000_000

        package init() {}
    }

    /// One day, or the sum of several.
    package struct Figures {
        package var payments = 0
        /// Payments that went to review, the clear cases among them, and doubtful ones for which the budget had no room.
        package var reviewed = 0
        package var clear = 0
        package var heldBack = 0
        package var blocked = 0
        package var frauds = 0
        /// Frauds that were reviewed or blocked.
        package var found = 0
        package var fraudEuros = 0.0
        package var foundEuros = 0.0
        /// What each payment scored, for the average precision.
        package var scores: [Float] = []
        package var isFraud: [Bool] = []
        package var euros: [Float] = []
        package var decisions: [Decision] = []

        /// Of all alerts.
        package var precision: Double? {
            reviewed + blocked > 0 ? Double(found) / Double(reviewed + blocked) : nil
        }
        package var recall: Double? { frauds > 0 ? Double(found) / Double(frauds) : nil }
        package var moneyFound: Double? { fraudEuros > 0 ? foundEuros / fraudEuros : nil }
        package var averagePrecision: Double? { Ranking(scores: scores, isFraud: isFraud).averagePrecision }

        package mutating func add(_ other: Figures) {
            payments += other.payments
            reviewed += other.reviewed
            blocked += other.blocked
            frauds += other.frauds
            found += other.found
            fraudEuros += other.fraudEuros
            foundEuros += other.foundEuros
            scores += other.scores
            isFraud += other.isFraud
            euros += other.euros
            decisions += other.decisions
            clear += other.clear
            heldBack += other.heldBack
        }
    }

    package struct Result {
        package var days: [Figures] = []
        /// The name of the model in charge at the end of each day.
        package var models: [String] = []
        /// What the cluster did by itself, with the day, counted from 1.
        package var steps: [(day: Int, text: String)] = []
        /// Alerts and frauds found by fraud pattern, where the payments have one.
        package var patterns: [FraudPattern: (frauds: Int, found: Int)] = [:]
    }

    private var options: Options
    private var registry = DetectionRegistry()
    private var profiles: Profiles
    private var budgets = AlertBudgets()
    private let judge: Judge
    private var samples: TrainingSamples
    /// Alerted payments, and when their verdicts come.
    private var reviews: ArraySlice<(number: Int, time: Int64)> = []
    private var isLabelled: [Bool] = []
    private var rulings: [Ruling] = []
    private var day = Figures()
    private var result = Result()

    /// - Parameter model: the artifact of the model to begin with.
    package init(model: [UInt8], options: Options) throws {
        self.options = options
        profiles = Profiles(users: options.users, merchants: options.users)
        profiles.counters.adopt(options.rules)
        judge = Judge(cacheCapacity: 50_000, trial: options.rules)
        samples = TrainingSamples(rules: options.rules, lists: ValueLists())
        self.options.learner.trainer.prior = .shipped
        if case .perThousand(let alerts) = options.limit { self.options.learner.alertShare = Double(alerts) / 1_000 }
        let id = ModelID(try DetectionModel(decoding: model).header.id)!
        change(.upgrade(.latest, isNew: false), at: 0)
        change(.putModel(id: id, artifact: model), at: 0)
        change(.activateModel(id), at: 0)
    }

    private mutating func change(_ change: RegistryChange, at time: Int64) {
        _ = registry.apply(change, author: "redoubt", timeMicroseconds: time)
    }

    /// - Parameters:
    ///   - payments: sorted by time.
    ///   - patterns: of the frauds among them, by position.
    package consuming func run(
        _ payments: [LabelledPayment], patterns: [Int: FraudPattern] = [:],
        progress: (Double, String) -> Void = { _, _ in }
    ) throws -> Result {
        guard let first = payments.first(where: \.isPayment)?.day, let last = payments.lastIndex(where: \.isPayment)
        else { throw TrainingError("there are no payments") }
        isLabelled = Array(repeating: false, count: payments.count)
        var reports = payments.indices.filter { payments[$0].labelledAtMicroseconds != nil }
            .map { (number: $0, time: payments[$0].labelledAtMicroseconds!) }
            .sorted { ($0.time, $0.number) < ($1.time, $1.number) }[...]
        var today = first
        for (number, payment) in payments[...last].enumerated() {
            let time = payment.event.occurredAtMicroseconds
            while let next = [reports.first, reviews.first].compactMap({ $0 }).min(by: { $0.time < $1.time }),
                next.time <= time
            {
                if reviews.first?.time == next.time, reviews.first?.number == next.number {
                    reviews.removeFirst()
                } else {
                    reports.removeFirst()
                }
                // A report can't come before its payment.
                if next.number < number { label(next.number, payments[next.number], at: next.time) }
            }
            while payment.isPayment, today < payment.day {
                try endDay(today, first)
                today = today.advanced(by: 1)
                progress(Double(number) / Double(payments.count), "day \(first.distance(to: today))")
            }
            take(number, payment, patterns[number])
        }
        try endDay(today, first)
        return result
    }

    private mutating func take(_ number: Int, _ payment: LabelledPayment, _ pattern: FraudPattern?) {
        let event = payment.event
        var observation = profiles.observe(event)
        observation.counts = profiles.counters.take(event)
        let history = profiles[user: event.userKey]?.sequence ?? TokenSequence()
        judge.adopt(registry)
        judge.stage(event, observation, history: history)
        let judged = judge.judgeStaged(&budgets, AlertTerms(options.limit, at: event.occurredAtMicroseconds))[0]
        let ruling = judged.assessment.ruling
        let decision = ruling.decision
        let outcome = judged.assessment.choice?.outcome
        rulings.append(ruling)
        profiles.fold(event, observation.token, ruling)
        profiles.counters.note(ruling, of: event)
        let isFound = ruling.isAlert && payment.isFraud
        if ruling.isAlert {
            reviews.append((number, event.occurredAtMicroseconds + Int64(options.verdictHours) * 3_600_000_000))
        }
        guard payment.isPayment else { return }
        samples.append(
            HistoryReplay.Visit(
                number: number, event: event, observation: observation, history: history, ruling: ruling))
        let euros = event.amountEuros
        let figures = Figures(
            payments: 1, reviewed: ruling.decisionForAlerts == .review ? 1 : 0, clear: outcome == .clear ? 1 : 0,
            heldBack: outcome == .heldBack ? 1 : 0, blocked: decision == .block ? 1 : 0,
            frauds: payment.isFraud ? 1 : 0, found: isFound ? 1 : 0,
            fraudEuros: payment.isFraud ? euros : 0, foundEuros: isFound ? euros : 0,
            scores: [judged.decision.score], isFraud: [payment.isFraud], euros: [Float(euros)], decisions: [decision])
        day.add(figures)
        if let pattern {
            result.patterns[pattern, default: (0, 0)].frauds += 1
            if isFound { result.patterns[pattern]!.found += 1 }
        }
    }

    private mutating func label(_ number: Int, _ payment: LabelledPayment, at time: Int64) {
        guard !isLabelled[number] else { return }
        isLabelled[number] = true
        let label = LabelEvent(
            payment: payment.event, verdict: payment.verdict, labelledAtMicroseconds: time, ruling: rulings[number])
        profiles.fold(label)
        profiles.counters.fold(label)
        samples.label(number, payment.verdict, atMicroseconds: time)
    }

    private mutating func endDay(_ today: CalendarDay, _ first: CalendarDay) throws {
        let now = today.advanced(by: 1).startMicroseconds
        let number = first.distance(to: today) + 1
        if options.learns { try learn(number, at: now) }
        result.days.append(day)
        day = Figures()
        let active = try registry.activeModel.map { try model($0) }
        result.models.append(active?.header.name ?? "rules alone")
    }

    private func model(_ id: ModelID) throws -> DetectionModel {
        try DetectionModel(decoding: registry.model(id)!.artifact)
    }

    private mutating func learn(_ day: Int, at now: Int64) throws {
        let active = try registry.activeModel.map { try model($0) }
        let shadow = try registry.shadowModel.map { try model($0) }
        func putInShadow(_ model: DetectionModel) {
            let id = ModelID(model.header.id)!
            // Those in use stay.
            for stored in registry.models { change(.removeModel(stored.id), at: now) }
            change(.putModel(id: id, artifact: model.encode()), at: now)
            change(.shadowModel(id), at: now)
            result.steps.append((day, "trained a model on \(model.header.frauds) known frauds"))
        }
        switch try Learner(options.learner).next(samples, active: active, shadow: shadow, now: now) {
        case .wait, .drop: break
        case .shadow(let model, let trial):
            putInShadow(model)
            result.steps.append((day, "the new model was no better: \(trial)"))
        case .replace(let model, let trial):
            putInShadow(model)
            fallthrough
        case .activate(let trial):
            change(.activateModel(registry.shadowModel), at: now)
            result.steps.append((day, "the new model decides: \(trial)"))
        }
    }
}
