import Events

/// One of the conditions that `and` joins at the top of a rule. The rule fires if all of them are true.
///
/// Most rules compare a feature or a counter with a number, and most payments fail that comparison. Such a conjunct is a
/// range of values, which costs a fraction of the machine's steps. So these come first, and the machine runs only for the
/// rules that pass them. No condition has an effect, so their order changes no result.
enum Conjunct: Sendable {
    case feature(Int, within: ClosedRange<Double>)
    case counter(Int, within: ClosedRange<Double>)
    case expression(Range<Int>)

    /// The conjuncts of a condition, in the order in which to evaluate them.
    static func all(of condition: Range<Int>, in code: RuleCode) -> [Conjunct] {
        let all = operands(of: condition, in: code).map { Conjunct($0, in: code) }
        return all.filter { !$0.isExpression } + all.filter(\.isExpression)
    }

    /// `a and b and c` is compiled as `a, jump, b, and, jump, c, and`, and each jump goes to its end.
    private static func operands(of condition: Range<Int>, in code: RuleCode) -> [Range<Int>] {
        let jumps = condition.filter { place in
            code.instructions[place].operation == .jumpIfFalse
                && code.instructions[place].target == condition.upperBound
        }
        guard let firstJump = jumps.first else { return [condition] }
        let later = zip(jumps, jumps.dropFirst() + [condition.upperBound]).map { jump, next in jump + 1..<next - 1 }
        return ([condition.lowerBound..<firstJump] + later).flatMap { operands(of: $0, in: code) }
    }

    private init(_ expression: Range<Int>, in code: RuleCode) {
        let steps = Array(code.instructions[expression])
        if steps.count == 1, let comparison = Self.comparisonsOfFeatures[steps[0].operation],
            let values = Self.values(comparison, code.constants[Int(steps[0].index)])
        {
            self = .feature(Int(steps[0].small), within: values)
        } else if steps.count == 3, steps[0].operation == .counter, steps[0].small == 0,
            steps[1].operation == .constant,
            let values = Self.values(steps[2].operation, code.constants[Int(steps[1].index)])
        {
            self = .counter(Int(steps[0].index), within: values)
        } else {
            self = .expression(expression)
        }
    }

    private static let comparisonsOfFeatures: [RuleInstruction.Operation: RuleInstruction.Operation] = [
        .featureLess: .less, .featureLessOrEqual: .lessOrEqual, .featureGreater: .greater,
        .featureGreaterOrEqual: .greaterOrEqual,
    ]

    /// The values for which a comparison with the constant is true. Nil if they are no single range.
    private static func values(_ comparison: RuleInstruction.Operation, _ constant: Double) -> ClosedRange<Double>? {
        guard constant.isFinite else { return nil }
        return switch comparison {
        case .less: -.infinity...constant.nextDown
        case .lessOrEqual: -.infinity...constant
        case .greater: constant.nextUp...(.infinity)
        case .greaterOrEqual: constant...(.infinity)
        case .equal: constant...constant
        default: nil
        }
    }

    private var isExpression: Bool { if case .expression = self { true } else { false } }

    /// False also if it is unknown.
    @inline(__always)
    func isTrue(_ machine: RuleMachine, _ code: RunnableCode, _ context: borrowing RuleContext) -> Bool {
        switch self {
        case .feature(let index, let values):
            machine.features[index] != FeatureVector.unknown && values.contains(Double(machine.features[index]))
        case .counter(let index, let values): index < context.counts.count && values.contains(context.counts[index])
        case .expression(let steps):
            machine.value(from: steps.lowerBound, to: steps.upperBound, code, context, context.lists) == 1
        }
    }
}
