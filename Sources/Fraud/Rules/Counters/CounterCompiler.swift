import Events
import Yams

/// Compiles one entry of the section `counters`.
struct CounterCompiler {
    static let keys = ["by", "within", "where", "sum", "distinct", "since", "last", "in", "reset"]

    private(set) var warnings: [RuleError] = []

    private var scope: RuleScope
    private var code: RuleCode
    /// All that makes the counter what it is, for its identity.
    private var meaning = ""

    /// - Parameter code: with the tables of amounts.
    init(_ scope: RuleScope, _ code: RuleCode) {
        (self.scope, self.code) = (scope, code)
        self.scope.isCounter = true
    }

    mutating func compile(_ counter: RuleDocument.Counter) throws(RuleError) -> CounterDefinition {
        let entries = counter.entries
        func fault(_ reason: String) -> RuleError {
            RuleDocument.error(counter.node, "the counter \(counter.name) \(reason)")
        }
        guard let by = entries["by"] else { throw fault("has no by, such as by: ip") }
        guard let within = entries["within"] else { throw fault("has no within, such as within: 1h") }
        let measures = ["sum", "distinct", "since", "last"].filter { entries[$0] != nil }
        guard measures.count <= 1 else { throw fault("has both \(measures[0]) and \(measures[1]); make two of it") }
        let keys = by.sequence.map(Array.init) ?? [by]
        guard 1...2 ~= keys.count else { throw fault("must be by one key or by a pair, such as [user, merchant]") }

        var parts = CounterDefinition.Parts()
        for key in keys { parts.keys.append(try expression(key, "by")) }
        if parts.keys.last?.type == .key(.user) { parts.keys.reverse() }
        if let filter = entries["where"] { parts.filter = try expression(filter, "where", isCondition: true) }
        if let reset = entries["reset"] { parts.reset = try expression(reset, "reset", isCondition: true) }
        if let node = entries["in"] { parts.currency = try currency(node) }
        var measure = CounterShape.Measure.count
        if let since = entries["since"] {
            let end = try RuleDocument.oneOf(["first", "last"], RuleDocument.scalar(since, "since"), since, "since") {
                $0
            }
            measure = end == "first" ? .sinceFirst : .sinceLast
        } else if let name = measures.first {
            let value = try expression(entries[name]!, name, in: parts.currency)
            if name != "distinct", value.type == .money { try checkUnit(of: value, in: parts.currency, counter) }
            guard name == "distinct" || value.type.isNumber else {
                throw fault("needs a number for \(name), and this is \(value.type.shown)")
            }
            (parts.value, measure) = (value, name == "sum" ? .sum : name == "last" ? .last : .distinct)
        }
        if parts.currency != nil, measure == .distinct || parts.value?.type != .money {
            throw fault("has in, which only converts the amounts of sum or last, as in sum: amount")
        }
        var shape = CounterShape(
            measure: measure, windowMicroseconds: try Self.window(within), isByUser: parts.keys[0].type == .key(.user),
            resets: parts.reset != nil)
        if let capacity = entries["capacity"] {
            let bounds = Double(CounterShape.capacities.lowerBound)...Double(CounterShape.capacities.upperBound)
            shape.capacity = Int(try RuleDocument.number(capacity, "capacity", in: bounds))
        }
        if let reason = conflict(in: shape) { throw fault(reason) }
        if measure == .last, code.asksForAbsentFields {
            warnings.append(fault("keeps a last value, and can't take it back if a field comes with the outcome"))
        }
        for name in code.listNames.sorted() { meaning += "\(name): \(scope.lists[name]!.name)\n" }
        meaning += "\(measure.rawValue) \(shape.windowMicroseconds) \(shape.capacity)"
        return CounterDefinition(counter.name, identity: RuleNames.fingerprint(meaning.utf8), shape, parts, code)
    }

    private mutating func currency(_ node: Node) throws(RuleError) -> CurrencyTag {
        let name = try RuleDocument.scalar(node, "in")
        do throws(UnknownCode) {
            let currency = try CurrencyTag.named(name)
            meaning += "in: \(currency)\n"
            return currency
        } catch {
            throw RuleDocument.error(node, "\(error)")
        }
    }

    /// Refuses money without a clear currency. Stored rules of the first language only get a warning.
    private mutating func checkUnit(
        of value: CounterDefinition.Expression, in currency: CurrencyTag?, _ counter: RuleDocument.Counter
    ) throws(RuleError) {
        func report(_ reason: String, refuses: Bool) throws(RuleError) {
            let finding = RuleDocument.error(counter.node, "the counter \(counter.name) \(reason)")
            if refuses { throw finding }
            warnings.append(finding)
        }
        let steps = code.instructions[value.code].map(\.operation)
        if value.unit == .unclear {
            try report(
                "multiplies two amounts, which gives no currency; write sum: amount with in: EUR, "
                    + "and set your rates with `redoubt rates set`",
                refuses: scope.language == .current || currency != nil)
        } else if currency == nil {
            try report(
                "does not name the currency of its amounts; add one, such as in: EUR",
                refuses: scope.language == .current)
        }
        if steps.contains(.text), steps.contains(.multiply) || steps.contains(.divide) {
            try report(
                "converts its result from the payment's currency; if the field is an exchange rate, that converts the "
                    + "amount a second time, so leave it out",
                refuses: false)
        }
    }

    private func conflict(in shape: CounterShape) -> String? {
        let later = code.laterFacts
        if shape.resets, shape.measure != .count, shape.measure != .sum { return "can only reset a count or a sum" }
        guard shape.measure == .last, !later.isDisjoint(with: [.label, .outcome]) else { return nil }
        return "can't keep a last value by label or outcome, which may come later"
    }

    private mutating func expression(
        _ node: Node, _ role: String, isCondition: Bool = false, in currency: CurrencyTag? = nil
    ) throws(RuleError) -> CounterDefinition.Expression {
        let (scalar, start) = (try RuleDocument.expression(node, role), code.end)
        do {
            var parser = try RuleExpressionParser(scalar.text.utf8, scope: scope, code: code.take())
            if isCondition { try parser.condition() }
            let term = isCondition ? nil : try parser.term()
            code = parser.code
            code.emitConversion(from: term?.unit, to: currency.map(MoneyUnit.named) ?? .payment)
            if scope.warns, isCondition, let reason = ConditionAnalysis(start..<code.end, of: code).warning {
                parser.warnings.append(ExpressionError(0, reason))
            }
            warnings += parser.warnings.map { RuleDocument.error(scalar, $0) }
            meaning += "\(role): \(parser.meaning)\n"
            return CounterDefinition.Expression(
                type: term?.type ?? .boolean, unit: term?.unit, code: start..<code.end,
                meaning: RuleNames.fingerprint(parser.meaning.utf8),
                plain: PlainExpression(start..<code.end, of: code))
        } catch {
            throw RuleDocument.error(scalar, error)
        }
    }

    private static func window(_ node: Node) throws(RuleError) -> Int64 {
        let text = try RuleDocument.scalar(node, "within")
        if let tokens = try? RuleLexer.tokens(of: text.utf8), tokens.count == 2, text.last?.isLetter == true,
            case .number(let seconds) = tokens[0].kind, let window = Int64(exactly: (seconds * 1e6).rounded()),
            CounterShape.windows ~= window
        {
            return window
        }
        throw RuleDocument.error(
            node, "within must be a time from 1m to 90d, such as 10m or 24h, and is \"\(RuleNames.excerpt(text))\"")
    }
}
