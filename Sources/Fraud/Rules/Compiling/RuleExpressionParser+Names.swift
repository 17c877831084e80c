import Events

extension RuleExpressionParser {
    mutating func primary() throws(ExpressionError) -> Operand {
        let token = peek
        switch token.kind {
        case .number(let number):
            advance()
            code.emitConstant(number)
            if token.written.last?.isLetter == false, let currency = try writtenCurrency() {
                return Operand(type: .money, offset: token.offset, unit: .written(currency))
            }
            return Operand(type: .number, offset: token.offset, isConstant: true, bareNumber: number)
        case .sign("("):
            advance()
            let operand = try nested { parser throws(ExpressionError) in try parser.disjunction() }
            try expect(sign: ")")
            return Operand(
                type: operand.type, offset: token.offset, isConstant: operand.isConstant, ceiling: operand.ceiling,
                unit: operand.unit, bareNumber: operand.bareNumber, namesCurrency: operand.namesCurrency)
        case .word("true"), .word("false"):
            advance()
            code.emitConstant(token.kind == .word("true") ? 1 : 0)
            return Operand(type: .boolean, offset: token.offset)
        case .word(let name): return try named(name, token)
        case .quoted, .sign, .end: throw unexpected("a number, a name or \"(\"")
        }
    }

    private mutating func named(_ name: String, _ token: RuleToken) throws(ExpressionError) -> Operand {
        if let function = RuleVocabulary.functions.first(where: { $0.name == name }) {
            return try call(function.name, function.arguments, token)
        }
        var operand = try field(name, token) ?? amounts(name, token)
        if operand == nil { operand = try text(name, token) }
        if operand == nil {
            if scope.isCounter, name.hasPrefix("counters.") || name.hasPrefix("counterparty.") {
                throw notOfEvent(token)
            }
            operand = try counter(name, token) ?? score(name, token) ?? feature(name, token)
            if scope.isCounter, operand != nil { throw notOfEvent(token) }
        }
        guard let operand else { throw unknown(name, token) }
        advance()
        return operand
    }

    func notOfEvent(_ token: RuleToken) -> ExpressionError {
        ExpressionError(token.offset, "a counter reads only the event itself; use \(token.shown) in the rule")
    }

    func undeclared(_ token: RuleToken, _ what: String, under section: String, among names: [String]) -> ExpressionError
    {
        let name = token.written.drop { $0 != "." }.dropFirst()
        let hint = RuleNames.nearest(to: name, among: names.sorted()).map { "did you mean \($0)?" }
        return ExpressionError(
            token.offset,
            "there is no \(what) \"\(RuleNames.excerpt(name))\"; \(hint ?? "declare it under \(section):")")
    }

    private mutating func counter(_ name: String, _ token: RuleToken) throws(ExpressionError) -> Operand? {
        let isOfCounterparty = name.hasPrefix("counterparty.")
        guard isOfCounterparty || name.hasPrefix("counters.") else { return nil }
        guard let (position, definition) = scope.counters[String(name.drop { $0 != "." }.dropFirst())] else {
            throw undeclared(token, "counter", under: "counters", among: Array(scope.counters.keys))
        }
        if isOfCounterparty {
            guard definition.shape.isByUser, definition.parts.keys.count == 1 else {
                throw ExpressionError(token.offset, "\(token.shown) needs a counter with by: user")
            }
        }
        if definition.showsField { showsField = true }
        code.counters |= 1 << position
        code.emit(RuleInstruction(.counter, small: isOfCounterparty ? 1 : 0, index: position))
        return Operand(
            type: definition.isMoney ? .money : .number, offset: token.offset,
            ceiling: definition.longestSeconds.map { ($0, CeilingCause.window(name)) },
            unit: definition.isMoney ? definition.currency.map(MoneyUnit.named) ?? .payment : nil)
    }

    private mutating func field(_ name: String, _ token: RuleToken) throws(ExpressionError) -> Operand? {
        guard let field = RuleVocabulary.fields.first(where: { $0.name == name }) else { return nil }
        if case .choice(let choice) = field.type, choice != .kind {
            guard scope.isCounter || choice == .outcome else {
                throw ExpressionError(
                    token.offset, "a payment has no \(name) yet when it is judged; a counter may read it")
            }
            code.laterFacts.insert(choice == .outcome ? .outcome : choice == .label ? .label : .decision)
            if choice == .course {
                code.laterFacts.insert(.outcome)
            }
        }
        // A key has no code, because look-ups read it from the payment.
        if let operation = field.operation { code.emit(RuleInstruction(operation)) }
        return Operand(type: field.type, offset: token.offset, unit: field.type == .money ? .payment : nil)
    }

    private mutating func score(_ name: String, _ token: RuleToken) -> Operand? {
        guard let score = RuleVocabulary.scores.first(where: { $0.name == name }) else { return nil }
        readsModel = true
        code.emit(RuleInstruction(score.operation))
        return Operand(type: .score, offset: token.offset)
    }

