import Basics
package import Events

/// Compiled expressions, and the data that they use.
package struct RuleCode: Sendable {
    package struct ListReference: Sendable, Equatable {
        let identifier: UInt64
        let kind: ListKind
        /// Every node looks values up, not only the leader.
        let isOfCounter: Bool
    }

    /// Amounts in major units by currency. Other currencies have the amount `other`; NaN means unknown.
    struct AmountTable: Sendable, Equatable {
        /// Where its entries start in `amounts`. They are sorted by currency.
        let start: Int
        package let count: Int
        let other: Double
    }

    struct Amount: Sendable, Equatable {
        let currency: UInt32
        let majorUnits: Double
    }

    var instructions: [RuleInstruction] = []
    var constants: [Double] = []
    var lists: [ListReference] = []
    var tables: [AmountTable] = []
    var amounts: [Amount] = []
    private(set) var tests: [TextTest] = []
    var zones: [(written: String, zone: RuleTimeZone)] = []
    var patternCount = 0
    /// The names of the lists and own fields that it reads.
    package var listNames: Set<String> = []
    package var fieldNames: Set<String> = []
    var features: Set<Feature> = []
    var laterFacts: CounterDefinition.LaterFacts = []
    /// The positions of the counters that it reads, a bit for each.
    var counters: UInt128 = 0
    /// The stack size that the expressions need.
    private(set) var stackDepth = 0

    private var depth = 0
    /// The positions of the constants, by their bits.
    private var places: [UInt64: Int] = [:]

    /// The position of the next instruction.
    var end: Int { instructions.count }

    /// Moves the code out and leaves an empty one, so that it can grow without a copy.
    mutating func take() -> RuleCode {
        var taken = RuleCode()
        swap(&taken, &self)
        return taken
    }

    mutating func beginExpression() { depth = 0 }

    mutating func emit(_ instruction: RuleInstruction) {
        instructions.append(instruction)
        depth += instruction.growth
        precondition(depth >= 0, "an instruction without its operands")
        stackDepth = max(stackDepth, depth)
    }

    mutating func emit(_ test: TextTest) {
        emit(RuleInstruction(.text, index: tests.count))
        tests.append(test)
    }

    mutating func emitConstant(_ value: Double) {
        emit(RuleInstruction(.constant, index: index(of: value)))
    }

    /// Removes the last instruction, which must be a constant.
    mutating func takeConstant() -> Double {
        guard let last = instructions.popLast(), last.operation == .constant else {
            preconditionFailure("the last instruction is not a constant")
        }
        depth -= 1
        return constants[Int(last.index)]
    }

    /// Removes the last two instructions, which must be a feature and a constant in this order, or else the reverse.
    mutating func takeFeatureAndConstant(isFeatureFirst: Bool) -> (feature: RuleInstruction, constant: Double) {
        let constant: Double
        let feature: RuleInstruction
        if isFeatureFirst {
            constant = takeConstant()
            feature = takeFeature()
        } else {
            feature = takeFeature()
            constant = takeConstant()
        }
        return (feature, constant)
    }

    private mutating func takeFeature() -> RuleInstruction {
        guard let last = instructions.popLast(), last.operation == .feature || last.operation == .signedFeature else {
            preconditionFailure("the last instruction does not read a feature")
        }
        depth -= 1
        return last
    }

    /// Converts the flag from the last instruction to true or false.
    mutating func emitFlagTest() {
        let feature = takeFeature()
        emit(RuleInstruction(.featureGreater, small: feature.small, index: index(of: 0)))
    }

    mutating func index(of constant: Double) -> Int {
        if let known = places[constant.bitPattern] { return known }
        places[constant.bitPattern] = constants.count
        constants.append(constant)
        return constants.count - 1
    }

    /// Sets the target of the jump at `place` to the next instruction.
    mutating func land(_ place: Int) { instructions[place].target = UInt32(end) }
}

