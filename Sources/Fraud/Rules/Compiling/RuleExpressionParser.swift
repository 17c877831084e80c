import Events

/// The names that an expression may use in addition to the fixed vocabulary.
struct RuleScope {
    var language = RuleLanguage.current
    var source = RuleSource.new
    /// The regular expressions that counters have used up.
    var patternCount = 0
    /// Looks for conditions that are never true.
    var warns = false
    /// A comparison with one of them gets a warning.
    var placeholders: Placeholders?
    /// Tables of amounts, and their positions in `RuleCode.tables`.
    var tables: [String: Int] = [:]
    /// Declared lists.
    var lists: [String: ListKind] = [:]
    var fields: [DeclaredField] = []
    /// With their positions in `RuleProgram.counters`.
    var counters: [String: (position: Int, definition: CounterDefinition)] = [:]
    /// Refuses countries and currencies that no payment has, and limits that no count reaches.
    var checksCodes = false
    /// The expression belongs to a counter. It may read only the event, lists and rates: see `CounterBinding`.
    var isCounter = false
}

/// Parses one expression by recursive descent, checks its types, and appends its code.
///
///     or      = and { "or" and }
///     and     = not { "and" not }
///     not     = "not" not | test
///     test    = sum [ comparison sum | [ "not" ] "in" set ]
///     sum     = product { ( "+" | "-" ) product }
///     product = unary { ( "*" | "/" | "%" ) unary }
///     unary   = "-" unary | primary
///     primary = number [ currency ] | name | function "(" or { "," or } ")" | "(" or ")"
struct RuleExpressionParser {
    /// Limits nested parentheses, functions, signs and nots.
    static let maximumDepth = 32
    /// Bytes of one expression.
    static let maximumLength = 4096
    /// Values of one set in brackets.
    static let maximumSetSize = 256

    /// The part that was compiled last.
    struct Operand {
        var type: RuleType
        let offset: Int
        /// It is a constant, and the last instruction.
        var isConstant = false
        /// The most that it can be.
        var ceiling: (value: Double, cause: CeilingCause)?
        /// Nil unless it is money.
        var unit: MoneyUnit?
        /// The operand's value, if it is computed from numbers without a currency and nothing else.
        var bareNumber: Double?
        /// It is a condition that holds only for currencies which the text names.
        var namesCurrency = false
    }

    enum CeilingCause {
        /// A profile stops counting this feature.
        case profile(Feature)
        /// The counter of this name gives a time, and sees nothing before its window.
        case window(String)
    }

    let scope: RuleScope
    var code: RuleCode
    /// The expression uses the model's scores, so it must be evaluated after the model.
    var readsModel = false
    /// Its value may give away that of an own field.
    var showsField = false
    var warnings: [ExpressionError] = []
    /// The offsets of the bare numbers that meet an amount in any currency: see `checkBareNumbers`.
    var bareNumbers: [Int] = []

    private let tokens: [RuleToken]
    private var position = 0
    private var depth = 0

    init(_ text: some Sequence<UInt8>, scope: RuleScope, code: consuming RuleCode) throws(ExpressionError) {
        tokens = try RuleLexer.tokens(of: text)
        self.scope = scope
        self.code = code
        self.code.beginExpression()
    }

    /// Parses the whole text as a condition.
    mutating func condition() throws(ExpressionError) {
        let operand = try disjunction()
        try expectEnd()
        try requireBoolean(operand, "a condition")
        try checkBareNumbers()
    }

    /// Parses the whole text as a key or a value for a counter.
    mutating func term() throws(ExpressionError) -> Operand {
        let operand = try sum()
        try expectEnd()
        return operand
    }

    /// The text without its spaces, and with what its fields and tables are declared as.
    var meaning: String {
        tokens.map { token in
            if let field = scope.fields.first(where: { "fields.\($0.name)" == token.written }) {
                return "\(token.written):\(field.type.rawValue)"
            }
            guard let place = scope.tables.first(where: { "amounts.\($0.key)" == token.written }) else {
                return token.written
            }
            let table = code.tables[place.value]
            let amounts = code.amounts[table.start..<table.start + table.count]
            return amounts.reduce("\(table.other.bitPattern)") { "\($0),\($1.currency):\($1.majorUnits.bitPattern)" }
        }.joined(separator: " ")
    }

