package import Events

/// What a counter counts: its compiled key, filter and value.
public final class CounterDefinition: Sendable {
    package struct Expression: Sendable {
        package let type: RuleType
        let unit: MoneyUnit?
        package let code: Range<Int>
        /// Equal for equal expressions.
        let meaning: UInt64
        let plain: PlainExpression?

        /// False for an id or a text of the event.
        package var isComputed: Bool {
            switch type {
            case .key, .text: false
            default: true
            }
        }
    }

    /// What becomes known of an event after rules have read its counters.
    package struct LaterFacts: OptionSet {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let decision = LaterFacts(rawValue: 1)
        package static let outcome = LaterFacts(rawValue: 2)
        package static let label = LaterFacts(rawValue: 4)
    }

    package struct Parts: Sendable {
        /// One or two; the customer first.
        package var keys: [Expression] = []
        package var filter, reset, value: Expression?
        var currency: CurrencyTag?
    }

    /// The first one that the rules give it, or that of the feature for which it counts.
    public let name: String
    /// A hash of all but the name. Rules with the same definition keep the counter's content.
    public let identity: UInt64
    /// The identity without the binding.
    package let textIdentity: UInt64
    let binding: CounterBinding
    /// The cells hold sums multiplied by this. Whole numbers add up to the same in any order.
    package let scale: Double
    public let shape: CounterShape
    package let reads: LaterFacts
    /// It sums money, in its `currency` or else in approximate euros.
    let isMoney: Bool
    /// Its value may be that of an own field.
    let showsField: Bool
    package let parts: Parts
    package let code: RuleCode

    var currency: CurrencyTag? { parts.currency }

    init(
        _ name: String, identity: UInt64, _ shape: CounterShape, _ parts: Parts, _ code: RuleCode,
        _ binding: CounterBinding = CounterBinding()
    ) {
        var shape = shape
        shape.hasExactTimes = binding.isReversible && shape.measure != .sum
        self.name = name
        self.identity = identity &+ binding.digest
        self.shape = shape
        self.parts = parts
        self.code = code
        self.binding = binding
        textIdentity = identity
        if shape.measure == .sum, parts.currency != nil {
            scale = 1e4
        } else {
            scale = shape.measure == .sum && binding.isReversible ? 1e8 : 1
        }
        reads = code.laterFacts
        isMoney = shape.measure != .distinct && parts.value?.type == .money
        showsField =
            shape.measure != .distinct
            && code.instructions[parts.value?.code ?? 0..<0].contains { $0.operation == .text }
    }

    /// Whether its value includes the event that is being judged.
    package var includesPresent: Bool { shape.measure.rawValue <= CounterShape.Measure.distinct.rawValue }

    /// The longest time that it is sure to see; nil unless it gives a time.
    package var longestSeconds: Double? {
        guard shape.measure == .sinceFirst || shape.measure == .sinceLast else { return nil }
        return Double(shape.windowMicroseconds) / 1e6
    }

    /// What the rules get for a counter's value.
    package func result(_ value: Double, for event: borrowing PaymentEvent) -> Double {
        guard isMoney || shape.measure == .sum else { return value }
        // 0.1 and 0.2 must be 0.3.
        return ((isMoney && currency == nil ? value * CurrencyScale.unitsPerEuro(event.currency) : value) * 1e4)
            .rounded() / 1e4
    }
}
