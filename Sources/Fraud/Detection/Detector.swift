import Basics
import Events
import Models
import Rules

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
    /// One payment's inputs for an imported model.
    private var importedValues: [Float] = []
    private let explainer: ModelExplainer?
    private let nothingFired: [Reason]

    /// The values of a row.
    private let width: Int
    /// The model's own inputs, and where these rules have them.
    private let ownInputs: [(input: OwnInput, source: OwnSource?)]
    /// The positions of the counters among them.
    private let modelCounters: [Int]

    private struct Staged {
        let event: PaymentEvent
        let observation: Observation
        let history: TokenSequence
        let outcome: RuleOutcome
        /// About its counts.
        let doubt: Reason?
    }

    /// - Parameter model: nil: only rules decide, and every assessment has a reason for that.
    /// - Parameter cacheCapacity: the number of users in the transformer's cache; at least 1.
    public init(
        model: DetectionModel?, rules: RuleProgram, lists: ValueLists, cacheCapacity: Int
    ) {
        heldModel = model.map(Shared.init)
        self.rules = rules
        self.lists = lists
        let sources = OwnSource.all(in: rules)
        ownInputs = (model?.ownInputs ?? []).map { input in
            (input, sources.first { $0.input.identity == input.identity })
        }
        modelCounters = ownInputs.compactMap { $0.source?.counterIndex }
        width = FusionColumns.count + 2 * ownInputs.count
        cache = TransformerCache(capacity: cacheCapacity)
        explainer = heldModel.map { ModelExplainer($0, rules) }
        let none = Reason(code: "no_rule_fired", text: "\(rules.activeCount) rules checked, none fired", points: 0)
        nothingFired = model == nil ? [Self.noModel, none] : [none]
    }

    static let noModel = Reason(code: "no_model", text: "no model is active: rules alone decided", points: 0)

    private static let kindWithoutModel = Reason(
        code: "no_model", text: "models judge only payments and payouts: rules alone decided", points: 0)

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
        let isScored = event.kind.isScored
        let (context, doubt) = rules.context(
            for: event, observation, lists: lists, modelCounters: isScored ? modelCounters : [])
        var outcome = rules.evaluate(context, phase: .beforeModel)
        if !lists.blocks.isEmpty { lists.blocks.overrule(&outcome, of: event) }
        staged.append(
            Staged(event: event, observation: observation, history: history, outcome: outcome, doubt: doubt))
        guard let heldModel else { return }
        let logit =
            !isScored
            ? 0
            : cache.logit(
                for: event.userKey, history: history, token: observation.token, by: heldModel.value.transformer)
        observation.modelFeatures.withUnsafeValues { rows.append(contentsOf: $0) }
        rows.append(Float(outcome.points))
        rows.append(0)
        rows.append(logit)
        for (input, source) in ownInputs {
            let columns = input.columns(source?.read(event, observation.counts) ?? .init(repeating: OwnInput.unknown))
            rows.append(columns.x)
            rows.append(columns.y)
        }
    }

    /// Judges the batch with the same results as `assess`, and empties it; `body` gets the assessments in order. This
    /// is faster, because each engine processes all payments at once.
    ///
    /// - Parameter terms: those on which the budget chooses the payments for review. Nil: the model's threshold does, and
    ///   the rules' points.
    public func assessStaged(
        _ budget: inout AlertBudget, _ terms: AlertTerms?, mode: Ruling.Mode = .enforced, _ body: (Assessment) -> Void
    ) {
        scoreRows()
        staged.withUnsafeBufferPointer { staged in
            for position in staged.indices {
                let payment = staged.baseAddress! + position
                let turn = terms?.turn(of: payment.pointee.event, at: position)
                body(judge(payment, at: position, &budget, turn, mode))
            }
        }
        staged.removeAll(keepingCapacity: true)
        rows.removeAll(keepingCapacity: true)
    }

    public func assessStaged(_ body: (Assessment) -> Void) {
        var budget = Self.noBudget
        assessStaged(&budget, nil, body)
    }

    private static let noBudget = AlertBudget()

    /// Calculates the forest's scores and the margins of the staged payments.
    private func scoreRows() {
        guard let heldModel, !staged.isEmpty else { return }
        let count = staged.count
        if forestScores.count < count {
            forestScores = Array(repeating: 0, count: count)
            margins = forestScores
        }
        rows.withUnsafeMutableBufferPointer { rows in
            forestScores.withUnsafeMutableBufferPointer { scores in
                let scores = UnsafeMutableBufferPointer(rebasing: scores[..<count])
                heldModel.value.forest.scores(UnsafeBufferPointer(rows), stride: width, into: scores)
                for row in 0..<count { rows[row * width + FusionColumns.forestScore] = scores[row] }
            }
            if let imported = heldModel.value.imported {
                for index in 0..<count {
                    let row = UnsafeBufferPointer(rebasing: rows[index * width..<(index + 1) * width])
                    margins[index] = imported.margin(staged[index].event, row, values: &importedValues)
                }
                return
            }
            margins.withUnsafeMutableBufferPointer { margins in
                let margins = UnsafeMutableBufferPointer(rebasing: margins[..<count])
                heldModel.value.fusion.margins(UnsafeBufferPointer(rows), stride: width, into: margins)
            }
        }
    }

    /// The payment comes by its address, because it is large.
    private func judge(
        _ payment: UnsafePointer<Staged>, at position: Int, _ budget: inout AlertBudget, _ turn: AlertBudget.Turn?,
        _ mode: Ruling.Mode
    ) -> Assessment {
        let event = payment.pointee.event
        var outcome = payment.pointee.outcome
        let scores = event.kind.isScored ? scores(at: position) : nil
        if rules.readsModel {
            var context = rules.context(for: event, payment.pointee.observation, lists: lists, modelCounters: nil)
                .context
            (context.forestScore, context.transformerScore) = (scores?.forest, scores?.transformer)
            context.probability = scores?.probability
            outcome = outcome.combined(with: rules.evaluate(context, phase: .afterModel))
        }
        let draw = Self.draw(event)
        let opinion = opinion(outcome, probability: scores.map { limit($0.probability, of: payment) }, draw: draw)
        var (demands, hearsScores) = demands(of: outcome, opinion.decision)
        // A reason that no analyst has looked at lets the model speak again.
        let isModelLifted =
            lists.allowances.liftsModel(for: event) && demands == Demands() && outcome.points < rules.reviewPoints
            && !payment.pointee.observation.isInSpree
        if isModelLifted { hearsScores = false }
        let knowsDeclines = event.kind == .payment
        var isAttack: Bool {
            payment.pointee.observation.modelFeatures.showsAttack && !payment.pointee.observation.isInOrdinaryCrowd
                || rules.detectsAttack(among: outcome.fired)
        }
        let needsNoVerdict = knowsDeclines && event.outcome == .declined && !isAttack
        var (choice, isSample): (AlertChoice?, Bool) = (nil, false)
        var isRecheck = false
        if hearsScores, opinion.decision == .block, !demands.block {
            isRecheck =
                payment.pointee.observation.isDueForRecheck && scores != nil && event.outcome == nil && !isAttack
            // A payout can wait for a person, and the customer's savings may be older than the cluster.
            let isOwnPayout = event.kind == .payout && payment.pointee.observation.features[.accountDeviceIsNew] != 1
            let waits = isRecheck || scores != nil && (isOwnPayout || restsOnPace(payment, at: position))
            demands.add(waits ? .review : .block)
        }
        if hearsScores, !demands.block, !demands.review, !needsNoVerdict {
            if let turn {
                var claim = opinion.claim
                if turn.ranking == .expectedLoss {
                    claim.rankByExpectedLoss(
                        euros: event.amountEuros, payment.pointee.observation.features, isAttack: isAttack)
                }
                let picked = budget.choose(claim.rank, claim.suspicion, draw: draw, turn)
                choice = picked.choice
                isSample = picked.isSample
            }
            demands.review = choice?.isChosen ?? (opinion.decision == .review)
        }
        var ruling = demands.ruling(mode)
        let wouldWait = ruling.isAlert ? ruling.alertDecision == .review : hearsScores && opinion.decision == .review
        if needsNoVerdict, wouldWait { ruling = ruling.with(.noAlert) }
        if knowsDeclines, ruling.isAlert, ruling.alertDecision == .review, isAttack { ruling = ruling.with(.attack) }
        if ruling.isAlert, event.kind != .refund, payment.pointee.observation.isClearable {
            ruling = ruling.with(.clearable)
        }
        if outcome.hasLiftedRule || isModelLifted && opinion.decision != .approve { ruling = ruling.with(.allowed) }
        if choice == nil, let turn { budget.note(ruling.decisionForAlerts, turn) }
        var reasons = scores == nil ? reasonsWithoutModel(outcome, event) : outcome.reasons
        if isSample { reasons.append(Self.sample) }
        if isRecheck { reasons.append(Self.recheck) }
        let isHeldBack = choice?.outcome == .heldBack
        if let scores, let heldModel, let explainer,
            ruling.isAlert || choice == nil && scores.probability >= heldModel.value.thresholds.review
        {
            reasons += rows.withUnsafeBufferPointer { rows in
                explainer.reasons(
                    for: event, payment.pointee.observation, history: payment.pointee.history,
                    row: UnsafeBufferPointer(rebasing: rows[position * width..<(position + 1) * width]),
                    besides: outcome.reasons)
            }
        }
        if isHeldBack { reasons.append(Self.heldBack) }
        if reasons.isEmpty { reasons = nothingFired }
        if let doubt = payment.pointee.doubt { reasons.append(doubt) }
        for note in ruling.notes { reasons.append(note.reason) }
        return Assessment(
            ruling: ruling, score: scores?.probability ?? Float(outcome.points), reasons: reasons,
            scores: scores,
            shadowHits: outcome.shadowHits, choice: choice, fired: outcome.fired,
            missingInputs: scores == nil ? MissingInputs() : missingInputs(at: position))
    }

    /// A crowd would flood the queue, so it competes for the budget, however sure the model is.
    private func limit(_ probability: Float, of payment: UnsafePointer<Staged>) -> Float {
        guard let clear = heldModel?.value.thresholds.clear, probability >= clear,
            payment.pointee.observation.isInOrdinaryCrowd
        else { return probability }
        return clear.nextDown
    }

    /// Honest customers order twice, too. So pace alone gets a review, however sure the model is.
    private func restsOnPace(_ payment: UnsafePointer<Staged>, at position: Int) -> Bool {
        guard let explainer else { return false }
        return rows.withUnsafeBufferPointer { rows in
            explainer.findsOnlyPace(
                in: payment.pointee.event, payment.pointee.observation, history: payment.pointee.history,
                row: UnsafeBufferPointer(rebasing: rows[position * width..<(position + 1) * width]))
        }
    }

    private func missingInputs(at position: Int) -> MissingInputs {
        guard !ownInputs.isEmpty else { return MissingInputs() }
        return MissingInputs(columns: rows[(position * width + FusionColumns.count)..<(position + 1) * width])
    }

    /// What the rules ask for, and whether model and points may add to it.
    private func demands(of outcome: RuleOutcome, _ byScores: Decision) -> (Demands, hearsScores: Bool) {
        if rules.language == .current {
            let demands = Demands(block: outcome.blocks, challenge: outcome.challenges, review: outcome.reviews)
            return (demands, !outcome.isApproved)
        }
        // In stored rules of the first language the rule with the highest rank decides. If model or points would block, they add to a challenge.
        var demands = Demands()
        guard let decision = outcome.decision else { return (demands, true) }
        let pointsBlock = rules.decision(points: outcome.points) == .block
        demands.add(decision)
        if decision == .challenge, byScores == .block || pointsBlock { demands.add(byScores) }
        return (demands, false)
    }

    private func scores(at position: Int) -> Assessment.Scores? {
        guard let heldModel else { return nil }
        return Assessment.Scores(
            rules: rows[position * width + FusionColumns.rulesScore], forest: forestScores[position],
            transformer: Mathematics.sigmoid(rows[position * width + FusionColumns.transformerLogit]),
            probability: heldModel.value.calibration.probability(margins[position]))
    }

    /// What the scores alone say: the decision without a budget, and what a budget needs.
    private func opinion(_ outcome: RuleOutcome, probability: Float?, draw: Float)
        -> (decision: Decision, claim: BudgetClaim)
    {
        let (points, byPoints) = (outcome.points, rules.decision(points: outcome.points))
        guard let probability, let thresholds = heldModel?.value.thresholds else {
            return (byPoints, BudgetClaim(points: Float(points), draw: draw))
        }
        var decision = thresholds.decision(probability)
        var byRules = BudgetClaim.Points.belowBlock
        if byPoints == .block {
            if decision == .approve { decision = .review }
            byRules = hasBlockingRule(outcome) ? .blockByOneRule : .blockTogether
        }
        return (decision, BudgetClaim(probability: probability, thresholds, points: byRules))
    }

    /// Whether the points of one rule alone would block. The reasons have room for only some of the rules.
    private func hasBlockingRule(_ outcome: RuleOutcome) -> Bool {
        outcome.fired.rules(of: rules).contains { $0.mode == .live && $0.points >= rules.blockPoints }
    }

    private func reasonsWithoutModel(_ outcome: RuleOutcome, _ event: PaymentEvent) -> [Reason] {
        let reasons = outcome.reasons.isEmpty ? nothingFired : outcome.reasons + [Self.noModel]
        return event.kind.isScored ? reasons : reasons.filter { $0 != Self.noModel } + [Self.kindWithoutModel]
    }

    private static let heldBack = Reason(
        code: "no_budget", text: "doubtful, but approved: the alert budget has no room for it", points: 0)
    private static let recheck = Reason(
        code: "model_recheck", text: "reviewed instead of blocked, to learn whether the merchant is honest again",
        points: 0)
    private static let sample = Reason(
        code: "model_sample", text: "one alert in 50 is drawn at random, to learn what the engine misses", points: 0)

    /// The same on every node, and for nobody to foresee.
    private static func draw(_ event: PaymentEvent) -> Float {
        var random = SeededRandom(seed: event.userKey &+ UInt64(bitPattern: event.occurredAtMicroseconds))
        return Float(random.next() >> 40) * 0x1p-24
    }
}
