/// An expression such as `amount` or `kind == payment`, as most counters have them. To start the rules' machine would cost
/// more than to evaluate it.
struct PlainExpression: Sendable {
    private let field: RuleInstruction.Operation
    /// What the field is compared with; nil if the field itself is the value.
    private let constant: Double?
    /// The currency to which the amount is converted.
    private var currency: CurrencyTag?

    /// Nil for other expressions.
    init?(_ range: Range<Int>, of code: RuleCode) {
        var steps = Array(code.instructions[range])
        if steps.map(\.operation) == [.amount, .convert] {
            currency = CurrencyTag(rawValue: steps.removeLast().target)
        }
        let fields: [RuleInstruction.Operation] = [.amount, .channel, .kind, .outcome, .decision, .label, .course]
        let isComparison = steps.count == 3 && steps[1].operation == .constant && steps[2].operation == .equal
        guard steps.count == 1 || isComparison, fields.contains(steps[0].operation) else { return nil }
        field = steps[0].operation
        constant = isComparison ? code.constants[Int(steps[1].index)] : nil
    }

    /// NaN is unknown.
    func value(_ context: borrowing RuleContext, _ rates: ExchangeRates) -> Double {
        let value = RuleMachine.field(field, context)
        if let currency { return rates.convert(value, from: context.event.currency, to: currency) }
        guard let constant else { return value }
        return RuleMachine.truth(value, constant, ==)
    }
}

/// The hashes of one event's texts, by the meaning of their expressions. Several counters often read the same field.
struct TextHashes {
    private var meanings = SIMD8<UInt64>.zero
    private var hashes = SIMD8<UInt64>.zero
    private var count = 0

    @inline(__always)
    func hash(of meaning: UInt64) -> UInt64? {
        for place in 0..<count where meanings[place] == meaning { return hashes[place] }
        return nil
    }

    /// Those after the first eight are computed each time.
    @inline(__always)
    mutating func keep(_ hash: UInt64, of meaning: UInt64) {
        guard count < meanings.scalarCount else { return }
        meanings[count] = meaning
        hashes[count] = hash
        count += 1
    }
}
