package import Events

/// What a rule's reason rests on, for `Allowances`.
extension RuleProgram {
    /// A hash of the rule's id, and of the event's values whose history or list the rule reads. Nil if there is no such rule,
    /// or if no allowance may lift it.
    package func scope(ofRule id: String, for event: PaymentEvent) -> UInt64? {
        compiled.first { rules[$0.position].id == id }.flatMap { scope(of: $0, for: event) }
    }

    func scope(of compiled: CompiledRule, for event: PaymentEvent) -> UInt64? {
        let rule = rules[compiled.position]
        var readsHistory = rule.phase == .afterModel
        var values: Set<UInt64> = []
        for step in code.instructions[compiled.start..<compiled.end] {
            switch step.operation {
            case .feature, .signedFeature, .featureLess, .featureLessOrEqual, .featureGreater, .featureGreaterOrEqual:
                // Each further refund is new money.
                if step.small == Feature.refundExcess.rawValue { return nil }
                readsHistory = readsHistory || step.small >= Feature.userPayments.rawValue
                values.insert(Feature(rawValue: step.small)?.subject(in: event) ?? 0)
            case .counter:
                readsHistory = true
                values.formUnion(counters[Int(step.index)].parts.keys.map { $0.type.key(in: event) })
            case .listed: values.insert(event.key(code.lists[Int(step.index)].kind))
            case .text:
                if case .listed(let text, _) = code.tests[Int(step.index)] {
                    values.insert(RuleType.text(text).key(in: event))
                }
            default: break
            }
        }
        // A block that reads only the event and lists is the business's policy, such as a sanction, and no suspicion.
        guard rule.decision != .approve, rule.decision != .block || readsHistory else { return nil }
        return Allowances.hash([RuleNames.fingerprint(rule.id.utf8)] + values.sorted())
    }
}

extension RuleType {
    /// Zero unless it is an id or a text that the event has.
    fileprivate func key(in event: PaymentEvent) -> UInt64 {
        switch self {
        case .key(let kind): event.key(kind)
        case .text(let text): event.texts.flatMap(text.key) ?? 0
        default: 0
        }
    }
}

extension Feature {
    /// The key of the value whose history it tells; zero for the customer's own.
    fileprivate func subject(in event: PaymentEvent) -> UInt64 {
        switch name.prefix(while: { $0 != "_" }) {
        case "card": event.detailKeys[SharedDetail.card.rawValue]
        case "email": event.detailKeys[SharedDetail.email.rawValue]
        case "address": event.detailKeys[SharedDetail.address.rawValue]
        case "device": event.deviceKey
        case "ip": event.ipKey
        case "network": event.networkKey
        case "country": UInt64(event.country.rawValue)
        case "merchant", "payee", "counterparty": event.merchantKey
        default: 0
        }
    }
}
