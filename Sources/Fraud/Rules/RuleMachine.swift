public import Events

/// Evaluates compiled expressions. Only texts may need memory; the caller provides the stack.
struct RuleMachine {
    let instructions: UnsafeBufferPointer<RuleInstruction>
    let constants: UnsafeBufferPointer<Double>
    let features: UnsafeBufferPointer<Float>
    /// Has room for `RuleCode.stackDepth` values.
    let stack: UnsafeMutablePointer<Double>

    /// The value of the expression from `start` to `end`; NaN if unknown.
    ///
    /// - Parameter lists: the context's, or those that a counter is bound to.
    @inline(__always)
    func value(
        from start: Int, to end: Int, _ code: RunnableCode, _ context: borrowing RuleContext,
        _ lists: borrowing ValueLists
    ) -> Double {
        var top = stack - 1
        var place = start
        while place < end {
            let step = instructions[place]
            place += 1
            switch step.operation {
            case .constant:
                top += 1
                top.pointee = constants[Int(step.index)]
            case .feature:
                top += 1
                top.pointee = feature(step.small)
            case .signedFeature:
                top += 1
                top.pointee = Double(features[Int(step.small)])
            case .amount, .hour, .weekday, .currency, .country, .channel, .forestScore, .transformerScore,
                .probability, .deviceKnown, .kind, .outcome, .decision, .label, .course, .userKnown, .merchantKnown:
                top += 1
                top.pointee = Self.field(step.operation, context)
            case .table:
                top += 1
                top.pointee = code.amount(inTable: Int(step.index), for: context.event.currency)
            case .listed:
                top += 1
                top.pointee = Self.listed(code.lists[Int(step.index)], context, lists)
            case .listedCode:
                let list = code.lists[Int(step.index)]
                guard !top.pointee.isNaN else { break }
                top.pointee = lists.contains(UInt64(top.pointee), in: list.identifier, list.kind) ? 1 : 0
            case .counter:
                top += 1
                if step.small == 0 {
                    top.pointee = step.index < context.counts.count ? context.counts[Int(step.index)] : .nan
                } else {
                    top.pointee = context.countsOfCounterparty.dropFirst(Int(step.index)).first ?? .nan
                }
            case .text:
                top += 1
                top.pointee = code.tests[Int(step.index)].value(context.event.texts, lists)
            case .convert:
                let source = step.index == 0 ? context.event.currency : CurrencyTag(rawValue: step.index)
                let target = step.target == 0 ? context.event.currency : CurrencyTag(rawValue: step.target)
                guard source != target else { break }
                let value = top - Int(step.small)
                value.pointee = lists.rates(for: context.event).convert(value.pointee, from: source, to: target)
            case .localHour, .localWeekday:
                top += 1
                top.pointee = code.zones[Int(step.index)].value(
                    isWeekday: step.operation == .localWeekday, of: context.event)
            case .distance:
                top -= 3
                top.pointee = Mathematics.kilometres(from: (top[0], top[1]), to: (top[2], top[3]))
            case .featureLess:
                top += 1
                top.pointee = Self.truth(feature(step.small), constants[Int(step.index)], <)
            case .featureLessOrEqual:
                top += 1
                top.pointee = Self.truth(feature(step.small), constants[Int(step.index)], <=)
            case .featureGreater:
                top += 1
                top.pointee = Self.truth(feature(step.small), constants[Int(step.index)], >)
            case .featureGreaterOrEqual:
                top += 1
                top.pointee = Self.truth(feature(step.small), constants[Int(step.index)], >=)
            case .jumpIfFalse: if top.pointee == 0 { place = Int(step.target) }
            case .jumpIfTrue: if top.pointee == 1 { place = Int(step.target) }
            case .among:
                top.pointee = among(top.pointee, Int(step.index), Int(step.target))
            case .negate: top.pointee = -top.pointee
            case .absolute: top.pointee = abs(top.pointee)
            case .not: top.pointee = 1 - top.pointee
            case .known: top.pointee = top.pointee.isNaN ? 0 : 1
            default:
                let right = top.pointee
                top -= 1
                top.pointee = Self.combined(step.operation, top.pointee, right)
            }
        }
        return stack.pointee
    }

    /// A feature's value; -1 becomes NaN.
    @inline(__always)
    private func feature(_ index: UInt8) -> Double {
        let value = features[Int(index)]
        return value == FeatureVector.unknown ? .nan : Double(value)
    }

    @inline(__always)
    static func truth(_ left: Double, _ right: Double, _ holds: (Double, Double) -> Bool) -> Double {
        left.isNaN || right.isNaN ? .nan : holds(left, right) ? 1 : 0
    }