/// One instruction of a stack machine for Doubles.
///
/// True is 1, false is 0, and NaN is unknown, for numbers and conditions. Categories (currency, country, channel,
/// weekday) are their packed numbers.
package struct RuleInstruction: Equatable {
    enum Operation: UInt8 {
        case constant, feature, signedFeature, amount, hour, weekday, currency, country, channel
        case forestScore, transformerScore, probability, table
        case add, subtract, multiply, divide, negate, absolute, minimum, maximum, fallback, known, deviceKnown
        case less, lessOrEqual, greater, greaterOrEqual, equal, notEqual
        case not, and, or
        /// Continue at `target` if the top of the stack is 0 (or 1). It stays on the stack.
        case jumpIfFalse, jumpIfTrue
        /// Whether the top of the stack is one of the `target` constants from `index` on.
        case among
        /// Whether the payment's user, merchant or device is on list `index` of the program.
        case listed
        /// The same for the country or currency on top of the stack.
        case listedCode
        // Compare the feature `small` with the constant `index`, as most conditions do.
        case featureLess, featureLessOrEqual, featureGreater, featureGreaterOrEqual
        case kind, outcome, decision, label, userKnown, merchantKnown, remainder, distance
        /// The counter, or the test of texts, at `index`.
        case counter, text
        /// Converts the value `small` places below the top from the currency `index` to `target`. Zero is the payment's.
        case convert
        /// In the zone at `index`.
        case localHour, localWeekday
        case course
    }

    let operation: Operation
    var small: UInt8 = 0
    var index: UInt32 = 0
    var target: UInt32 = 0

    init(_ operation: Operation, small: UInt8 = 0, index: Int = 0, target: Int = 0) {
        self.operation = operation
        self.small = small
        self.index = UInt32(index)
        self.target = UInt32(target)
    }

    /// The change of the stack's size.
    var growth: Int {
        switch operation {
        case .constant, .feature, .signedFeature, .amount, .hour, .weekday, .currency, .country, .channel, .forestScore,
            .transformerScore, .probability, .table, .listed, .deviceKnown, .featureLess, .featureLessOrEqual,
            .featureGreater, .featureGreaterOrEqual, .kind, .outcome, .decision, .label, .course, .userKnown,
            .merchantKnown,
            .counter, .text, .localHour, .localWeekday:
            1
        case .add, .subtract, .multiply, .divide, .minimum, .maximum, .fallback, .less, .lessOrEqual, .greater,
            .greaterOrEqual, .equal, .notEqual, .and, .or, .remainder:
            -1
        case .distance: -3
        case .negate, .absolute, .known, .not, .jumpIfFalse, .jumpIfTrue, .among, .listedCode, .convert: 0
        }
    }
}

/// The type of an expression.
package enum RuleType: Equatable {
    case number
    /// A number of major units of a currency: see `MoneyUnit`.
    case money
    /// A single feature: a number in single precision with its own format.
    case feature(Feature)
    /// A score of the model, 0...1. Its format is a percentage.
    case score
    case boolean
    case currency, country, channel, weekday
    /// An own field that is true, false or unknown.
    case flag
    case choice(RuleChoice)
    /// A user, merchant or device. No rule spells one out.
    case key(ListKind)
    case text(TextOperand)

    var isNumber: Bool {
        switch self {
        case .number, .money, .feature, .score: true
        default: false
        }
    }

    /// For error messages.
    var shown: String {
        switch self {
        case .number, .feature, .score: "a number"
        case .money: "an amount"
        case .boolean, .flag: "true or false"
        case .choice(let choice): choice == .outcome ? "an outcome" : "a \(choice)"
        case .text(let text): text.type == .ip ? "an IP address" : "a text"
        case .currency: "a currency"
        case .country: "a country"
        case .channel: "a channel"
        case .weekday: "a weekday"
        case .key(let kind): "a \(kind.name)"
        }
    }
}