    /// Parses the whole text as a value for a reason, with an optional format after "|".
    mutating func value() throws(ExpressionError) -> (operand: Operand, format: String?) {
        let operand = try sum()
        var format: String?
        if accept(sign: "|") {
            guard case .word(let name) = peek.kind else {
                throw unexpected("the name of a format: \(ReasonTemplate.formats)")
            }
            format = name
            advance()
        }
        try expectEnd()
        return (operand, format)
    }

    // MARK: Tokens

    var peek: RuleToken { tokens[position] }

    mutating func advance() { if position < tokens.count - 1 { position += 1 } }

    mutating func accept(sign: String) -> Bool {
        guard peek.kind == .sign(sign) else { return false }
        advance()
        return true
    }

    mutating func accept(word: String) -> Bool {
        guard peek.kind == .word(word) else { return false }
        advance()
        return true
    }

    mutating func expect(sign: String) throws(ExpressionError) {
        guard accept(sign: sign) else { throw unexpected("\"\(sign)\"") }
    }

    func unexpected(_ expected: String) -> ExpressionError {
        ExpressionError(peek.offset, "\(expected) expected, found \(peek.shown)")
    }

    private func expectEnd() throws(ExpressionError) {
        guard peek.kind == .end else { throw unexpected("and, or, an operator or the end") }
    }

    /// Limits the recursion, so that no text can overflow the stack.
    mutating func nested<Result>(
        _ body: (inout Self) throws(ExpressionError) -> Result
    ) throws(ExpressionError) -> Result {
        guard depth < Self.maximumDepth else {
            throw ExpressionError(peek.offset, "nested more than \(Self.maximumDepth) deep")
        }
        depth += 1
        let result = try body(&self)
        depth -= 1
        return result
    }

    // MARK: Logic

    mutating func disjunction() throws(ExpressionError) -> Operand {
        try chain(word: "or", jump: .jumpIfTrue, join: .or) { parser throws(ExpressionError) in
            try parser.conjunction()
        }
    }

    private mutating func conjunction() throws(ExpressionError) -> Operand {
        let earlierCount = bareNumbers.count
        let all = try chain(word: "and", jump: .jumpIfFalse, join: .and) { parser throws(ExpressionError) in
            try parser.negation()
        }
        if all.namesCurrency { bareNumbers.removeSubrange(earlierCount...) }
        return all
    }

    private mutating func chain(
        word: String, jump: RuleInstruction.Operation, join: RuleInstruction.Operation,
        _ part: (inout Self) throws(ExpressionError) -> Operand
    ) throws(ExpressionError) -> Operand {
        let first = try part(&self)
        guard peek.kind == .word(word) else { return first }
        try requireBoolean(first, "the left side of \(word)")
        var jumps: [Int] = []
        var namesCurrency = first.namesCurrency
        while accept(word: word) {
            jumps.append(code.end)
            code.emit(RuleInstruction(jump))
            let next = try part(&self)
            try requireBoolean(next, "the right side of \(word)")
            code.emit(RuleInstruction(join))
            namesCurrency = join == .and ? namesCurrency || next.namesCurrency : namesCurrency && next.namesCurrency
        }
        for place in jumps { code.land(place) }
        return Operand(type: .boolean, offset: first.offset, namesCurrency: namesCurrency)
    }

    private mutating func negation() throws(ExpressionError) -> Operand {
        let offset = peek.offset
        guard accept(word: "not") else { return try test() }
        let operand = try nested { parser throws(ExpressionError) in try parser.negation() }
        try requireBoolean(operand, "what follows not")
        code.emit(RuleInstruction(.not))
        return Operand(type: .boolean, offset: offset)
    }

