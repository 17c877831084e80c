import Basics
import Events

extension RuleExpressionParser {
    /// A comparison, a look-up or a value.
    mutating func test() throws(ExpressionError) -> Operand {
        let left = try sum()
        if case .sign(let sign) = peek.kind, let operation = Self.comparisons[sign] {
            return try comparison(left, sign, operation)
        }
        if case .word(let word) = peek.kind, let comparison = TextTest.Comparison(rawValue: word) {
            advance()
            try compareTexts(left, comparison)
            return Operand(type: .boolean, offset: left.offset)
        }
        if accept(word: "matches_regex") { return try search(in: left) }
        if accept(word: "in") { return try membership(left) }
        if peek.kind == .word("not") {
            advance()
            guard accept(word: "in") else { throw unexpected("in") }
            _ = try membership(left)
            code.emit(RuleInstruction(.not))
            return Operand(type: .boolean, offset: left.offset)
        }
        return left
    }

    // MARK: Comparisons

    private mutating func comparison(
        _ left: Operand, _ sign: String, _ operation: RuleInstruction.Operation
    ) throws(ExpressionError) -> Operand {
        let offset = peek.offset
        advance()
        switch left.type {
        case .number, .money, .feature, .score:
            let constant = left.isConstant ? most(of: left) : nil
            let right = try sum()
            try requireNumbers(left, right, "\"\(sign)\"")
            if right.isConstant { try checkCeiling(of: left, operation, most(of: right)!) }
            if let constant { try checkCeiling(of: right, Self.mirrored[operation] ?? operation, constant) }
            try align(left, right)
            compareNumbers(left, right, operation)
        case .boolean:
            throw ExpressionError(offset, "true or false is not compared: use and, or, not")
        case .key(let kind) where !isAtText:
            throw ExpressionError(offset, "\(left.type.shown) is only looked up: \(kind.name) in list NAME")
        case _ where operation != .equal && operation != .notEqual:
            throw ExpressionError(offset, "\(left.type.shown) has no order: use ==, != or in")
        case .key, .text:
            try compareTexts(left, .equals)
            if operation == .notEqual { code.emit(RuleInstruction(.not)) }
        case .currency, .country, .channel, .weekday, .choice, .flag:
            if peek.written.hasPrefix("fields.") || (peek.written == "country" && showsField) {
                let right = try primary()
                guard right.type == left.type else {
                    throw ExpressionError(right.offset, "\(left.type.shown) can't be compared with \(right.type.shown)")
                }
            } else {
                code.emitConstant(try category(left.type))
            }
            code.emit(RuleInstruction(operation))
        }
        if case .sign(let next) = peek.kind, Self.comparisons[next] != nil {
            throw ExpressionError(peek.offset, "a comparison cannot go on: write a < b and b < c")
        }
        return Operand(
            type: .boolean, offset: left.offset, namesCurrency: left.type == .currency && operation == .equal)
    }

    /// Refuses a limit that a count or a time with a ceiling can't be held against.
    private func checkCeiling(
        of count: Operand, _ operation: RuleInstruction.Operation, _ limit: Double
    ) throws(ExpressionError) {
        guard scope.checksCodes, let (most, cause) = count.ceiling, limit >= most else { return }
        if limit == most, operation == .less { return }
        switch cause {
        case .profile(let feature):
            guard let ceiling = feature.ceiling, limit > most || operation != .greaterOrEqual else { return }
            throw ExpressionError(
                count.offset,
                "\(feature.name) stops at \(RuleText.plain(ceiling.value)), so it can't be compared with this number; "
                    + "a counter such as \(ceiling.counter) has no such limit")
        case .window(let name):
            guard limit > most || operation != .lessOrEqual else { return }
            throw ExpressionError(
                count.offset,
                "\(name) sees no event before its window, so it can't be compared with this time; "
                    + "give it a longer within, or write not known(\(name)) for a window without events")
        }
    }

