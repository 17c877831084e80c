import Basics

/// Attempts that wait for their decisions before they may teach their profiles. Judging several at once costs less.
public struct Lessons: Sendable {
    fileprivate var attempts: [(event: PaymentEvent, waits: Profiles.Waiting)] = []
    /// Those of users and merchants that wait.
    fileprivate var keys: [UInt64] = []

    public init() {}

    /// Whether the decisions are needed before this event is observed.
    public func areDue(before event: borrowing PaymentEvent) -> Bool {
        let (user, merchant) = (event.userKey, event.merchantKey)
        return attempts.count >= 64 || keys.contains { $0 == user || $0 == merchant }
    }
}

/// How payments, labels and outcomes change the profiles. From version 0.3 on every payment counts as an attempt, and
/// only one that goes through teaches what is usual.
extension Profiles {
    /// Reverts one fold.
    public struct Undo: Sendable {
        var user: GenerationalMap<UInt64, UserProfile>.Undo?
        var merchant: GenerationalMap<UInt64, MerchantProfile>.Undo?
        /// In the place of the two above, for profiles that were changed in place.
        var userPatch: UserPatch?
        var merchantPatch: MerchantPatch?
        var amount: AmountDistribution.Undo?
        var overflow: Counter.Undo?
        var origins: Origins.Undo?
        var norms: Norms?
    }

    fileprivate typealias Waiting = (user: Bool, merchant: Bool)

    /// A merchant with so many payments learns before the decision. Otherwise a shop's payments would each have to wait
    /// for the one before, and a few amounts hardly move its mean.
    private static let establishedMerchant: Int64 = 8

    // MARK: Payments

    /// Adds a payment in place. `token` comes from its observation.
    public mutating func fold(_ event: PaymentEvent, _ token: Token? = nil, _ ruling: Ruling = .approve) {
        var undo: Undo?
        learn(event, foldAttempt(event, token ?? observe(event).token, &undo), ruling.decision)
    }

    /// As `fold`, but can be undone.
    public mutating func foldUndoably(_ event: PaymentEvent, _ token: Token? = nil) -> Undo {
        var undo: Undo? = Undo()
        learn(event, foldAttempt(event, token ?? observe(event).token, &undo), .approve)
        return undo!
    }

    /// The first half of `fold`; `learn` must follow. An undo that is not nil covers both.
    public mutating func foldAttempt(
        _ event: PaymentEvent, _ token: Token, _ lessons: inout Lessons, _ undo: inout Undo?
    ) {
        let waits = foldAttempt(event, token, &undo)
        lessons.attempts.append((event, waits))
        if waits.user { lessons.keys.append(event.userKey) }
        if waits.merchant { lessons.keys.append(event.merchantKey) }
    }

    /// - Parameter decisions: one for each attempt.
    public mutating func learn(_ lessons: inout Lessons, _ rulings: [Ruling]) {
        let decisions = rulings.map(\.decision)
        for (attempt, decision) in zip(lessons.attempts, decisions) { learn(attempt.event, attempt.waits, decision) }
        lessons.attempts.removeAll(keepingCapacity: true)
        lessons.keys.removeAll(keepingCapacity: true)
    }

    private mutating func learn(_ event: PaymentEvent, _ waits: Waiting, _ decision: Decision) {
        guard event.goesThrough(decision) else { return }
        if waits.user { users.amend(event.userKey) { $0.state.learn(event) } }
        if waits.merchant { merchants.amend(event.merchantKey) { $0.state.learn(event) } }
    }

    private mutating func foldAttempt(_ event: PaymentEvent, _ token: Token, _ undo: inout Undo?) -> Waiting {
        guard event.kind == .payment else { return (false, false) }
        let (version, euros, undoably) = (version, event.amountEuros, undo != nil)
        let mayTeach = version < .v0_3 || event.mayTeach
        var waits: Waiting = (version >= .v0_3 && mayTeach && event.userKey != 0, false)
        var (isHigh, isNewPayee, isCrowd) = (false, false, false)
        var leaving: Contribution?
        if event.userKey != 0 {
            let copiesUser = undoably && !patchUser(before: event, &undo)
            let change = users.change(event.userKey, default: UserProfile(), undoably: copiesUser) { user in
                (isHigh, leaving) = (user.state.isHigh(euros: euros), user.state.overflow(by: event, euros: euros))
                user.state.foldAttempt(event, euros: euros, isHigh: isHigh, token: token, version)
                if version < .v0_3 { user.state.learn(event) }
            }
            undo?.user = change
        }
        if version >= .v0_3, event.deviceKey != 0 || event.ipKey != 0 {
            var change = undoably ? origins.beginUndo() : nil
            isCrowd = origins.fold(
                event, isVouchedFor: token.hasKnownDevice,
                isProbe: { [amounts] in !mayTeach || amounts?.rank(euros: 3 * euros) ?? 0 >= 0.9 }, &change)
            undo?.origins = change
        }
        let copies = undoably && !patchMerchant(before: event, &undo)
        let change = merchants.change(event.merchantKey, default: MerchantProfile(), undoably: copies) { merchant in
            merchant.state.foldAttempt(event, isHigh: isHigh)
            isNewPayee = merchant.count == 0
            waits.merchant = version >= .v0_3 && mayTeach && merchant.count < Self.establishedMerchant
            if mayTeach, !waits.merchant { merchant.state.learn(event, itsAmount: !isCrowd) }
        }
        undo?.merchant = change
        if mayTeach, !isCrowd {
            let change = amounts?.add(euros: euros)
            undo?.amount = change
            undo?.norms = norms
            if version >= .v0_3 { norms.fold(token, isNewPayee: isNewPayee) }
        }
        if version >= .v0_3 { foldOverflow(leaving, at: event.occurredAtMicroseconds, &undo) }
        return waits
    }

