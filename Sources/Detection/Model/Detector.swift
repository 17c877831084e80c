import Basics

/// Judges payments with rules, isolation forest, transformer, their fusion, and rules that use the model's scores.
///
/// The result depends only on the payment, what was known before it, the model, the rules and the lists. The cache only
/// saves time. For one thread.
public final class Detector {
    public var model: DetectionModel? { heldModel?.value }
    public let rules: RuleProgram
    public package(set) var lists: ValueLists

    // Behind one reference. Otherwise every use would retain all parts of the value.
    private let heldModel: Shared<DetectionModel>?

    private let cache: TransformerCache
    private var staged: [Staged] = []
    /// The staged payments' inputs for the fusion.
    private var rows: [Float] = []
    private var forestScores: [Float] = []
    private var margins: [Float] = []
    private let explainer: ModelExplainer?
    private let nothingFired: [Reason]

    private struct Staged {
        let context: RuleContext
        let observation: Observation
        let history: TokenSequence
        let outcome: RuleOutcome
        let doubt: Reason?

        var event: PaymentEvent { context.event }

        /// With the doubt about its counts.
        func completing(_ reasons: [Reason]) -> [Reason] { doubt.map { reasons + [$0] } ?? reasons }
    }

    /// - Parameter model: nil: only rules decide, and every assessment has a reason for that.
    /// - Parameter cacheCapacity: the number of users in the transformer's cache; at least 1.
    public init(model: DetectionModel?, rules: RuleProgram, lists: ValueLists, cacheCapacity: Int) {
        heldModel = model.map(Shared.init)
        self.rules = rules
        self.lists = lists
        cache = TransformerCache(capacity: cacheCapacity)
        explainer = heldModel.map { ModelExplainer($0, rules) }
        let none = Reason(code: "no_rule_fired", text: "\(rules.activeCount) rules checked, none fired", points: 0)
        nothingFired = model == nil ? [Self.noModel, none] : [none]
    }

    static let noModel = Reason(code: "no_model", text: "no model is active: rules alone decided", points: 0)
    private static let noPayment = Reason(
        code: "no_model", text: "models judge only payments: rules alone decided", points: 0)

    /// - Parameter history: the user's tokens before this payment.
    public func assess(_ event: PaymentEvent, _ observation: Observation, history: TokenSequence) -> Assessment {
        precondition(staged.isEmpty, "a batch is finished before a single payment")
        stage(event, observation, history: history)
        var only: Assessment?
        assessStaged { only = $0 }
        return only!
    }

    /// Adds a payment to the batch. `history` has the user's tokens before it, including those of the batch.
    public func stage(_ event: PaymentEvent, _ observation: Observation, history: TokenSequence) {
        let (context, doubt) = rules.context(for: event, observation, lists: lists)
        let outcome = rules.evaluate(context, phase: .beforeModel)
        staged.append(
            Staged(context: context, observation: observation, history: history, outcome: outcome, doubt: doubt))
        guard let heldModel else { return }
        let logit =
            event.kind != .payment
            ? 0
            : cache.logit(
                for: event.userKey, history: history, token: observation.token, by: heldModel.value.transformer)
        observation.features.withUnsafeValues { rows.append(contentsOf: $0) }
        rows.append(Float(outcome.points))
        rows.append(0)
        rows.append(logit)
    }

    /// Judges the batch with the same results as `assess`, and empties it; `body` gets the assessments in order. This
    /// is faster, because each engine processes all payments at once.
    ///
    /// - Parameter selection: chooses the payments for review. Nil: the model's threshold does, and the rules' points.
    public func assessStaged(_ selection: inout AlertSelection?, _ body: (Assessment) -> Void) {
        scoreRows()
        for position in staged.indices { body(judge(position, &selection)) }
        staged.removeAll(keepingCapacity: true)
        rows.removeAll(keepingCapacity: true)
    }

    public func assessStaged(_ body: (Assessment) -> Void) {
        var selection: AlertSelection?
        assessStaged(&selection, body)
    }

    /// Calculates the forest's scores and the margins of the staged payments.
    private func scoreRows() {
        guard let heldModel, !staged.isEmpty else { return }
        let count = staged.count
        if forestScores.count < count {
            forestScores = Array(repeating: 0, count: count)
            margins = forestScores
        }
        let width = FusionColumns.count
        rows.withUnsafeMutableBufferPointer { rows in
            forestScores.withUnsafeMutableBufferPointer { scores in
                let scores = UnsafeMutableBufferPointer(rebasing: scores[..<count])
                heldModel.value.forest.scores(UnsafeBufferPointer(rows), stride: width, into: scores)
                for row in 0..<count { rows[row * width + FusionColumns.forestScore] = scores[row] }
            }
            margins.withUnsafeMutableBufferPointer { margins in
                let margins = UnsafeMutableBufferPointer(rebasing: margins[..<count])
                heldModel.value.fusion.margins(UnsafeBufferPointer(rows), stride: width, into: margins)
            }
        }
    }