    private mutating func compareNumbers(
        _ left: Operand, _ right: Operand, _ operation: RuleInstruction.Operation
    ) {
        var operation = operation
        let isFeatureFirst: Bool
        switch (left.type, right.type) {
        case (.feature, _) where right.isConstant: isFeatureFirst = true
        case (_, .feature) where left.isConstant:
            isFeatureFirst = false
            operation = Self.mirrored[operation] ?? operation
        default: return code.emit(RuleInstruction(operation))
        }
        // Features are in single precision, so the constant is rounded too. Otherwise 0.7 would not be >= 0.7.
        let (feature, constant) = code.takeFeatureAndConstant(isFeatureFirst: isFeatureFirst)
        let single = Double(Float(constant))
        if feature.operation == .feature, let fused = Self.fused[operation] {
            return code.emit(RuleInstruction(fused, small: feature.small, index: code.index(of: single)))
        }
        code.emit(feature)
        code.emitConstant(single)
        code.emit(RuleInstruction(operation))
    }

    private static let comparisons: [String: RuleInstruction.Operation] = [
        "<": .less, "<=": .lessOrEqual, ">": .greater, ">=": .greaterOrEqual, "==": .equal, "!=": .notEqual,
    ]
    static let mirrored: [RuleInstruction.Operation: RuleInstruction.Operation] = [
        .less: .greater, .lessOrEqual: .greaterOrEqual, .greater: .less, .greaterOrEqual: .lessOrEqual,
    ]
    private static let fused: [RuleInstruction.Operation: RuleInstruction.Operation] = [
        .less: .featureLess, .lessOrEqual: .featureLessOrEqual, .greater: .featureGreater,
        .greaterOrEqual: .featureGreaterOrEqual,
    ]

    // MARK: Sets and lists

    private mutating func membership(_ subject: Operand) throws(ExpressionError) -> Operand {
        if accept(word: "list") {
            try lookUp(subject)
        } else if accept(sign: "[") {
            try among(subject)
        } else {
            throw unexpected("list NAME or [value, …]")
        }
        return Operand(type: .boolean, offset: subject.offset, namesCurrency: subject.type == .currency)
    }

    private mutating func lookUp(_ subject: Operand) throws(ExpressionError) {
        let texts: [ListKind] = [.id, .text, .email, .domain, .prefix]
        let kinds: [ListKind]
        switch subject.type {
        case .key(let own): kinds = [own] + texts
        case .country: kinds = [.country]
        case .currency: kinds = [.currency]
        case .text(let text): kinds = text.type == .ip ? [.ip] : texts.filter { $0 != .id || !text.type.ignoresCase }
        default:
            throw ExpressionError(
                subject.offset,
                "a list holds ids, texts, IP addresses, countries or currencies, not \(subject.type.shown)")
        }
        guard case .word(let name) = peek.kind else { throw unexpected("the name of a list") }
        guard let declared = scope.lists[name] else {
            let hint =
                RuleNames.nearest(to: name, among: scope.lists.keys.sorted()).map { "; did you mean \($0)?" }
                ?? "; declare it under lists:"
            throw ExpressionError(peek.offset, "there is no list \(peek.shown)\(hint)")
        }
        guard kinds.contains(declared) else {
            let hint = if case .text = subject.type { "; give it the kind \(kinds[0].name)" } else { "" }
            throw ExpressionError(
                peek.offset, "the list \(name) holds \(declared.name) entries, and this is \(subject.type.shown)\(hint)"
            )
        }
        advance()
        let list = RuleCode.ListReference(
            identifier: RuleNames.fingerprint(name.utf8), kind: declared, isOfCounter: scope.isCounter)
        code.listNames.insert(name)
        if declared == .email, case .domain? = subject.type.text?.source {
            warnings.append(
                ExpressionError(subject.offset, "a domain is never in a list of e-mail addresses; use the kind domain"))
        }
        if declared.holdsTexts, let text = subject.type.text { return code.emit(.listed(text, list)) }
        code.emitListed(list)
    }