    private mutating func feature(_ name: String, _ token: RuleToken) -> Operand? {
        let bare = name.hasPrefix("feature.") ? String(name.dropFirst(8)) : name
        guard let feature = RuleVocabulary.features[bare] else { return nil }
        let isSigned = RuleVocabulary.signedFeatures.contains(feature)
        code.emit(RuleInstruction(isSigned ? .signedFeature : .feature, small: feature.rawValue))
        code.features.insert(feature)
        return Operand(
            type: .feature(feature), offset: token.offset,
            ceiling: feature.ceiling.map { ($0.value, CeilingCause.profile(feature)) },
            unit: feature.isInEuros ? .named(.baseOfRates) : nil)
    }

    private mutating func amounts(_ name: String, _ token: RuleToken) -> Operand? {
        // A stored text may use this table without declaring it.
        if name == "amounts.euro", scope.source != .new, scope.language == .current, scope.tables["euro"] == nil {
            code.emitConstant(1)
            return Operand(type: .money, offset: token.offset, unit: .written(CurrencyTag("EUR")!))
        }
        guard name.hasPrefix("amounts."), let table = scope.tables[String(name.dropFirst(8))] else { return nil }
        code.emit(RuleInstruction(.table, index: table))
        return Operand(type: .money, offset: token.offset, unit: .payment)
    }

    private func unknown(_ name: String, _ token: RuleToken) -> ExpressionError {
        if RuleVocabulary.keywords.contains(name) { return unexpected("a number, a name or \"(\"") }
        if scope.counters[name] != nil || scope.fields.contains(where: { $0.name == name }) {
            let section = scope.counters[name] == nil ? "fields" : "counters"
            return ExpressionError(token.offset, "unknown name \(token.shown); did you mean \(section).\(name)?")
        }
        if name == "amounts.euro" {
            return ExpressionError(
                token.offset, "unknown name \(token.shown); write a number with its currency, such as 500 EUR")
        }
        let known = RuleVocabulary.names(tables: scope.tables.keys.sorted())
        if let nearest = known.first(where: { $0 + "_id" == name }) ?? RuleNames.nearest(to: name, among: known) {
            return ExpressionError(token.offset, "unknown name \(token.shown); did you mean \(nearest)?")
        }
        return ExpressionError(
            token.offset, "unknown name \(token.shown); expected a field, a feature, a model score or amounts.TABLE")
    }

    private mutating func call(
        _ name: String, _ count: Int, _ token: RuleToken
    ) throws(ExpressionError) -> Operand {
        advance()
        guard accept(sign: "(") else {
            throw unexpected("\"(\" after \(name), which takes \(count == 1 ? "one value" : "\(count) values"),")
        }
        if name == "local_hour" || name == "local_weekday" { return try localTime(name, token) }
        var arguments: [Operand] = []
        repeat {
            arguments.append(try nested { parser throws(ExpressionError) in try parser.sum() })
        } while accept(sign: ",")
        guard accept(sign: ")") else { throw unexpected("\",\" or \")\"") }
        guard arguments.count == count else {
            throw ExpressionError(
                token.offset, "\(name) takes \(count == 1 ? "one value" : "\(count) values"), not \(arguments.count)")
        }
        if name == "length" { return try length(of: arguments[0], token) }
        if name == "known" { return try known(arguments[0], token) }
        if RuleVocabulary.cuts.contains(name) { return Operand(type: try cut(name, arguments), offset: token.offset) }
        for argument in arguments { try requireNumbers(argument, argument, name) }
        let keepsCeiling = name == "fallback" && arguments[1].isConstant && most(of: arguments[1]) == 0
        let unit = count == 2 ? try align(arguments[0], arguments[1]) : arguments[0].unit
        switch name {
        case "distance": code.emit(RuleInstruction(.distance))
        case "abs": code.emit(RuleInstruction(.absolute))
        case "min": code.emit(RuleInstruction(.minimum))
        case "max": code.emit(RuleInstruction(.maximum))
        default: code.emit(RuleInstruction(.fallback))
        }
        let isMoney = arguments.contains { $0.type == .money }
        return Operand(
            type: isMoney ? .money : .number, offset: token.offset, ceiling: keepsCeiling ? arguments[0].ceiling : nil,
            unit: isMoney && count > 2 ? .unclear : unit)
    }

    private mutating func known(_ argument: Operand, _ token: RuleToken) throws(ExpressionError) -> Operand {
        switch argument.type {
        case .key(let kind):
            code.emit(RuleInstruction(kind == .device ? .deviceKnown : kind == .user ? .userKnown : .merchantKnown))
        // A text that is no IP address is unknown. A counter takes it for known, as its stored cells have done.
        case .text(let text) where text.type == .ip && !scope.isCounter:
            code.emit(.within(text, []))
            code.emit(RuleInstruction(.known))
        case .text(let text): code.emit(.known(text))
        case .boolean: throw ExpressionError(argument.offset, "known asks for a value, and this is true or false")
        default: code.emit(RuleInstruction(.known))
        }
        return Operand(type: .boolean, offset: token.offset)
    }
}
