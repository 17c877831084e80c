import Basics
import Events

/// Own fields, IP addresses and other texts. They have no place on the stack: a test reads them from the payment.
extension RuleExpressionParser {
    mutating func text(_ name: String, _ token: RuleToken) throws(ExpressionError) -> Operand? {
        if let text = RuleVocabulary.texts.first(where: { $0.name == name }) {
            if text.part == .outcomeCode { code.laterFacts.insert(.outcome) }
            return Operand(type: .text(TextOperand(.part(text.part), text.type)), offset: token.offset)
        }
        guard name.hasPrefix("fields.") else { return nil }
        guard let field = scope.fields.first(where: { $0.name == name.dropFirst(7) }) else {
            throw undeclared(token, "field", under: "fields", among: scope.fields.map(\.name))
        }
        showsField = true
        code.fieldNames.insert(field.name)
        let type: RuleType
        switch field.type {
        case .number: type = .number
        case .boolean: type = .flag
        case .country: type = .country
        case .id, .text, .email, .ip:
            return Operand(type: .text(TextOperand(.field(field.nameBytes), field.type)), offset: token.offset)
        }
        code.emit(.value(field))
        return Operand(type: type, offset: token.offset)
    }

    /// `domain`, `prefix`, `suffix` and `network`.
    mutating func cut(_ name: String, _ arguments: [Operand]) throws(ExpressionError) -> RuleType {
        guard let whole = arguments[0].type.text, (whole.type == .ip) == (name == "network") else {
            let wanted = name == "network" ? "an IP address" : "a text"
            throw ExpressionError(
                arguments[0].offset, "\(name) needs \(wanted), and this is \(arguments[0].type.shown)")
        }
        guard arguments.count > 1 else {
            return .text(name == "network" ? TextOperand(.network(whole), .ip) : TextOperand(.domain(whole), .text))
        }
        guard arguments[1].isConstant, let count = Int(exactly: code.takeConstant()), 1...256 ~= count else {
            throw ExpressionError(arguments[1].offset, "\(name) needs a number of characters from 1 to 256")
        }
        return .text(TextOperand(name == "prefix" ? .prefix(whole, count) : .suffix(whole, count), whole.type))
    }

    mutating func length(of argument: Operand, _ token: RuleToken) throws(ExpressionError) -> Operand {
        guard let text = argument.type.text, text.type != .ip else {
            throw ExpressionError(argument.offset, "length needs a text, and this is \(argument.type.shown)")
        }
        // Small letters can be more than their capitals.
        code.emit(.length(TextOperand(text.source, .id)))
        return Operand(type: .number, offset: token.offset)
    }

    /// Reads the regular expression after `matches_regex`.
    mutating func search(in subject: Operand) throws(ExpressionError) -> Operand {
        guard let text = subject.type.text, text.type != .ip else {
            throw ExpressionError(subject.offset, "matches_regex needs a text, and this is \(subject.type.shown)")
        }
        guard case .quoted(let written) = peek.kind, !written.isEmpty else {
            throw unexpected("a regular expression in quotes")
        }
        code.patternCount += 1
        guard scope.patternCount + code.patternCount <= RulePattern.maximumCount else {
            throw ExpressionError(
                peek.offset, "the rules may have at most \(RulePattern.maximumCount) regular expressions")
        }
        let normal = String(decoding: "|\(written)|".inNormalForm.utf8.dropFirst().dropLast(), as: UTF8.self)
        let pattern = RulePattern(normal, ignoresCase: text.type.ignoresCase)
        if let fault = pattern.fault(in: scope) {
            throw ExpressionError(peek.offset, "the regular expression \(fault)")
        }
        if let doubt = pattern.doubt(about: text) { warnings.append(ExpressionError(peek.offset, doubt)) }
        advance()
        code.emit(.search(TextOperand(text.source, .id), pattern))
        return Operand(type: .boolean, offset: subject.offset)
    }