    private mutating func among(_ subject: Operand) throws(ExpressionError) {
        if case .key(let kind) = subject.type {
            throw ExpressionError(
                subject.offset, "\(subject.type.shown) is never written into a rule: \(kind.name) in list NAME")
        }
        if case .text(let text) = subject.type { return try compare(text, .equals, isSet: true) }
        guard subject.type != .boolean else {
            throw ExpressionError(subject.offset, "true or false is in no set")
        }
        var values: [Double] = []
        repeat {
            guard values.count < Self.maximumSetSize else {
                throw ExpressionError(peek.offset, "a set has at most \(Self.maximumSetSize) values; use a list")
            }
            values.append(try element(of: subject.type))
        } while accept(sign: ",")
        guard accept(sign: "]") else { throw unexpected("\",\" or \"]\"") }
        try checkCeiling(of: subject, .equal, values.max()!)
        if subject.unit == .payment, values.contains(where: { $0 != 0 }) { bareNumbers.append(subject.offset) }
        code.emitAmong(values)
    }

    private mutating func element(of type: RuleType) throws(ExpressionError) -> Double {
        guard type.isNumber else { return try category(type) }
        let isNegative = accept(sign: "-")
        guard case .number(let number) = peek.kind else { throw unexpected("a number") }
        advance()
        let value = isNegative ? -number : number
        if case .feature = type { return Double(Float(value)) }
        return value
    }

    /// The number of a currency, a country or one of a few words in the text.
    private mutating func category(_ type: RuleType) throws(ExpressionError) -> Double {
        let name: String
        switch peek.kind {
        case .word(let word): name = word
        case .quoted(let text): name = text
        default: throw unexpected(Self.expectation(type))
        }
        let value: Double?
        switch type {
        case .currency: value = CurrencyTag(name).map { Double($0.rawValue) }
        case .country: value = CountryTag(name).map { Double($0.rawValue) }
        case .channel:
            value = PaymentChannel(name: name).map { Double($0.rawValue) }
        case .weekday: value = RuleVocabulary.weekdays.firstIndex(of: name).map { Double($0) }
        case .choice(let choice): value = choice.number(of: name).map { Double($0) }
        case .flag: value = ["false", "true"].firstIndex(of: name).map { Double($0) }
        default: value = nil
        }
        guard let value else {
            let known =
                switch type {
                case .channel: PaymentChannel.allCases.map(\.name)
                case .weekday: RuleVocabulary.weekdays
                case .choice(let choice): choice.words.map(\.name)
                default: [String]()
                }
            let hint = RuleNames.nearest(to: name, among: known).map { "; did you mean \($0)?" } ?? ""
            throw ExpressionError(peek.offset, "\(Self.expectation(type)) expected, found \(peek.shown)\(hint)")
        }
        if scope.checksCodes {
            do throws(UnknownCode) {
                if type == .country { _ = try Country.named(name) }
                if type == .currency { _ = try CurrencyTag.named(name) }
            } catch {
                throw ExpressionError(peek.offset, "\(error)")
            }
        }
        advance()
        return value
    }

    private static func expectation(_ type: RuleType) -> String {
        switch type {
        case .currency: "a currency of three capital letters, such as EUR,"
        case .country: "a country of two capital letters, such as DE,"
        case .channel: "a channel (\(PaymentChannel.allCases.map(\.name).joined(separator: ", ")))"
        case .choice(let choice): "\(type.shown) (\(choice.words.map(\.name).joined(separator: ", ")))"
        case .flag: type.shown
        default: "a weekday (monday to sunday)"
        }
    }
}

extension RuleCode {
    fileprivate mutating func emitListed(_ reference: ListReference) {
        let known = lists.firstIndex(of: reference)
        if known == nil { lists.append(reference) }
        let isCode = reference.kind == .country || reference.kind == .currency
        emit(RuleInstruction(isCode ? .listedCode : .listed, index: known ?? lists.count - 1))
    }

    fileprivate mutating func emitAmong(_ values: [Double]) {
        emit(RuleInstruction(.among, index: constants.count, target: values.count))
        constants += values
    }
}