    /// `operand` must be the part that was compiled last.
    private mutating func requireBoolean(_ operand: Operand, _ role: String) throws(ExpressionError) {
        if operand.type == .boolean || operand.type == .flag { return }
        if case .feature(let feature) = operand.type, RuleVocabulary.flags.contains(feature) {
            return code.emitFlagTest()
        }
        let hint = operand.type.isNumber ? "; compare it with something, as in > 0" : ""
        throw ExpressionError(operand.offset, "\(role) must be true or false and is \(operand.type.shown)\(hint)")
    }

    // MARK: Arithmetic

    mutating func sum() throws(ExpressionError) -> Operand {
        var left = try product()
        while case .sign(let sign) = peek.kind, let operation = Self.additions[sign] {
            advance()
            let most = most(of: left)
            let right = try product()
            try requireNumbers(left, right, "\"\(sign)\"")
            let ceiling = ceiling(left, most, operation, right)
            let unit = try align(left, right)
            code.emit(RuleInstruction(operation))
            let isMoney = left.type == .money || right.type == .money
            left = Operand(
                type: isMoney ? .money : .number, offset: left.offset, ceiling: ceiling, unit: unit,
                bareNumber: Self.bareNumber(left, operation, right))
        }
        return left
    }

    private mutating func product() throws(ExpressionError) -> Operand {
        var left = try unary()
        while case .sign(let sign) = peek.kind, let operation = Self.multiplications[sign] {
            guard operation != .remainder || !left.isConstant else {
                throw ExpressionError(peek.offset, "\"%\" gives the remainder of a division; write 0.05 for 5 %")
            }
            advance()
            let most = most(of: left)
            let right = try unary()
            try requireNumbers(left, right, "\"\(sign)\"")
            let ceiling = ceiling(left, most, operation, right)
            let unit = try unit(of: left, operation, right)
            code.emit(RuleInstruction(operation))
            // An amount divided by an amount is a number. Multiplied or divided by a number it stays an amount.
            let isMoney =
                operation == .divide
                ? left.type == .money && right.type != .money : left.type == .money || right.type == .money
            left = Operand(
                type: isMoney && unit != nil ? .money : .number, offset: left.offset, ceiling: ceiling, unit: unit,
                bareNumber: Self.bareNumber(left, operation, right))
        }
        return left
    }

    /// The value of a constant, or the ceiling, of the part that was compiled last.
    func most(of operand: Operand) -> Double? {
        operand.isConstant ? code.constants[Int(code.instructions[code.end - 1].index)] : operand.ceiling?.value
    }

    private func ceiling(
        _ left: Operand, _ leftMost: Double?, _ operation: RuleInstruction.Operation, _ right: Operand
    ) -> (value: Double, cause: CeilingCause)? {
        guard let cause = (left.ceiling ?? right.ceiling)?.cause, let one = leftMost, let other = most(of: right),
            min(one, other) > 0
        else { return nil }
        return switch operation {
        case .add: (one + other, cause)
        case .multiply where left.isConstant || right.isConstant: (one * other, cause)
        case .subtract where right.isConstant: (one - other, cause)
        case .divide where right.isConstant: (one / other, cause)
        default: nil
        }
    }

    private mutating func unary() throws(ExpressionError) -> Operand {
        let offset = peek.offset
        guard accept(sign: "-") else { return try primary() }
        let operand = try nested { parser throws(ExpressionError) in try parser.unary() }
        try requireNumbers(operand, operand, "\"-\"")
        if operand.isConstant {
            let value = code.takeConstant()
            code.emitConstant(-value)
            return Operand(type: operand.type, offset: offset, isConstant: true, bareNumber: -value)
        }
        code.emit(RuleInstruction(.negate))
        return Operand(type: operand.type == .money ? .money : .number, offset: offset, unit: operand.unit)
    }

    func requireNumbers(_ left: Operand, _ right: Operand, _ role: String) throws(ExpressionError) {
        for operand in [left, right] where !operand.type.isNumber {
            throw ExpressionError(operand.offset, "\(role) needs numbers, and this is \(operand.type.shown)")
        }
    }

    private static let additions: [String: RuleInstruction.Operation] = ["+": .add, "-": .subtract]
    private static let multiplications: [String: RuleInstruction.Operation] = [
        "*": .multiply, "/": .divide, "%": .remainder,
    ]
}