    /// Reads the right side.
    mutating func compareTexts(_ left: Operand, _ comparison: TextTest.Comparison) throws(ExpressionError) {
        guard let own = left.type.text, own.type != .ip || comparison == .equals else {
            let hint = left.type.text == nil ? "" : "; write a range, as in ip in [\"192.0.2.0/24\"]"
            throw ExpressionError(
                left.offset, "\(comparison.rawValue) needs a text, and this is \(left.type.shown)\(hint)")
        }
        if literal != nil { return try compare(own, comparison, isSet: false) }
        if comparison != .equals, accept(sign: "[") { return try compare(own, comparison, isSet: true) }
        guard comparison != .matches else { throw unexpected("a pattern in quotes") }
        guard isAtText else { throw unexpected("a text in quotes, or a field with a text,") }
        let right = try primary()
        guard let other = right.type.text, (other.type == .ip) == (own.type == .ip) else {
            throw ExpressionError(right.offset, "\(left.type.shown) can't be compared with \(right.type.shown)")
        }
        code.emit(.compare(own, comparison, [other]))
    }

    /// Reads one text in quotes, or the rest of a set of them.
    mutating func compare(_ own: TextOperand, _ comparison: TextTest.Comparison, isSet: Bool) throws(ExpressionError) {
        var (texts, ranges) = ([TextOperand](), [IPRange]())
        var literals: [String] = []
        let start = peek.offset
        repeat {
            guard texts.count < Self.maximumSetSize else {
                throw ExpressionError(peek.offset, "a set has at most \(Self.maximumSetSize) values; use a list")
            }
            guard let text = literal else { throw unexpected("a text in quotes") }
            guard !text.isEmpty else {
                throw ExpressionError(peek.offset, "an empty text counts as unknown: write not known(…)")
            }
            if scope.warns, let doubt = own.doubt(comparison, text) {
                warnings.append(ExpressionError(peek.offset, doubt))
            }
            if comparison == .equals, scope.placeholders?.contains(text, in: own) == true {
                let reason = "\"\(text)\" is a placeholder, which counts as unknown: write not known(…)"
                warnings.append(ExpressionError(peek.offset, reason))
            }
            literals.append(text)
            // Spaces at the ends count in a part of a text.
            let bytes = ArraySlice("|\(text)|".inNormalForm.utf8).dropFirst().dropLast()
            texts.append(TextOperand(.literal(own.type.ignoresCase ? bytes.lowercased : bytes), own.type))
            if own.type == .ip {
                guard let range = IPRange(text) else { throw unexpected(IPRange.expectation) }
                ranges.append(range)
            }
            advance()
        } while isSet && accept(sign: ",")
        guard !isSet || accept(sign: "]") else { throw unexpected("\",\" or \"]\"") }
        if scope.warns, let doubt = own.doubt(aboutSpellingsAmong: literals) {
            warnings.append(ExpressionError(start, doubt))
        }
        code.emit(own.type == .ip ? .within(own, ranges) : .compare(own, comparison, texts))
    }

    /// The next token as a text: one in quotes, or digits as they are written.
    private var literal: String? {
        switch peek.kind {
        case .quoted(let text): text
        case .number: peek.written.allSatisfy(\.isNumber) ? peek.written : nil
        default: nil
        }
    }

    /// Whether a name comes next that may stand for a text.
    var isAtText: Bool {
        guard case .word(let name) = peek.kind else { return false }
        return name.hasPrefix("fields.") || RuleVocabulary.texts.contains { $0.name == name }
            || (RuleVocabulary.cuts + ["user", "merchant", "device"]).contains(name)
    }
}

extension RuleType {
    /// Nil unless it can be compared as a text.
    var text: TextOperand? {
        switch self {
        case .text(let text): text
        case .key(let kind): TextOperand(.part(kind == .user ? .user : kind == .device ? .device : .merchantID), .id)
        default: nil
        }
    }
}