    @inline(__always)
    static func combined(_ operation: RuleInstruction.Operation, _ left: Double, _ right: Double) -> Double {
        switch operation {
        case .add: finite(left + right)
        case .subtract: finite(left - right)
        case .multiply: finite(left * right)
        case .divide: finite(left / right)
        // In whole ten-thousandths, so that 19.99 % 1 is 0.99.
        case .remainder: finite((left * 1e4).rounded().truncatingRemainder(dividingBy: (right * 1e4).rounded()) / 1e4)
        case .minimum: left.isNaN || right.isNaN ? .nan : min(left, right)
        case .maximum: left.isNaN || right.isNaN ? .nan : max(left, right)
        case .fallback: left.isNaN ? right : left
        case .less: truth(left, right, <)
        case .lessOrEqual: truth(left, right, <=)
        case .greater: truth(left, right, >)
        case .greaterOrEqual: truth(left, right, >=)
        case .equal: truth(left, right, ==)
        case .notEqual: truth(left, right, !=)
        // If one side decides the result, the other one may be unknown.
        case .and: left == 0 || right == 0 ? 0 : left.isNaN || right.isNaN ? .nan : 1
        case .or: left == 1 || right == 1 ? 1 : left.isNaN || right.isNaN ? .nan : 0
        default: preconditionFailure("an operation that takes one value or none")
        }
    }

    /// Infinite results, such as those of a division by zero, are unknown.
    @inline(__always)
    private static func finite(_ value: Double) -> Double { value.isFinite ? value : .nan }

    @inline(__always)
    private func among(_ value: Double, _ start: Int, _ count: Int) -> Double {
        if value.isNaN { return .nan }
        for position in start..<(start + count) where constants[position] == value { return 1 }
        return 0
    }

    static func field(
        _ operation: RuleInstruction.Operation, _ context: borrowing RuleContext
    ) -> Double {
        switch operation {
        case .amount where context.event.currency == .noMoney, .currency where context.event.currency == .noMoney: .nan
        case .amount:
            Double(context.event.amountMinor)
                / Double(MinorUnits.powersOfTen[Int(context.event.minorUnitExponent)])
        case .hour: Double(context.event.occurredAtMicroseconds / 3_600_000_000 % 24)
        // 1970-01-01 was a Thursday; 0 is Monday.
        case .weekday: Double((context.event.occurredAtMicroseconds / 86_400_000_000 + 3) % 7)
        case .currency: Double(context.event.currency.rawValue)
        case .country: context.event.country == .unknown ? .nan : Double(context.event.country.rawValue)
        case .channel: context.event.channel == 0 ? .nan : Double(context.event.channel)
        case .forestScore: score(context.forestScore)
        case .transformerScore: score(context.transformerScore)
        case .probability: score(context.probability)
        case .deviceKnown: context.event.deviceKey == 0 ? 0 : 1
        case .userKnown: context.event.userKey == 0 ? 0 : 1
        case .merchantKnown: context.event.merchantKey == 0 ? 0 : 1
        case .kind: Double(context.event.kind.rawValue)
        case .outcome: context.event.outcome.map { Double($0.rawValue) } ?? .nan
        case .decision: context.decision.map { Double($0.rawValue) } ?? .nan
        case .course: context.course.map { Double($0.rawValue) } ?? .nan
        case .label: context.label.map { Double($0.rawValue) } ?? .nan
        default: preconditionFailure("an operation that reads no field")
        }
    }

    private static func score(_ score: Float?) -> Double { finite(Double(score ?? .nan)) }

    private static func listed(
        _ list: RuleCode.ListReference, _ context: borrowing RuleContext, _ lists: borrowing ValueLists
    ) -> Double {
        let (key, name) = (context.event.key(list.kind), context.event.merchantNameKey)
        // A guest is on no list, so a rule that exempts trusted customers holds for guests.
        guard key != 0 else { return list.kind == .device ? .nan : 0 }
        if list.kind == .merchant, name != 0, lists.contains(name, in: list.identifier, .merchant) { return 1 }
        return lists.contains(key, in: list.identifier, list.kind) ? 1 : 0
    }
}

extension PaymentEvent {
    /// That of the user, the merchant or the device; zero if it has none.
    @inline(__always)
    package func key(_ kind: ListKind) -> UInt64 {
        kind == .user ? userKey : kind == .merchant ? merchantKey : deviceKey
    }
}

/// Everything that rules can use. Their result depends on nothing else, so equal contexts give equal results live, in
/// shadow mode and in backtests.
public struct RuleContext: Sendable {
    public let event: PaymentEvent
    /// From what was known before the payment.
    public internal(set) var features: FeatureVector
    /// In the order of `RuleProgram.counters`; empty where nothing is counted.
    package var counts: [Double] = []
    var countsOfCounterparty: [Double] = []
    /// Only counters know these three.
    var course: Course?
    package var decision: Decision?
    package var label: Verdict?
    /// 0...1. The three scores are nil without a model, and then unknown to the rules.
    public var forestScore: Float?
    /// The transformer's probability of fraud, 0...1.
    public var transformerScore: Float?
    /// The calibrated probability of fraud, 0...1.
    public var probability: Float?
    public internal(set) var lists: ValueLists

    public init(
        event: PaymentEvent, features: FeatureVector, forestScore: Float? = nil, transformerScore: Float? = nil,
        probability: Float? = nil, lists: ValueLists
    ) {
        self.event = event
        self.features = features
        self.forestScore = forestScore
        self.transformerScore = transformerScore
        self.probability = probability
        self.lists = lists
    }

    package init(_ facts: PaymentFacts) {
        self.init(facts.event, decision: facts.ruling.decision, label: facts.verdict)
        course = facts.course
    }

    /// For counters.
    package init(_ event: PaymentEvent, decision: Decision? = nil, label: Verdict? = nil) {
        self.init(event: event, features: FeatureVector(), lists: ValueLists())
        (self.decision, self.label) = (decision, label)
    }
}
