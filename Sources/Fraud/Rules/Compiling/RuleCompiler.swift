import Events

/// Compiles the rules of a document.
struct RuleCompiler {
    private(set) var code = RuleCode()
    private(set) var descriptions: [RuleDescription] = []
    private(set) var templates: [ReasonTemplate] = []
    private(set) var compiled: [RuleProgram.CompiledRule] = []
    private(set) var conjuncts: [Conjunct] = []

    /// Each definition once.
    private(set) var counters: [CounterDefinition] = []
    /// One for each of the first `counters`. The others stand in for features.
    private(set) var declarations: [CounterDeclaration] = []
    private(set) var counterFaults: [RuleError] = []
    private(set) var scope = RuleScope()
    private(set) var warnings: [RuleError] = []

    /// Compiles all but the rules.
    init(_ document: RuleDocument, warns: Bool = false, placeholders: Placeholders? = nil) {
        scope.placeholders = placeholders
        scope.language = document.language
        scope.source = document.source
        scope.warns = warns || document.checksCodes
        scope.fields = document.fields
        scope.lists = document.lists
        scope.checksCodes = document.checksCodes
        for table in document.tables {
            scope.tables[table.name] = code.tables.count
            let amounts = table.byCurrency.map { RuleCode.Amount(currency: $0.key.rawValue, majorUnits: $0.value) }
            code.tables.append(
                RuleCode.AmountTable(start: code.amounts.count, count: amounts.count, other: table.other))
            code.amounts += amounts.sorted { $0.currency < $1.currency }
        }
        for counter in document.counters {
            do throws(RuleError) {
                var compiler = CounterCompiler(scope, code)
                let definition = try compiler.compile(counter)
                warnings += compiler.warnings
                scope.patternCount += definition.code.patternCount
                let position = position(of: definition)
                scope.counters[counter.name] = (position, definition)
                if position == declarations.count {
                    declarations.append(CounterDeclaration(counter, definition, in: document))
                }
            } catch {
                counterFaults.append(error)
            }
        }
    }

    private mutating func position(of definition: CounterDefinition) -> Int {
        if let known = counters.firstIndex(where: { $0.identity == definition.identity }) { return known }
        counters.append(definition)
        return counters.count - 1
    }

    /// Adds the counters that stand in for features which the rules read.
    mutating func countFeatures() throws(RuleError) -> [(feature: Feature, counter: Int)] {
        var found: [(Feature, Int)] = []
        for feature in Feature.allCases where code.features.contains(feature) {
            guard let counter = feature.counter(in: scope.language) else { continue }
            var compiler = CounterCompiler(RuleScope(language: scope.language), RuleCode())
            found.append((feature, position(of: try compiler.compile(counter))))
        }
        return found
    }

    mutating func add(_ rule: RuleDocument.Rule) throws(RuleError) {
        let start = code.end
        var readsModel = try compileCondition(rule.when)
        let end = code.end
        let template = try compileReason(rule, &readsModel)
        if rule.mode != .off {
            let first = conjuncts.count
            conjuncts += Conjunct.all(of: start..<end, in: code)
            compiled.append(
                RuleProgram.CompiledRule(
                    start: start, end: end, conjuncts: first..<conjuncts.count, position: descriptions.count))
        }
        templates.append(template)
        descriptions.append(
            RuleDescription(
                id: rule.id, description: rule.description, line: rule.line, mode: rule.mode,
                phase: readsModel ? .afterModel : .beforeModel, points: rule.points, decision: rule.decision,
                priority: rule.priority))
    }

    /// The errors in a rule's condition and in its reason, each compiled by itself. An expression that uses a name whose
    /// declaration has an error is not judged.
    func faults(of rule: RuleDocument.Rule, in document: RuleDocument) -> [RuleError] {
        let broken = document.counters.filter { scope.counters[$0.name] == nil }.map { "counters.\($0.name)" }
        func isJudged(_ text: String) -> Bool { !(document.unreadable + broken).contains { text.contains($0) } }
        let hasJudgedReason = rule.reason.map { isJudged($0.text) } ?? false
        return [
            isJudged(rule.when.text) ? fault(inConditionOf: rule) : nil,
            hasJudgedReason ? fault(inReasonOf: rule) : nil,
        ].compactMap(\.self)
    }

    func fault(inConditionOf rule: RuleDocument.Rule) -> RuleError? {
        var compiler = self
        do {
            _ = try compiler.compileCondition(rule.when)
            return nil
        } catch {
            return error
        }
    }

    func fault(inReasonOf rule: RuleDocument.Rule) -> RuleError? {
        var compiler = self
        var readsModel = false
        do {
            _ = try compiler.compileReason(rule, &readsModel)
            return nil
        } catch {
            return error
        }
    }

    private mutating func compileCondition(_ when: RuleDocument.Scalar) throws(RuleError) -> Bool {
        _ = try RuleDocument.expression(when.node, "when")
        let start = code.end
        do throws(ExpressionError) {
            var parser = try RuleExpressionParser(when.text.utf8, scope: scope, code: code.take())
            try parser.condition()
            code = parser.code
            if scope.warns {
                let found = parser.warnings + examine(start..<code.end)
                warnings += found.map { RuleDocument.error(when, $0) }
            }
            return parser.readsModel
        } catch {
            throw RuleDocument.error(when, error)
        }
    }

    /// The warnings about a compiled condition.
    private func examine(_ condition: Range<Int>) -> [ExpressionError] {
        ConditionAnalysis(condition, of: code, counters: counters).warning.map { [ExpressionError(0, $0)] } ?? []
    }

    private mutating func compileReason(
        _ rule: RuleDocument.Rule, _ readsModel: inout Bool
    ) throws(RuleError) -> ReasonTemplate {
        guard let reason = rule.reason else {
            return ReasonTemplate(parts: [.text(rule.description.isEmpty ? rule.id : rule.description)])
        }
        do {
            var parser = ReasonTemplateParser(scope: scope, code: code.take())
            let template = try parser.parse(reason.text)
            code = parser.code
            if parser.readsModel { readsModel = true }
            return template
        } catch {
            throw RuleDocument.error(reason, error)
        }
    }
}