    private func judge(_ position: Int, _ selection: inout AlertSelection?) -> Assessment {
        let payment = staged[position]
        guard let heldModel, let explainer, payment.event.kind == .payment else {
            return judgeByRules(payment, &selection)
        }
        let logit = rows[position * FusionColumns.count + FusionColumns.transformerLogit]
        let scores = Assessment.Scores(
            rules: Float(payment.outcome.points), forest: forestScores[position],
            transformer: Mathematics.sigmoid(logit),
            probability: heldModel.value.calibration.probability(margins[position]))
        var context = payment.context
        (context.forestScore, context.transformerScore) = (scores.forest, scores.transformer)
        context.probability = scores.probability
        let outcome = payment.outcome.combined(with: rules.evaluate(context, phase: .afterModel))
        let (decision, choice, isSample) = decision(
            payment.event, outcome, scores.probability, heldModel.value.thresholds, &selection)
        var reasons = outcome.reasons
        if isSample { reasons.append(Self.sample) }
        if decision.isAlert || (choice == nil && scores.probability >= heldModel.value.thresholds.review) {
            let width = FusionColumns.count
            rows.withUnsafeBufferPointer { rows in
                let row = UnsafeBufferPointer(rebasing: rows[position * width..<(position + 1) * width])
                reasons += explainer.reasons(
                    for: payment.event, payment.observation, history: payment.history, row: row,
                    besides: outcome.reasons)
            }
        }
        return Assessment(
            decision: decision, score: scores.probability,
            reasons: payment.completing(reasons.isEmpty ? nothingFired : reasons),
            scores: scores, shadowHits: outcome.shadowHits, choice: choice)
    }

    /// Rules with a decision come first, then the model, whose input includes the rules' points. But if the points
    /// would block the payment without a model, it is at least reviewed; with a budget they compete like a probability
    /// of one half. A challenge gives way to a block.
    private func decision(
        _ event: PaymentEvent, _ outcome: RuleOutcome, _ probability: Float, _ thresholds: DecisionThresholds,
        _ selection: inout AlertSelection?
    ) -> (Decision, AlertChoice?, isSample: Bool) {
        let isBlockedByPoints = rules.decision(points: outcome.points) == .block
        let mayBlock = outcome.decision == nil || outcome.decision == .challenge
        let decided = mayBlock && probability >= thresholds.block ? .block : outcome.decision
        if let decided {
            selection?.note(decided)
            return (decided, nil, false)
        }
        let rank = AlertRank(probability: isBlockedByPoints ? max(probability, 0.5) : probability)
        if let (choice, isSample) = selection?.choose(rank, draw: Self.draw(event)) {
            return (choice.isChosen ? .review : .approve, choice, isSample)
        }
        let decision = thresholds.decision(probability)
        return (decision == .approve && isBlockedByPoints ? .review : decision, nil, false)
    }

    private static let sample = Reason(
        code: "model_sample", text: "one alert in 50 is drawn at random, to learn what the engine misses", points: 0)

    /// The same on every node, and for nobody to foresee.
    private static func draw(_ event: PaymentEvent) -> Float {
        var random = SeededRandom(seed: event.userKey &+ UInt64(bitPattern: event.occurredAtMicroseconds))
        return Float(random.next() >> 40) * 0x1p-24
    }

    // MARK: Without a model

    private func judgeByRules(_ payment: Staged, _ selection: inout AlertSelection?) -> Assessment {
        let event = payment.event
        let outcome = payment.outcome.combined(with: rules.evaluate(payment.context, phase: .afterModel))
        let byPoints = rules.decision(points: outcome.points)
        var decision = outcome.decision == .challenge && byPoints == .block ? .block : outcome.decision ?? byPoints
        var reasons = outcome.reasons.isEmpty ? nothingFired : outcome.reasons + [Self.noModel]
        var choice: AlertChoice?
        if event.kind != .payment {
            reasons = reasons.filter { $0 != Self.noModel } + [Self.noPayment]
            selection?.skip()
        } else if outcome.decision != nil || decision == .block {
            selection?.note(decision)
        } else {
            let draw = Self.draw(event)
            if let picked = selection?.choose(AlertRank(points: Float(outcome.points), draw: draw), draw: draw) {
                choice = picked.choice
                decision = picked.choice.isChosen ? .review : .approve
                if picked.isSample { reasons.append(Self.sample) }
            }
        }
        return Assessment(
            decision: decision, score: Float(outcome.points), reasons: payment.completing(reasons),
            shadowHits: outcome.shadowHits,
            choice: choice)
    }
}
