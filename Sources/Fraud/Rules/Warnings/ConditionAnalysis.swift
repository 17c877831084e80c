import Events

/// Finds conditions that no event can meet, such as `hour > 22 and hour < 5` or `model.probability > 80`.
///
/// It runs the compiled code with names in place of values. A comparison with a constant limits the values of a name, and
/// `and` intersects such limits. Whatever it does not understand becomes a new name that may have any value. So it may
/// miss a contradiction, but what it reports is one.
struct ConditionAnalysis {
    private struct Term {
        /// Terms with equal names have equal values.
        var name: String
        var values = PossibleValues.numbers
        var constant: Double?
        /// For a constant that was converted: from and to which currency.
        var conversion = ""
        /// Nil unless it is known more exactly than by its name.
        var truth: (yes: ConditionWays, no: ConditionWays)?

        var yes: ConditionWays { truth?.yes ?? ConditionWays(name, .among([1])) }
        var no: ConditionWays { truth?.no ?? ConditionWays(name, .among([0])) }
    }

    private let code: RuleCode
    private let counters: [CounterDefinition]
    private var stack: [Term] = []
    /// Why the first part that is never true is so.
    private var cause: String?
    private var termCount = 0

    init(_ condition: Range<Int>, of code: RuleCode, counters: [CounterDefinition] = []) {
        self.code = code
        self.counters = counters
        for step in code.instructions[condition] { run(step) }
    }

    var warning: String? {
        cause.map {
            (stack[0].yes.isImpossible ? "the condition" : "a part of the condition") + " is never true: \($0)"
        }
    }

    private mutating func run(_ step: RuleInstruction) {
        switch step.operation {
        case .jumpIfFalse, .jumpIfTrue: break
        case .constant:
            let value = code.constants[Int(step.index)]
            stack.append(Term(name: "\(value)", constant: value))
        case .featureLess, .featureLessOrEqual, .featureGreater, .featureGreaterOrEqual:
            run(RuleInstruction(.feature, small: step.small))
            limit(stack.removeLast(), to: .that(step.operation, code.constants[Int(step.index)])!)
        case .less, .lessOrEqual, .greater, .greaterOrEqual, .equal, .notEqual: compare(step.operation)
        case .among:
            limit(
                stack.removeLast(), to: .among(Array(code.constants[Int(step.index)..<Int(step.index + step.target)])))
        case .known: pushKnown(stack.removeLast().name)
        case .not:
            let term = stack.removeLast()
            push(yes: term.no, no: term.yes, "what follows not is always true")
        case .and, .or: join(isAnd: step.operation == .and)
        case .convert:
            let index = stack.count - 1 - Int(step.small)
            let conversion = " \(step.index)>\(step.target)"
            stack[index].name += conversion
            stack[index].conversion += conversion
        case .text: run(code.tests[Int(step.index)])
        default:
            let arguments = stack.suffix(1 - step.growth)
            stack.removeLast(arguments.count)
            stack.append(Term(name: Self.name(step, arguments.map(\.name)), values: values(of: step)))
        }
    }

    private mutating func run(_ test: TextTest) {
        switch test {
        case .value(let field): stack.append(Term(name: "fields.\(field.name)"))
        case .known(let text): pushKnown(text.name)
        case .length(let text):
            stack.append(
                Term(name: "length \(text.name)", values: PossibleValues(ranges: [1...Double.infinity], areWhole: true))
            )
        case .compare(let text, .equals, let others) where others.allSatisfy(\.isLiteral):
            // Different texts get different numbers.
            limit(Term(name: text.name), to: .among(others.map { Double(RuleNames.fingerprint($0.name.utf8) >> 12) }))
        case .compare(let text, let comparison, let others):
            stack.append(Term(name: "\(text.name) \(comparison) \(others.map(\.name))"))
        case .search(let text, let pattern): stack.append(Term(name: "\(text.name) has \(pattern.text)"))
        case .within(let text, let ranges): stack.append(Term(name: "\(text.name) within \(ranges)"))
        case .listed(let text, let list): stack.append(Term(name: "\(text.name) in \(list.identifier)"))
        }
    }

