package import Events

/// The customers whom an analyst has allowed, each for the reasons that the analyst has looked at. From version 0.5 on.
///
/// Trusting a customer altogether would also let through the next stolen card. So an allowance is a few hashes: one of the
/// customer, one for the largest amount, and one for each reason together with the values that it rests on. The same rule with
/// another card has another hash, and counts. All allowances are one set, so those of one customer add up.
package struct Allowances: Sendable, Equatable {
    /// No other list can have such a name.
    package static let list = "allowances:customer"

    /// Amounts are compared in steps of about a fifth.
    private static let stepsForDoubling = 4.0
    private static let highestStep = 256
    private static let leastEuros = 50.0

    private enum Role: UInt64 {
        case amount = 1
        case model, rule, payment
    }

    package var keys: ListKeys = []

    /// The keys of a new allowance, which begin with the customer's. Nil for a guest who could not be recognised.
    ///
    /// - Parameter rules: from `RuleProgram.scope(ofRule:for:)`.
    package static func keys(allowing event: PaymentEvent, rules: [UInt64]) -> [UInt64]? {
        guard let customer = customer(of: event) else { return nil }
        let step = step(ofEuros: max(2 * event.amountEuros, leastEuros))
        return [customer, key(.amount, customer, UInt64(step)), key(.model, customer, modelScope(of: event))]
            + rules.map { key(.rule, customer, $0) }
    }

    /// Shows which payment an allowance rests on, so that it can end with that payment's verdict.
    package static func key(ofPayment id: UInt128) -> UInt64 {
        key(.payment, UInt64(truncatingIfNeeded: id >> 64), UInt64(truncatingIfNeeded: id))
    }

    /// Whether the rule does not count for this event.
    func lifts(ruleWith scope: @autoclosure () -> UInt64?, for event: PaymentEvent) -> Bool {
        lifts(.rule, with: scope, for: event)
    }

    package func liftsModel(for event: PaymentEvent) -> Bool {
        lifts(.model, with: { Self.modelScope(of: event) }, for: event)
    }

    private func lifts(_ role: Role, with scope: () -> UInt64?, for event: PaymentEvent) -> Bool {
        func isLifted(for customer: UInt64?) -> Bool {
            guard let customer, coversAmount(of: event, customer), let scope = scope() else { return false }
            return keys.contains(Self.key(role, customer, scope))
        }
        guard !keys.isEmpty else { return false }
        return isLifted(for: Self.customer(of: event)) || isLifted(for: Self.guestWithoutDevice(of: event))
    }

    private func coversAmount(of event: PaymentEvent, _ customer: UInt64) -> Bool {
        guard keys.contains(customer) else { return false }
        let steps = Self.step(ofEuros: max(event.amountEuros, Self.leastEuros))...Self.highestStep
        return steps.contains { keys.contains(Self.key(.amount, customer, UInt64($0))) }
    }

    /// The allowed payment of a guest may have had no device. Nil for an account.
    package static func guestWithoutDevice(of event: PaymentEvent) -> UInt64? {
        event.userKey == 0 ? guest(with: event.guestKeyWithoutDevice, of: event) : nil
    }

    /// An allowance holds for one kind of event.
    package static func customer(of event: PaymentEvent) -> UInt64? {
        event.userKey == 0
            ? guest(with: event.guestKey, of: event) : hash([UInt64(event.kind.rawValue), event.userKey])
    }

    private static func guest(with key: UInt64, of event: PaymentEvent) -> UInt64? {
        // Guests may share a device.
        let email = event.detailKeys[SharedDetail.email.rawValue]
        return key == 0 ? nil : hash([UInt64(event.kind.rawValue), key, email])
    }

    /// A model weighs everything, so any other device, country, card, address or merchant is new to it.
    private static func modelScope(of event: PaymentEvent) -> UInt64 {
        let details = [event.detailKeys.x, event.detailKeys.y, event.detailKeys.z]
        return hash([event.deviceKey, event.merchantKey, UInt64(event.country.rawValue)] + details)
    }

    private static func step(ofEuros euros: Double) -> Int {
        min(Int((stepsForDoubling * Mathematics.log2(euros)).rounded(.up)), highestStep)
    }

    private static func key(_ role: Role, _ owner: UInt64, _ value: UInt64) -> UInt64 {
        hash([role.rawValue, owner, value])
    }

    static func hash(_ parts: [UInt64]) -> UInt64 { parts.reduce(1) { Mathematics.mixed($0 &+ $1) &+ 1 } }
}
