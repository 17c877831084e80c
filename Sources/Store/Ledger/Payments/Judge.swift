import Basics
public import Detection
public import Security

/// Judges payments by the registry as it is: the active model and the rules decide, a model in shadow scores beside
/// them. Confined to one thread; holds caches that profiles fill again at any time.
public final class Judge {
    public typealias Judged = (assessment: Assessment, decision: ScoredDecision, scores: RecordScores)

    private var identity: DetectionRegistry.Identity?
    /// What the detectors were made of, beside the lists.
    private var adopted: (rules: String, inputs: [OwnInput], models: [ModelID?])?
    private var live: Detector
    private var shadow: Detector?
    private let cacheCapacity: Int
    private let trial: RuleProgram?
    let blindIndex: BlindIndex?
    /// For merchants that lists have by their names; nil while no list has merchants.
    private(set) var merchantNames: BlindIndex?
    /// Which models judge. A model that this program can't use does not, and rules alone decide.
    public private(set) var models = JudgingModels.none
    /// How often each rule fired since rules or models changed or the thread began to judge.
    public var hits: [RuleHitKey: UInt64] {
        hitCounts.indices.filter { hitCounts[$0] > 0 }.reduce(into: [:]) { hits, position in
            let rule = live.rules.rules[position]
            hits[RuleHitKey(rule: rule.id, isShadow: rule.mode == .shadow)] = hitCounts[position]
        }
    }
    /// By the rules' positions.
    private var hitCounts = [UInt64](repeating: 0, count: RuleProgram.maximumRules)
    /// Hears what could not be used of the registry, in words.
    private let onFault: (String) -> Void
    /// Most payments have the same reasons as one of the last few, and share their bytes. The newest come first.
    private var recentReasons: [(reasons: [Reason], json: [UInt8])] = []
    private static let recentReasonsKept = 4

    /// - Parameters:
    ///   - cacheCapacity: users whose recent payments the transformer remembers; about 8 KB each and model.
    ///   - trial: rules that judge instead of the registry's.
    ///   - blindIndex: the cluster's. Without it, lists have no merchant by the name if its payments have an id.
    public init(
        cacheCapacity: Int = 10_000, trial: RuleProgram? = nil, blindIndex: BlindIndex? = nil,
        onFault: @escaping (String) -> Void = { _ in }
    ) {
        self.cacheCapacity = cacheCapacity
        self.trial = trial
        self.blindIndex = blindIndex
        self.onFault = onFault
        live = Detector(model: nil, rules: trial ?? .standard, lists: ValueLists(), cacheCapacity: 1)
    }

    /// Judges by this registry from now on. Costs next to nothing if it has not changed.
    public func adopt(_ registry: DetectionRegistry) {
        guard registry.identity !== identity else { return }
        identity = registry.identity
        merchantNames = registry.readsMerchantNames ? blindIndex : nil
        let content = (
            registry.activeRulesText ?? registry.program.text, registry.modelInputs.carried,
            [registry.activeModel, registry.shadowModel]
        )
        // Lists change often, and new detectors cost time and their caches.
        if let adopted, adopted == content {
            live.lists = registry.valueLists
            shadow?.lists = registry.valueLists
            return
        }
        adopted = content
        hitCounts = hitCounts.map { _ in 0 }
        let rules = trial?.extended(by: registry.modelInputs.carried) ?? rules(of: registry)
        let active = registry.activeModel.flatMap { model($0, registry) }
        let inShadow = registry.shadowModel.flatMap { model($0, registry) }
        live = Detector(
            model: active, rules: rules, lists: registry.valueLists, cacheCapacity: active == nil ? 1 : cacheCapacity)
        shadow = inShadow.map {
            Detector(
                model: $0, rules: rules, lists: registry.valueLists, cacheCapacity: cacheCapacity)
        }
        models = JudgingModels(
            active: active == nil ? nil : registry.activeModel, shadow: shadow == nil ? nil : registry.shadowModel)
    }

