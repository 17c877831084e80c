package import Events

/// Reads an `OwnInput` from the events and counts of one set of rules.
package struct OwnSource: Sendable {
    /// Why the rules have the input.
    package enum Provenance: Sendable {
        case builtIn, declared
        /// A survey of the payments has found it.
        case inferred
        /// It is there for existing models. New ones don't learn from it.
        case retained
    }

    package let input: OwnInput
    package internal(set) var provenance: Provenance
    /// The position in `RuleProgram.counters`, for a counter.
    package let counterIndex: Int?

    /// What the rules declare, but for IP addresses, then the built-in categories, then what the rules were extended by.
    package static func all(in rules: RuleProgram) -> [OwnSource] { rules.sources }

    /// - Parameter counters: the declared ones, which are the first of their program.
    static func all(fields: [DeclaredField], counters: [CounterDeclaration]) -> [OwnSource] {
        var sources = fields.filter { $0.type != .ip }.map {
            OwnSource(input: OwnInput(field: $0.name, $0.type), provenance: .declared, counterIndex: nil)
        }
        for (index, counter) in counters.enumerated() {
            sources.append(OwnSource(input: OwnInput(counter), provenance: .declared, counterIndex: index))
        }
        for part in OwnInput.BuiltIn.allCases {
            sources.append(OwnSource(input: OwnInput(part), provenance: .builtIn, counterIndex: nil))
        }
        return sources
    }

    private static let unknown = OwnInput.Columns(repeating: OwnInput.unknown)

    package func read(_ event: borrowing PaymentEvent, _ counts: borrowing Counts) -> OwnInput.Columns {
        switch input.definition {
        case .builtIn(let part):
            let code =
                switch part {
                case .country: UInt64(event.country.rawValue)
                case .currency: UInt64(event.currency.rawValue)
                case .channel: UInt64(event.channel)
                }
            return code == 0 ? Self.unknown : Self.category(code, of: event)
        case .field(let field): return read(field, of: event)
        case .age(let name):
            guard let time = event.texts?[field: name].flatMap(FieldDate.microseconds) else { return Self.unknown }
            return Self.number(Double(event.occurredAtMicroseconds - time) / Double(Limits.dayMicroseconds))
        case .counter(let declaration):
            guard let counterIndex, counterIndex < counts.values.count else { return Self.unknown }
            let amount = declaration.compiled.isMoney ? event.amountEuros : nil
            return Self.number(counts.values[counterIndex], amount: amount)
        case nil: return Self.unknown
        }
    }

    private func read(_ field: DeclaredField, of event: borrowing PaymentEvent) -> OwnInput.Columns {
        guard var text = event.texts?[field: field.nameBytes] else { return Self.unknown }
        guard input.isText else {
            let amount = Double(event.amountMinor) / Double(MinorUnits.powersOfTen[Int(event.minorUnitExponent)])
            return Self.number(field.type.number(in: text), amount: field.type == .number ? amount : nil)
        }
        if field.type == .country { return Self.category(field.type.number(in: text).bitPattern, of: event) }
        if field.type == .email, let at = text.lastIndex(of: UInt8(ascii: "@")) { text = text[at...] }
        return Self.category(field.type.ignoresCase ? text.caselessHash : RuleNames.fingerprint(text), of: event)
    }

    private static func number(_ value: Double, amount: Double? = nil) -> OwnInput.Columns {
        guard !value.isNaN else { return unknown }
        let share = amount.flatMap { value > 0 ? Float(min($0 / value, 1e9)) : nil }
        return OwnInput.Columns(Float(min(max(value, -1e20), 1e20)), share ?? OwnInput.unknown)
    }

    private static func category(_ hash: UInt64, of event: borrowing PaymentEvent) -> OwnInput.Columns {
        OwnInput.Columns(Float((hash &* 0x9E37_79B9_7F4A_7C15) >> 40), Mathematics.log2(Float(event.amountEuros) + 1))
    }
}
