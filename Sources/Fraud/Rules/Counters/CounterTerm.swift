import Events
import Security

/// A key, a condition or a number that counters read of an event. Counters share terms with the same identity.
package final class CounterTerm: Sendable {
    package enum Role: Sendable {
        case key, condition, number
    }

    /// All that the result depends on, beside the event.
    package struct Identity: Equatable, Sendable {
        let role: Role
        let meaning: UInt64
        var operations: [RuleInstruction.Operation] = []
        var binding: UInt64 = 0
        var currency: CurrencyTag?
        var scale = 1.0
    }

    package let identity: Identity
    private let expression: CounterDefinition.Expression
    /// The first that has the term.
    private let definition: CounterDefinition
    private let code: RunnableCode
    private let lists: ValueLists

    package init(_ role: Role, _ expression: CounterDefinition.Expression, of definition: CounterDefinition) {
        var identity = Identity(role: role, meaning: expression.meaning)
        if expression.isComputed {
            identity.operations = definition.code.instructions[expression.code].map(\.operation)
            if definition.binding.readsRegistry { identity.binding = definition.binding.digest }
        }
        if role == .number {
            identity.currency = definition.currency
            identity.scale = definition.scale
        }
        self.identity = identity
        self.expression = expression
        self.definition = definition
        code = RunnableCode(definition.code)
        lists = definition.binding.lists
    }

    /// A keyed hash, or the bits of a number. Nil if that is unknown, and for a condition that does not hold.
    @inline(never)
    package func result(_ context: borrowing RuleContext) -> UInt64? {
        switch identity.role {
        case .key: hash(context)
        case .condition: evaluate(context) == 1 ? 1 : nil
        case .number: storedNumber(context)?.bitPattern
        }
    }

    @inline(__always)
    private func evaluate(_ context: borrowing RuleContext) -> Double {
        guard let plain = expression.plain else { return code.value(of: expression.code, context, lists) }
        return plain.value(context, lists.rates(for: context.event))
    }

    private func storedNumber(_ context: borrowing RuleContext) -> Double? {
        let number = evaluate(context)
        guard number.magnitude <= Limits.largestNumber else { return nil }
        if identity.scale != 1 { return (number * identity.scale).rounded() }
        guard definition.isMoney, identity.currency == nil else { return number }
        return number / CurrencyScale.unitsPerEuro(context.event.currency)
    }

    private func hash(_ context: borrowing RuleContext) -> UInt64? {
        switch expression.type {
        case .key(let kind):
            let key = context.event.key(kind)
            return key == 0 ? nil : key
        case .text(let text): return context.event.texts.flatMap(text.key)
        default:
            // Adding zero makes -0 and 0 the same.
            let number = evaluate(context) + 0
            return number.isNaN ? nil : context.event.texts?.hash.key(of: UInt128(number.bitPattern))
        }
    }
}