    private mutating func compare(_ operation: RuleInstruction.Operation) {
        var right = stack.removeLast()
        var left = stack.removeLast()
        var operation = operation
        if left.constant != nil {
            swap(&left, &right)
            operation = RuleExpressionParser.mirrored[operation] ?? operation
        }
        guard let constant = right.constant else {
            var difference = Term(name: "(\(left.name)) against (\(right.name))")
            if left.name == right.name { difference.values = .among([0]) }
            return limit(difference, to: .that(operation, 0)!, "it compares a value with itself")
        }
        if !right.conversion.isEmpty {
            // A rate is positive, so it keeps the order of amounts, and their signs.
            let isNeverNegative = left.values.ranges[0].lowerBound >= 0
            left = Term(name: "(\(left.name)) before\(right.conversion)")
            if isNeverNegative { left.values.ranges = [0...Double.infinity] }
        }
        limit(left, to: .that(operation, constant)!)
    }

    private mutating func join(isAnd: Bool) {
        let right = stack.removeLast()
        let left = stack.removeLast()
        push(
            yes: isAnd ? left.yes.and(right.yes) : left.yes.or(right.yes),
            no: isAnd ? left.no.or(right.no) : left.no.and(right.no),
            "the sides of an and contradict each other; did you mean or?")
    }

    private mutating func limit(_ term: Term, to wanted: PossibleValues, _ reason: String? = nil) {
        let range = term.values.ranges[0]
        let end = range.upperBound.isFinite ? "to \(RuleText.plain(range.upperBound))" : "up"
        let bounds = "a \(term.values.areWhole ? "whole " : "")number from \(RuleText.plain(range.lowerBound)) \(end)"
        push(
            yes: ConditionWays(term.name, term.values.intersection(wanted)),
            no: ConditionWays(term.name, term.values.intersection(wanted.otherNumbers)),
            reason ?? "the compared value is \(bounds)")
    }

    private mutating func pushKnown(_ name: String) {
        push(yes: ConditionWays(name, .numbers), no: ConditionWays(name, .unknown), "")
    }

    /// - Parameter reason: the cause, should it never be true.
    private mutating func push(yes: ConditionWays, no: ConditionWays, _ reason: String) {
        if yes.isImpossible, cause == nil { cause = reason }
        termCount += 1
        stack.append(Term(name: "condition \(termCount)", truth: (yes, no)))
    }

    private static func name(_ step: RuleInstruction, _ arguments: [String] = []) -> String {
        "\(step.operation.rawValue):\(step.small):\(step.index)(\(arguments.joined(separator: ",")))"
    }

    private func values(of step: RuleInstruction) -> PossibleValues {
        let counts = PossibleValues(ranges: [0...Double.infinity], areWhole: true)
        let notNegative = PossibleValues(ranges: [0...Double.infinity])
        switch step.operation {
        case .hour, .localHour: return PossibleValues(ranges: [0...23], areWhole: true)
        case .probability, .forestScore, .transformerScore: return PossibleValues(ranges: [0...1])
        case .amount, .absolute, .distance: return notNegative
        case .counter:
            switch counters[Int(step.index)].shape.measure {
            case .count, .distinct: return counts
            case .sinceFirst, .sinceLast: return notNegative
            case .sum, .last: return .numbers
            }
        case .feature:
            let feature = Feature(rawValue: step.small)!
            let words = Set(feature.name.split(separator: "_"))
            if RuleVocabulary.flags.contains(feature) { return PossibleValues(ranges: [0...1], areWhole: true) }
            if words.contains("share") || words.contains("rank") { return PossibleValues(ranges: [0...1]) }
            return feature.isInEuros || !words.isDisjoint(with: ["count", "payments", "ratio"])
                ? notNegative : .numbers
        default: return .numbers
        }
    }
}

extension TextOperand {
    fileprivate var isLiteral: Bool { if case .literal = source { true } else { false } }

    fileprivate var name: String {
        switch source {
        case .part(let part): "part \(part.rawValue)"
        case .field(let name): "fields." + String(decoding: name, as: UTF8.self)
        case .literal(let text): "'\(String(decoding: text, as: UTF8.self))'"
        case .domain(let whole): "domain(\(whole.name))"
        case .network(let whole): "network(\(whole.name))"
        case .prefix(let whole, let count): "prefix(\(whole.name), \(count))"
        case .suffix(let whole, let count): "suffix(\(whole.name), \(count))"
        }
    }
}