    /// False if no patch can undo the payment, as when the profile enters the young generation.
    private mutating func patchUser(before event: PaymentEvent, _ undo: inout Undo?) -> Bool {
        guard let place = users.young.find(event.userKey).position,
            let patch = UserPatch(&users.young.values[place].state, before: event)
        else { return false }
        undo?.userPatch = patch
        return true
    }

    private mutating func patchMerchant(before event: PaymentEvent, _ undo: inout Undo?) -> Bool {
        guard let place = merchants.young.find(event.merchantKey).position,
            let patch = MerchantPatch(&merchants.young.values[place].state, before: event)
        else { return false }
        undo?.merchantPatch = patch
        return true
    }

    private mutating func foldOverflow(_ payment: Contribution?, at time: Int64, _ undo: inout Undo?) {
        guard payment != nil || overflow.isBehind(time) else { return }
        var changes = undo == nil ? nil : overflow.beginUndo()
        overflow.advance(to: time)
        if let payment { overflow.add(payment) }
        if changes != nil { overflow.endUndo(&changes!) }
        undo?.overflow = changes
    }

    // MARK: Labels and outcomes

    /// Adds a label to the profiles of its payment. A forgotten user stays forgotten.
    public mutating func fold(_ label: LabelEvent) { _ = fold(label, undoably: false) }
    public mutating func foldUndoably(_ label: LabelEvent) -> Undo { fold(label, undoably: true) }

    private mutating func fold(_ label: LabelEvent, undoably: Bool) -> Undo {
        let (payment, isFraud, learns) = (label.payment, label.verdict == .fraud, version >= .v0_3)
        var undo = Undo()
        guard payment.kind == .payment else { return undo }
        // An amount that is unusual for the user is no strong sign against the merchant.
        let ratio = users[payment.userKey]?.state.ratio(euros: payment.amountEuros) ?? 0
        undo.merchant = merchants.change(payment.merchantKey, default: MerchantProfile(), undoably: undoably) {
            $0.state.fold(label, isExplained: ratio >= UserProfile.explainingRatio)
        }
        let isHabit = label.verdict == nil ? payment.goesThrough(label.ruling.decision) : !isFraud
        let (changesFrauds, clears) = (isFraud || label.previous == .fraud, isHabit && isMereAttempt(payment))
        // Only the label that is taken back had made a stopped payment a habit.
        let forgets =
            isFraud || !isHabit && users[payment.userKey]?.state.place(of: payment, isMereAttempt: false) != nil
        if changesFrauds || clears || forgets, users[payment.userKey] != nil {
            undo.user = users.change(payment.userKey, default: UserProfile(), undoably: undoably) { user in
                user.state.fold(label)
                if clears { user.state.learn(payment) } else if forgets, learns { user.state.unlearn(payment) }
            }
        }
        guard changesFrauds, learns else { return undo }
        undo.origins = undoably ? origins.beginUndo() : nil
        origins.fold(payment, isFraud: isFraud, &undo.origins)
        return undo
    }

    /// Adds an outcome that was reported after its payment, to the counters too. A challenged payment goes through now.
    @discardableResult
    public mutating func fold(_ report: OutcomeEvent) -> Undo {
        counters.fold(report)
        let (event, outcome, decision) = (report.before.event, report.after.event.outcome, report.after.ruling.decision)
        var undo = Undo()
        guard event.kind == .payment, event.mayTeach, decision != .block else { return undo }
        if outcome == .declined, decision != .challenge, var merchant = merchants[event.merchantKey],
            1..<Self.establishedMerchant ~= merchant.count
        {
            merchant.state.count -= 1
            undo.merchant = merchants.set(event.merchantKey, merchant)
        }
        guard var user = users[event.userKey] else { return undo }
        let isFraud = user.state.frauds.firstIndex { $0 == event.occurredAtMicroseconds } != nil
        guard outcome == .declined || isMereAttempt(event) && !isFraud else { return undo }
        if outcome == .declined { user.state.unlearn(event) } else { user.state.learn(event) }
        undo.user = users.set(event.userKey, user)
        return undo
    }

    /// Whether the payment could teach its user's profile, and has not.
    private func isMereAttempt(_ event: PaymentEvent) -> Bool {
        event.mayTeach && users[event.userKey]?.state.place(of: event, isMereAttempt: true) != nil
    }

    /// Reverts the latest undoable fold that was not reverted yet.
    public mutating func undo(_ undo: Undo) {
        if let amount = undo.amount { amounts?.undo(amount) }
        if let changes = undo.overflow { overflow.undo(changes) }
        if let changes = undo.origins { origins.undo(changes) }
        if let merchant = undo.merchant { merchants.undo(merchant) }
        if let user = undo.user { users.undo(user) }
        if let patch = undo.merchantPatch { merchants.amend(patch.key) { patch.restore(&$0.state) } }
        if let patch = undo.userPatch { users.amend(patch.key) { patch.restore(&$0.state) } }
        norms = undo.norms ?? norms
    }
}

extension Profiles.Undo {
    public static var empty: Self { Self() }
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
