/// What a counter counts: its compiled key, filter and value.
public final class CounterDefinition: Sendable {
    struct Expression: Sendable {
        let type: RuleType
        let unit: MoneyUnit?
        let code: Range<Int>
        /// Equal for equal expressions.
        let meaning: UInt64
        let plain: PlainExpression?

        /// False for an id or a text of the event.
        var isComputed: Bool {
            switch type {
            case .key, .text: false
            default: true
            }
        }
    }

    /// What becomes known of an event after rules have read its counters.
    struct LaterFacts: OptionSet {
        let rawValue: UInt8

        static let decision = LaterFacts(rawValue: 1)
        static let outcome = LaterFacts(rawValue: 2)
        static let label = LaterFacts(rawValue: 4)
    }

    struct Parts: Sendable {
        /// One or two; the customer first.
        var keys: [Expression] = []
        var filter, reset, value: Expression?
        var currency: CurrencyTag?
    }

    /// The first one that the rules give it, or that of the feature for which it counts.
    public let name: String
    /// A hash of all but the name. Rules with the same definition keep the counter's content.
    public let identity: UInt64
    /// The identity without the binding.
    let textIdentity: UInt64
    let binding: CounterBinding
    /// The cells hold sums multiplied by this. Whole numbers add up to the same in any order.
    let scale: Double
    public let shape: CounterShape
    let reads: LaterFacts
    /// It sums money, in its `currency` or else in approximate euros.
    let isMoney: Bool
    /// Its value may be that of an own field.
    let showsField: Bool
    let parts: Parts
    let code: RuleCode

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
    var includesPresent: Bool { shape.measure.rawValue <= CounterShape.Measure.distinct.rawValue }

    /// The longest time that it is sure to see; nil unless it gives a time.
    var longestSeconds: Double? {
        guard shape.measure == .sinceFirst || shape.measure == .sinceLast else { return nil }
        return Double(shape.windowMicroseconds) / 1e6
    }

    /// The kind of the records that have its cells.
    var ownerKind: RecordKey.Kind {
        if shape.isByUser { return .user }
        guard parts.keys.count == 1 else { return .value }
        switch parts.keys[0].type {
        case .key(let kind): return kind == .merchant ? .merchant : .device
        case .text(let text):
            if case .network = text.source { return .network }
            return text.isPart(.ip) ? .ip : .value
        default: return .value
        }
    }

    /// What the rules get for a counter's value.
    func result(_ value: Double, for event: borrowing PaymentEvent) -> Double {
        guard isMoney || shape.measure == .sum else { return value }
        // 0.1 and 0.2 must be 0.3.
        return ((isMoney && currency == nil ? value * CurrencyScale.unitsPerEuro(event.currency) : value) * 1e4)
            .rounded() / 1e4
    }
}
