package import Events
import Security

/// A text or an IP address in an expression.
package final class TextOperand: Sendable, Equatable {
    package enum Source: Sendable {
        case part(PaymentTexts.Part)
        case field([UInt8])
        case literal(ArraySlice<UInt8>)
        /// What follows the last @.
        case domain(TextOperand)
        /// So many characters.
        case prefix(TextOperand, Int)
        case suffix(TextOperand, Int)
        case network(TextOperand)
    }

    package let source: Source
    package let type: FieldType

    package init(_ source: Source, _ type: FieldType) { (self.source, self.type) = (source, type) }

    /// In small letters if its case does not count. Nil is unknown.
    package func text(in texts: PaymentTexts) -> ArraySlice<UInt8>? {
        let text: ArraySlice<UInt8>? =
            switch source {
            case .part(.merchantID): texts[.merchantID] ?? texts[.merchant]
            case .part(let part): texts[part]
            case .field(let name): texts[field: name]
            case .literal(let text): text
            case .domain(let whole):
                whole.text(in: texts).flatMap { text in text.dropLast().lastIndex(of: 0x40).map { text[($0 + 1)...] } }
            case .prefix(let whole, let count):
                whole.text(in: texts).map { text in text[..<(text.starts.dropFirst(count).first ?? text.endIndex)] }
            case .suffix(let whole, let count):
                whole.text(in: texts).map { text in text[(text.starts.suffix(count).first ?? text.startIndex)...] }
            case .network(let whole): whole.text(in: texts)
            }
        return type.ignoresCase ? text?.lowercased : text
    }

    func address(in texts: PaymentTexts) -> UInt128? {
        guard let address = text(in: texts).flatMap(IPRange.address) else { return nil }
        return if case .network = source { IPRange(networkOf: address).first } else { address }
    }

    package func isPart(_ part: PaymentTexts.Part) -> Bool {
        if case .part(part) = source { true } else { false }
    }

    /// The keyed hash.
    package func key(in texts: PaymentTexts) -> UInt64? {
        type == .ip ? address(in: texts).map(texts.hash.key) : text(in: texts).map(texts.hash.key)
    }

    package static func == (one: TextOperand, other: TextOperand) -> Bool { one === other }
}

/// A number or a truth that is read from the texts of a payment.
package enum TextTest: Sendable {
    package enum Comparison: String, CaseIterable, Sendable {
        case equals = "=="
        case startsWith = "starts_with"
        case endsWith = "ends_with"
        case contains, matches, mentions
    }

    /// A field that is a number, a boolean or a country.
    case value(DeclaredField)
    case known(TextOperand)
    /// In Unicode code points.
    case length(TextOperand)
    case search(TextOperand, RulePattern)
    /// True if the comparison holds for one of the others.
    case compare(TextOperand, Comparison, [TextOperand])
    case within(TextOperand, [IPRange])
    case listed(TextOperand, RuleCode.ListReference)

    /// NaN is unknown.
    package func value(_ texts: PaymentTexts?, _ lists: borrowing ValueLists) -> Double {
        func number(_ truth: Bool?) -> Double { truth.map { $0 ? 1 : 0 } ?? .nan }
        guard let texts else { return if case .known = self { 0 } else { .nan } }
        switch self {
        case .value(let field): return texts[field: field.nameBytes].map(field.type.number) ?? .nan
        case .known(let text): return number(text.text(in: texts) != nil)
        case .length(let text): return text.text(in: texts).map { Double($0.starts.count) } ?? .nan
        case .search(let text, let pattern): return number(text.text(in: texts).map(pattern.occurs))
        case .compare(let left, _, let others) where left.type == .ip:
            return number(left.address(in: texts).flatMap { own in others[0].address(in: texts).map { $0 == own } })
        case .compare(let left, let comparison, let others):
            guard let own = left.text(in: texts) else { return .nan }
            for other in others {
                guard let text = other.text(in: texts) else { return .nan }
                let isMixed = left.type.ignoresCase != other.type.ignoresCase
                if comparison.holds(isMixed ? own.lowercased : own, isMixed ? text.lowercased : text) { return 1 }
            }
            return 0
        case .within(let address, let ranges):
            return number(address.address(in: texts).map { own in ranges.contains { $0.contains(own) } })
        case .listed(let text, let list): return number(lists.contains(text, of: texts, in: list))
        }
    }
}

extension TextTest.Comparison {
    fileprivate func holds(_ text: ArraySlice<UInt8>, _ other: ArraySlice<UInt8>) -> Bool {
        switch self {
        case .equals: text == other
        case .mentions: NameMention.occurs(other, in: text)
        case .startsWith: text.starts(with: other)
        case .endsWith: text.suffix(other.count) == other
        case .contains: text.end(of: other) != nil
        case .matches: Self.matches(text, other.split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false))
        }
    }

    /// - Parameter pieces: what stands between the stars of a pattern.
    private static func matches(_ text: ArraySlice<UInt8>, _ pieces: [ArraySlice<UInt8>]) -> Bool {
        guard pieces.count > 1, let last = pieces.last else { return text == pieces[0] }
        guard text.starts(with: pieces[0]) else { return false }
        var rest = text.dropFirst(pieces[0].count)
        for piece in pieces.dropFirst().dropLast() where !piece.isEmpty {
            guard let end = rest.end(of: piece) else { return false }
            rest = rest[end...]
        }
        return rest.suffix(last.count) == last
    }
}

extension ArraySlice<UInt8> {
    /// Where the characters of UTF-8 begin.
    fileprivate var starts: some BidirectionalCollection<Int> { indices.lazy.filter { self[$0] & 0xC0 != 0x80 } }

    /// Where the first occurrence of a text ends that is not empty.
    package func end(of part: Self) -> Int? {
        indices.first { self[$0] == part.first && self[$0...].starts(with: part) }.map { $0 + part.count }
    }
}

extension Placeholders {
    func contains(_ text: String, in operand: TextOperand) -> Bool {
        switch operand.source {
        case .part(.user): contains(text, in: .userID)
        case .part(.device): contains(text, in: .deviceID)
        case .part(.ip): contains(text, in: .ip)
        case .part(.reference): contains(text, in: .reference)
        case .field(let name): contains(text, inOwnField: name)
        default: false
        }
    }
}