    /// Takes a payment into the batch, with what was known before it; it is not folded yet. `history` holds the user's
    /// tokens, those of the batch included.
    public func stage(_ event: PaymentEvent, _ observation: Observation, history: TokenSequence) {
        live.stage(event, observation, history: history)
        shadow?.stage(event, observation, history: history)
    }

    /// Judges the batch, in its order, and empties it. With terms the budgets choose the payments for review.
    public func judgeStaged(_ budgets: inout AlertBudgets, _ terms: AlertTerms?, mode: Ruling.Mode = .enforced)
        -> [Judged]
    {
        if terms != nil { budgets.adopt(models) }
        var beside: [RecordScores.ShadowScore?] = []
        shadow?.assessStaged(&budgets.shadow, terms, mode: mode) { assessment in
            beside.append(
                assessment.scores.map {
                    RecordScores.ShadowScore(
                        probability: $0.probability, decision: assessment.ruling.decisionForAlerts,
                        choice: assessment.choice, missingInputs: assessment.missingInputs)
                })
        }
        var judged: [Judged] = []
        live.assessStaged(&budgets.active, terms, mode: mode) { assessment in
            count(assessment)
            var scores = RecordScores(
                model: assessment.scores,
                shadow: beside.isEmpty ? nil : beside[judged.count], choice: assessment.choice)
            scores.fired = assessment.fired
            scores.missingInputs = assessment.missingInputs
            let decision = ScoredDecision(
                decision: assessment.decision, score: assessment.score, reasons: json(of: assessment))
            judged.append((assessment, decision, scores))
        }
        return judged
    }

    /// Judges the batch by the model's thresholds.
    public func judgeStaged() -> [Judged] {
        var budgets = AlertBudgets()
        return judgeStaged(&budgets, nil)
    }

    /// What is judged within counts as no hit of a rule.
    func withoutHits<Value>(_ work: () -> Value) -> Value {
        let before = hitCounts
        defer { hitCounts = before }
        return work()
    }

    private func json(of assessment: Assessment) -> [UInt8] {
        if let known = recentReasons.firstIndex(where: { $0.reasons == assessment.reasons }) {
            return recentReasons[known].json
        }
        let json = assessment.reasonsJSON
        if recentReasons.count == Self.recentReasonsKept { recentReasons.removeLast() }
        recentReasons.insert((assessment.reasons, json), at: 0)
        return json
    }

    private func count(_ assessment: Assessment) {
        var fired = assessment.fired
        while let position = fired.popFirst() { hitCounts[position] += 1 }
    }

    /// Why this program can't make the change, whatever the registry holds.
    static func refusal(of change: RegistryChange, in version: ClusterVersion) -> RegistryRefusal? {
        switch change {
        case .putRules(let text, _, _, _):
            do throws(RuleError) {
                // Until the stored texts are converted, a roll back or a node of the previous release may bring one of them.
                _ = try RuleProgram(yaml: text, source: version < .v0_6 ? .stored(in: version) : .new)
            } catch {
                return .unusable(reason: "\(error)")
            }
        case .putModel(let id, let artifact):
            do {
                let model = try DetectionModel(decoding: artifact)
                guard ModelID(model.header.id) == id else {
                    return .unusable(reason: "the artifact is that of model \(model.header.id)")
                }
                if let excess = ModelInputs.excess(of: model.ownInputs) { return .unusable(reason: excess) }
            } catch {
                return .unusable(reason: "\(error)")
            }
        default: break
        }
        return nil
    }

    private func rules(of registry: DetectionRegistry) -> RuleProgram {
        if case .failure(let error) = registry.compiled {
            onFault("version \(registry.activeRules) of the rules can't be used, the standard set is: \(error)")
        }
        return registry.programWithInputs
    }

    private func model(_ id: ModelID, _ registry: DetectionRegistry) -> DetectionModel? {
        guard let stored = registry.model(id) else { preconditionFailure("model \(id) is in use and not there") }
        do {
            return try DetectionModel(decoding: stored.artifact)
        } catch {
            onFault("model \(id) can't be used, rules decide without it: \(error)")
            return nil
        }
    }
}

/// A rule, live or in shadow mode.
public struct RuleHitKey: Hashable, Sendable {
    public let rule: String
    public let isShadow: Bool
}
