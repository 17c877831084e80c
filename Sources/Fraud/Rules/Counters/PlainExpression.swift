import Events

/// An expression such as `amount` or `kind == payment and outcome == declined`, as most counters have them. To start the
/// rules' machine would cost more than to evaluate it.
enum PlainExpression: Sendable {
    struct Equality: Sendable {
        let field: RuleInstruction.Operation
        let constant: Double

        func truth(_ context: borrowing RuleContext) -> Double {
            RuleMachine.truth(RuleMachine.field(field, context), constant, ==)
        }
    }

    case field(RuleInstruction.Operation)
    case amount(in: CurrencyTag)
    case equality(Equality)
    case both(Equality, Equality)

    private static let fields: [RuleInstruction.Operation] = [
        .amount, .channel, .kind, .outcome, .decision, .label, .course,
    ]

    /// Nil for other expressions.
    init?(_ range: Range<Int>, of code: RuleCode) {
        let steps = Array(code.instructions[range])
        let operations = steps.map(\.operation)
        func equality(at start: Int) -> Equality? {
            guard Self.fields.contains(operations[start]), operations[start + 1...start + 2] == [.constant, .equal]
            else { return nil }
            return Equality(field: operations[start], constant: code.constants[Int(steps[start + 1].index)])
        }

        if operations == [.amount, .convert] {
            self = .amount(in: CurrencyTag(rawValue: steps[1].target))
        } else if steps.count == 1, Self.fields.contains(operations[0]) {
            self = .field(operations[0])
        } else if steps.count == 3, let only = equality(at: 0) {
            self = .equality(only)
        } else if steps.count == 8, operations[3] == .jumpIfFalse, operations[7] == .and,
            let first = equality(at: 0), let second = equality(at: 4)
        {
            self = .both(first, second)
        } else {
            return nil
        }
    }

    /// NaN is unknown.
    @inline(__always)
    func value(_ context: borrowing RuleContext, _ rates: @autoclosure () -> ExchangeRates) -> Double {
        switch self {
        case .field(let field): RuleMachine.field(field, context)
        case .amount(let currency):
            rates().convert(RuleMachine.field(.amount, context), from: context.event.currency, to: currency)
        case .equality(let only): only.truth(context)
        case .both(let first, let second): RuleMachine.combined(.and, first.truth(context), second.truth(context))
        }
    }
}
