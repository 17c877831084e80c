package import Events

/// The currency of a value in an expression.
///
/// The machine's stack holds bare numbers, so the compiler tracks their currencies. Where two amounts meet, it emits a
/// conversion of one of them. A written amount such as `100 EUR` is converted only when it is known what it meets, so
/// `counters.spent > 100 EUR` converts nothing if the counter is in euros, and works for a login too.
package enum MoneyUnit: Sendable, Equatable {
    /// The currency of the event that is judged.
    case payment
    /// The currency of a counter with `in`, or of a feature in euros.
    case named(CurrencyTag)
    /// It takes the unit of what it meets, or else the payment's.
    case written(CurrencyTag)
    /// A product of two amounts.
    case unclear

    /// Nil if the text does not name it.
    var currency: CurrencyTag? {
        switch self {
        case .named(let currency), .written(let currency): currency
        case .payment, .unclear: nil
        }
    }
}

extension RuleExpressionParser {
    /// Reads the currency after a number, if there is one.
    mutating func writtenCurrency() throws(ExpressionError) -> CurrencyTag? {
        guard case .word(let word) = peek.kind, let currency = CurrencyTag(word), word != "AND", word != "NOT" else {
            return nil
        }
        do throws(UnknownCode) {
            _ = try CurrencyTag.named(word)
        } catch {
            throw ExpressionError(peek.offset, "\(error)")
        }
        advance()
        return currency
    }

    /// Brings the two values on top of the stack into one currency, and returns it.
    @discardableResult
    mutating func align(_ left: Operand, _ right: Operand) throws(ExpressionError) -> MoneyUnit? {
        guard left.unit != right.unit else { return left.unit }
        for (amount, number) in [(left, right), (right, left)] where amount.unit == .payment {
            if number.bareNumber ?? 0 != 0 { bareNumbers.append(number.offset) }
        }
        let namesCurrency = [left, right].contains { $0.type == .money && $0.unit?.currency != nil }
        let common: MoneyUnit
        switch (left.unit, right.unit) {
        case (.unclear?, _), (_, .unclear?):
            guard namesCurrency else { return .unclear }
            throw ExpressionError(left.offset, "a product of two amounts has no currency that could be converted")
        case (.payment?, _) where scope.language == .first && !namesCurrency,
            (_, .payment?) where scope.language == .first && !namesCurrency:
            // The first language takes a feature in euros for a bare number.
            return .payment
        case (.named(let currency)?, _), (_, .named(let currency)?): common = .named(currency)
        case (.written(let currency)?, .written?): common = .written(currency)
        default: common = .payment
        }
        code.emitConversion(from: left.unit, to: common, depth: 1)
        code.emitConversion(from: right.unit, to: common, depth: 0)
        return common
    }

    /// Refuses a new condition in which `500` would be 500 yen and 500 euros at once. Zero is the same in all currencies, and
    /// `currency == GBP and amount > 400` says what it means. A stored condition goes on deciding, and gets a warning.
    mutating func checkBareNumbers() throws(ExpressionError) {
        guard let offset = bareNumbers.first else { return }
        let error = ExpressionError(
            offset,
            "this number has no currency, so it would be as many yen as euros; "
                + "write it with one, as in 500 EUR, or add a test such as: and currency == EUR")
        if scope.checksCodes { throw error }
        warnings.append(error)
    }

    static func bareNumber(_ left: Operand, _ operation: RuleInstruction.Operation, _ right: Operand) -> Double? {
        guard let one = left.bareNumber, let other = right.bareNumber else { return nil }
        return switch operation {
        case .add: one + other
        case .subtract: one - other
        case .multiply: one * other
        case .divide: one / other
        default: one.truncatingRemainder(dividingBy: other)
        }
    }

    /// The unit of a product, a quotient or a remainder of the two values on top of the stack.
    mutating func unit(
        of left: Operand, _ operation: RuleInstruction.Operation, _ right: Operand
    ) throws(ExpressionError) -> MoneyUnit? {
        if operation == .remainder {
            // A round amount is round in its own currency.
            var divisor = right
            divisor.bareNumber = nil
            return try align(left, divisor)
        }
        guard right.unit != nil else { return left.unit }
        guard operation == .divide else { return left.unit == nil ? right.unit : .unclear }
        try align(left, right)
        // The first language calls an amount divided by a feature money.
        return left.type == .money && right.type != .money && scope.language == .first ? .unclear : nil
    }
}

extension RuleCode {
    /// - Parameter depth: 0 for the top of the stack, 1 for the value below it.
    mutating func emitConversion(from source: MoneyUnit?, to target: MoneyUnit, depth: UInt8 = 0) {
        guard let source, source.currency != target.currency else { return }
        let from = Int(source.currency?.rawValue ?? 0)
        emit(RuleInstruction(.convert, small: depth, index: from, target: Int(target.currency?.rawValue ?? 0)))
    }
}
