import Basics

/// An own field or a counter, as a model reads it. Each gives the fusion two columns:
///
/// - a number: itself, and the amount as a share of it, as for a balance or a limit;
/// - a text: how common fraud was with this value, and the amount against what is usual with it.
public struct OwnInput: Sendable, Equatable {
    package typealias Columns = SIMD2<Float>

    /// A value that many customers have in common, such as a category or the domain of an e-mail address.
    package struct Category: Sendable, Equatable {
        /// 24 bits of its hash, which a Float holds exactly.
        let mark: Float
        let fraudShare: Float
        let logEuros: Float

        package init(mark: Float, fraudShare: Float, logEuros: Float) {
            (self.mark, self.fraudShare, self.logEuros) = (mark, fraudShare, logEuros)
        }
    }

    /// Below all that is known.
    package static let unknown: Float = -1e30
    package static let maximumCategories = 128

    /// As rules write it, such as `fields.prepaid`.
    public let name: String
    /// It changes with the field's type or the counter's definition.
    package let identity: UInt64
    package let isText: Bool
    /// The most common first.
    package var categories: [Category] = []

    /// The columns for what `OwnSource.read` has found.
    package func columns(_ found: Columns) -> Columns {
        guard isText else { return found }
        guard let category = categories.first(where: { $0.mark == found.x }) else {
            return Columns(found.x == Self.unknown ? Self.unknown : -1, Self.unknown)
        }
        return Columns(category.fraudShare, found.y - category.logEuros)
    }
}

/// Where a set of rules has an `OwnInput`.
package struct OwnSource: Sendable {
    private enum Place {
        case field(DeclaredField)
        case counter(Int, isSum: Bool)
    }

    package let input: OwnInput
    private let place: Place

    /// All that the rules declare, but for IP addresses.
    package static func all(in rules: RuleProgram) -> [OwnSource] {
        let fields = rules.fields.filter { $0.type != .ip }.map { field in
            let input = OwnInput(
                name: "fields.\(field.name)", identity: RuleNames.fingerprint("\(field.name) \(field.type)".utf8),
                isText: field.type != .number && field.type != .boolean)
            return OwnSource(input: input, place: .field(field))
        }
        return fields
            + Set(rules.counterNames.values).sorted().map { place in
                let counter = rules.counters[place]
                return OwnSource(
                    input: OwnInput(name: "counters.\(counter.name)", identity: counter.identity, isText: false),
                    place: .counter(place, isSum: counter.isMoney))
            }
    }

    package func read(_ event: borrowing PaymentEvent, _ counts: borrowing Counts) -> OwnInput.Columns {
        func number(_ value: Double, amount: Double?) -> OwnInput.Columns {
            guard !value.isNaN else { return OwnInput.Columns(repeating: OwnInput.unknown) }
            let share = amount.flatMap { value > 0 ? Float(min($0 / value, 1e9)) : nil }
            return OwnInput.Columns(Float(min(max(value, -1e20), 1e20)), share ?? OwnInput.unknown)
        }
        switch place {
        case .counter(let place, let isSum):
            return number(
                place < counts.values.count ? counts.values[place] : .nan, amount: isSum ? event.amountEuros : nil)
        case .field(let field):
            guard var text = event.texts?[field: field.nameBytes] else { return number(.nan, amount: nil) }
            guard input.isText else {
                let amount = Double(event.amountMinor) / Double(MinorUnits.powersOfTen[Int(event.minorUnitExponent)])
                return number(field.type.number(in: text), amount: field.type == .number ? amount : nil)
            }
            if field.type == .email, let at = text.lastIndex(of: UInt8(ascii: "@")) { text = text[at...] }
            let hash =
                field.type == .country
                ? field.type.number(in: text).bitPattern
                : RuleNames.fingerprint(field.type.ignoresCase ? text.lowercased : text)
            return OwnInput.Columns(
                Float((hash &* 0x9E37_79B9_7F4A_7C15) >> 40), Mathematics.log2(Float(event.amountEuros) + 1))
        }
    }
}

extension OwnInput {
    func encode(into writer: inout ByteWriter) {
        writer.put(name, identity, isText, UInt8(categories.count))
        for number in categories.flatMap({ [$0.mark, $0.fraudShare, $0.logEuros] }) { writer.write(number) }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        name = try reader.readString { name in
            let parts = name.split(separator: ".", omittingEmptySubsequences: false)
            return parts.count == 2 && parts.allSatisfy { OwnFields.isValid(name: String($0)) }
        }
        (identity, isText) = try (reader.next(), reader.next())
        for _ in 0..<(try reader.readCount(atMost: Self.maximumCategories)) {
            categories.append(
                try Category(mark: reader.readAmount(), fraudShare: reader.readAmount(), logEuros: reader.readAmount()))
        }
    }
}
