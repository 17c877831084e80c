import Basics

/// How versions before 0.4 change the profiles. Nodes do this until the upgrade is finished, and backtests for the
/// payments from before it. It must never change.
extension Profiles {
    mutating func learnBefore0_4(_ event: PaymentEvent, _ waits: Waiting, _ decision: Decision) {
        guard event.goesThrough(decision) else { return }
        if waits.user { users.amend(event.userKey) { $0.state.learn(event) } }
        if waits.merchant { merchants.amend(event.merchantKey) { $0.state.learn(event) } }
    }

    mutating func foldAttemptBefore0_4(_ event: PaymentEvent, _ token: Token) -> Waiting {
        let version = version
        let euros = event.amountEuros
        let mayTeach = version < .v0_3 || event.mayTeach
        var waits = Waiting(user: version >= .v0_3 && mayTeach && event.userKey != 0)
        var isHigh = false
        var isNewPayee = false
        var isCrowd = false
        var leaving: Contribution?
        if event.userKey != 0 {
            users.update(event.userKey, default: UserProfile()) { user in
                isHigh = user.state.habits.isHigh(euros: euros)
                leaving = user.state.overflow(by: event, euros: euros)
                user.state.foldAttempt(event, isHigh: isHigh, token: token, version)
                if version < .v0_3 { user.state.learn(event) }
            }
        }
        if version >= .v0_3, event.deviceKey != 0 || event.ipKey != 0 {
            isCrowd = origins.fold(
                event, in: version, isVouchedFor: token.hasKnownDevice,
                isProbe: { [amounts] in !mayTeach || amounts?.rank(euros: 3 * euros) ?? 0 >= 0.9 }, &counters.records)
        }
        merchants.update(event.merchantKey, default: MerchantProfile()) { merchant in
            merchant.state.foldAttempt(event, isHigh: isHigh)
            isNewPayee = merchant.count == 0
            waits.merchant = version >= .v0_3 && mayTeach && !merchant.state.isEstablished
            if mayTeach, !waits.merchant { merchant.state.learn(event, itsAmount: !isCrowd) }
        }
        if mayTeach, !isCrowd {
            amounts?.add(euros: euros)
            if version >= .v0_3 { norms.fold(token, isNewPayee: isNewPayee) }
        }
        if version >= .v0_3 { foldOverflow(leaving, at: event.occurredAtMicroseconds) }
        return waits
    }

    mutating func foldBefore0_4(_ label: LabelEvent) {
        let payment = label.payment
        let isFraud = label.verdict == .fraud
        let learns = version >= .v0_3
        guard payment.kind == .payment else { return }
        // An amount that is unusual for the user is no strong sign against the merchant.
        let ratio = users[payment.userKey]?.state.habits.ratio(euros: payment.amountEuros) ?? 0
        merchants.update(payment.merchantKey, default: MerchantProfile()) {
            $0.state.foldLabel(
                of: payment, from: label.previous, to: label.verdict, isExplained: ratio >= UserProfile.explainingRatio)
        }
        let isHabit = label.verdict == nil ? payment.goesThrough(label.ruling.decision) : !isFraud
        let changesFrauds = isFraud || label.previous == .fraud
        let clears = isHabit && isMereAttempt(payment)
        // Only the label that is taken back had made a stopped payment a habit.
        let forgets =
            isFraud || !isHabit && users[payment.userKey]?.state.place(of: payment, isMereAttempt: false) != nil
        if changesFrauds || clears || forgets, users[payment.userKey] != nil {
            users.update(payment.userKey, default: UserProfile()) { user in
                user.state.foldLabel(at: payment.occurredAtMicroseconds, from: label.previous, to: label.verdict)
                if clears { user.state.learn(payment) } else if forgets, learns { user.state.unlearn(payment) }
            }
        }
        guard changesFrauds, learns else { return }
        origins.fold(payment, isFraud: isFraud, in: version, &counters.records)
    }

    /// A challenged payment goes through now.
    mutating func foldBefore0_4(_ report: OutcomeEvent) {
        let event = report.before.event
        let outcome = report.after.event.outcome
        let decision = report.after.ruling.decision
        guard event.kind == .payment, event.mayTeach, decision != .block else { return }
        if outcome == .declined, decision != .challenge, var merchant = merchants[event.merchantKey],
            merchant.count > 0, !merchant.state.isEstablished
        {
            merchant.state.count -= 1
            _ = merchants.set(event.merchantKey, merchant)
        }
        guard var user = users[event.userKey] else { return }
        let isFraud = user.state.frauds.firstIndex { $0 == event.occurredAtMicroseconds } != nil
        guard outcome == .declined || isMereAttempt(event) && !isFraud else { return }
        if outcome == .declined { user.state.unlearn(event) } else { user.state.learn(event) }
        _ = users.set(event.userKey, user)
    }

    /// Whether the payment could teach its user's profile, and has not.
    private func isMereAttempt(_ event: PaymentEvent) -> Bool {
        event.mayTeach && users[event.userKey]?.state.place(of: event, isMereAttempt: true) != nil
    }
}

extension UserState {
    fileprivate mutating func foldAttempt(_ event: PaymentEvent, isHigh: Bool, token: Token, _ version: ClusterVersion)
    {
        forget(after: event.endOfTime)
        var attempt = Attempt(event)
        attempt.set(Attempt.isHigh, isHigh)
        attempt.set(Attempt.isNewMerchant, habits.count > 0 && !habits.hasPaid(attempt.merchant))
        attempt.set(Attempt.isMereAttempt, version >= .v0_3)
        attempt.set(Attempt.isNewCountry, version >= .v0_3 && token[.country] == 3)
        let position = place(of: attempt.at)
        if position > 0 { foldGap(log: Mathematics.log2(1 + Double(attempt.at - recent[position - 1].at) / 1e6)) }
        insert(attempt, at: position, token)
    }
}

extension MerchantState {
    fileprivate mutating func learn(_ event: PaymentEvent, itsAmount: Bool = true) {
        learn(event, itsAmount: itsAmount, after: count)
        count += 1
    }
}

extension PaymentEvent {
    /// An amount of nothing is the check of a card.
    fileprivate var mayTeach: Bool { amountMinor > 0 && outcome != .declined }

    fileprivate func goesThrough(_ decision: Decision) -> Bool {
        decision != .block && (decision != .challenge || outcome == .authorised)
    }
}

extension Decision {
    /// What the decision amounts to with an outcome that was reported later.
    public func course(after outcome: PaymentOutcome?) -> Decision {
        if outcome == .declined { return .block }
        return self == .challenge && outcome == .authorised ? .approve : self
    }
}
