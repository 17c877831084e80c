import Basics
public import Events
import RecordStore

/// Attempts that wait for their decisions before they may teach their profiles. Judging several at once costs less.
public struct Lessons: Sendable {
    fileprivate var attempts: [(event: PaymentEvent, waits: Profiles.Waiting)] = []
    /// The users, merchants, origins and shared details whose features depend on these decisions.
    fileprivate var keys: [UInt64] = []
    /// From this time on the features of every merchant do: see `MerchantState+Courses`.
    fileprivate var nextDayMicroseconds = Int64.max

    public init() {}

    /// Whether the decisions are needed before this event, or a label of it, is folded.
    public func areDue(before event: borrowing PaymentEvent) -> Bool {
        guard !attempts.isEmpty else { return false }
        if event.occurredAtMicroseconds >= nextDayMicroseconds { return true }
        if event.kind == .refund, event.userKey == 0 { return true }
        let parties = SIMD4(event.userKey, event.merchantKey, event.counterpartyKey, event.deviceKey)
        let others = SIMD4(event.detailKeys, event.networkKey)
        return attempts.count >= 64
            || keys.contains { any(parties .== $0) || any(others .== $0) || event.mailboxKey == $0 }
    }
}

/// How payments, labels and outcomes change the profiles.
///
/// Every payment counts as an attempt, for the pace and for comparisons with other customers. That part reads only the
/// payment and its token. All that depends on the payment's `Course` or label can be revised exactly, so a fact has the
/// same effect whether it comes with its payment or later.
extension Profiles {
    /// The profiles that need an attempt's decision.
    struct Waiting {
        let payer: Payer
        var user = false
        var merchant = false
        /// See `Newcomers.addStopped`.
        var newcomers = false
        var details: [RecordKey] = []
    }

    // MARK: Payments

    /// Adds a payment in place. `token` comes from its observation.
    public mutating func fold(_ event: PaymentEvent, _ token: Token? = nil, _ ruling: Ruling = .approve) {
        learn(event, foldAttempt(event, token ?? observe(event).token), ruling)
    }

    /// The first half of `fold`; `learn` must follow.
    public mutating func foldAttempt(_ event: PaymentEvent, _ token: Token, _ lessons: inout Lessons) {
        let waits = foldAttempt(event, token)
        let nextDay = Int64(Moment(event.occurredAtMicroseconds).day + 1) * Limits.dayMicroseconds
        lessons.nextDayMicroseconds = min(lessons.nextDayMicroseconds, nextDay)
        lessons.attempts.append((event, waits))
        if waits.user { lessons.keys.append(event.userKey) }
        if waits.merchant || waits.newcomers { lessons.keys.append(event.merchantKey) }
        if event.counterpartyKey != 0 { lessons.keys.append(event.counterpartyKey) }
        for key in waits.details { lessons.keys.append(key.high) }
        if event.kind == .login { Origins.forEach(of: event) { lessons.keys.append($1) } }
    }

    /// - Parameter rulings: one for each attempt.
    public mutating func learn(_ lessons: inout Lessons, _ rulings: [Ruling]) {
        for (attempt, ruling) in zip(lessons.attempts, rulings) { learn(attempt.event, attempt.waits, ruling) }
        lessons.attempts.removeAll(keepingCapacity: true)
        lessons.keys.removeAll(keepingCapacity: true)
        lessons.nextDayMicroseconds = .max
    }

    private mutating func learn(_ event: PaymentEvent, _ waits: Waiting, _ ruling: Ruling) {
        let facts = PaymentFacts(event, ruling)
        foldAccounts(from: nil, to: facts)
        records.addCustomer(waits.payer, of: facts, to: waits.details)
        foldBalance(from: nil, to: facts)
        guard event.kind == .payment else { return }
        if waits.user { changeUser(event.userKey) { $0.conclude(facts) } }
        changeMerchant(event.merchantKey) { merchant in
            merchant.move(event, from: event.courseBeforeDecision, to: facts.course)
            if waits.newcomers, facts.course == .stopped { merchant.newcomers?.addStopped(event, waits.payer.visit) }
        }
    }

    func hasProfile(ofUser key: UInt64) -> Bool { records.read(RecordKey(.user, key)) { $0.user != nil } }

    @inline(__always)
    mutating func changeUser(_ key: UInt64, _ change: (inout UserState) -> Void) {
        records.update(RecordKey(.user, key)) { record, arena in
            let user = record.user ?? Arena.Box(UserState(), in: &arena)
            record.user = user
            change(&user.value)
        }
    }

    @inline(__always)
    mutating func changeMerchant(_ key: UInt64, _ change: (inout MerchantState) -> Void) {
        records.update(RecordKey(.merchant, key)) { record, arena in
            let merchant = record.merchant ?? Arena.Box(MerchantState(), in: &arena)
            record.merchant = merchant
            change(&merchant.value)
        }
    }

    private mutating func foldAttempt(_ event: PaymentEvent, _ token: Token) -> Waiting {
        let payer = payer(of: event, hasKnownDevice: token.hasKnownDevice)
        var waits = Waiting(payer: payer, user: !payer.isGuest, details: records.foldDetails(of: event, by: payer))
        if event.kind == .payout { foldAmount(ofPayout: event) }
        guard event.kind == .payment else { return waits }
        let isHigh = foldUser(event, token)
        let countsNewcomers = !event.isMerchantInitiated
        let isCrowd = foldOrigins(event, payer)
        var isNewPayee = false
        changeMerchant(event.merchantKey) { merchant in
            merchant.foldAttempt(event, isHigh: isHigh, isCrowd: isCrowd)
            isNewPayee = merchant.additions?.attempts == 1
            let day = Moment(event.occurredAtMicroseconds).day
            waits.merchant = !merchant.isEstablished || !merchant.days.holds(day)
            guard countsNewcomers else { return }
            if merchant.newcomers == nil { merchant.newcomers = Newcomers() }
            merchant.newcomers?.addAttempt(event, payer.visit, payer.repetition)
            waits.newcomers = payer.visit.acquaintance == .first && merchant.newcomers?.isAttacked(at: event) == true
        }
        if event.amountMinor > 0, !isCrowd {
            amounts.add(euros: event.amountEuros)
            norms.fold(token, isNewPayee: isNewPayee)
        }
        return waits
    }

    /// True if the amount was high for the customer.
    private mutating func foldUser(_ event: PaymentEvent, _ token: Token) -> Bool {
        var isHigh = false
        var leaving: Contribution?
        if event.userKey != 0 {
            changeUser(event.userKey) { user in
                isHigh = user.sequence.count >= UserProfile.highMinimumHistory && token.isAtLeast(UserProfile.highRatio)
                leaving = user.overflow(by: event, euros: event.amountEuros)
                user.foldAttempt(event, token)
                user.foldCard(of: event)
            }
        }
        foldOverflow(leaving, at: event.occurredAtMicroseconds)
        return isHigh
    }

    /// True if the payment is part of a crowd.
    private mutating func foldOrigins(_ event: PaymentEvent, _ payer: Payer) -> Bool {
        guard event.deviceKey != 0 || event.ipKey != 0 else { return false }
        return origins.fold(
            event, by: payer,
            isProbe: { [amounts] in amounts.rank(euros: 3 * event.amountEuros) >= 0.9 }, &records)
    }

    private mutating func foldOverflow(_ payment: Contribution?, at time: Int64) {
        guard payment != nil || overflow.isBehind(time) else { return }
        overflow.advance(to: time)
        if let payment { overflow.add(payment, to: &records) }
    }

    // MARK: Labels and outcomes

    /// Adds a label to the profiles of its payment.
    public mutating func fold(_ label: LabelEvent) {
        revise(from: label.before, to: label.after)
    }

    /// Adds an outcome that was reported after its payment, to the counters too.
    public mutating func fold(_ outcome: OutcomeEvent) {
        count(outcome)
        revise(from: outcome.before, to: outcome.after)
    }

    private mutating func foldAuthorisation(of payment: PaymentEvent, by payer: Payer) {
        guard payment.kind == .payment, !payment.isMerchantInitiated,
            Newcomers.countsAsAuthorised(payment, payer.visit)
        else { return }
        changeMerchant(payment.merchantKey) { $0.newcomers?.addAuthorised(payment) }
    }

    /// Either the course changes, or the verdict.
    private mutating func revise(from before: PaymentFacts, to after: PaymentFacts) {
        let payment = after.event
        let changesCourse = before.course != after.course
        let changesFrauds = (before.verdict == .fraud) != (after.verdict == .fraud)
        let clearing = (after.clearsCustomer ? 1 : 0) - (before.clearsCustomer ? 1 : 0)
        let payer = payer(of: payment)
        records.foldDetails(from: before, to: after, by: payer)
        foldBalance(from: before, to: after)
        if before.event.key(of: .card) != payment.key(of: .card), hasProfile(ofUser: payment.userKey) {
            changeUser(payment.userKey) { $0.foldCard(of: payment) }
        }
        if before.event.outcome == nil { foldAuthorisation(of: payment, by: payer) }
        guard changesCourse || before.verdict != after.verdict else { return }
        foldAccounts(from: before, to: after)
        if payment.kind == .payment {
            let explains = records.read(RecordKey(.user, payment.userKey)) { $0.user?.value.explainsFraud(before) }
            changeMerchant(payment.merchantKey) { merchant in
                merchant.revise(from: before, to: after, isExplained: explains ?? false)
                guard changesCourse, after.course == .declined, !payment.isMerchantInitiated else { return }
                merchant.newcomers?.addDecline(payment, payer.visit)
            }
            if changesCourse || changesFrauds || clearing != 0 || before.isHabit != after.isHabit, explains != nil {
                changeUser(payment.userKey) { $0.revise(from: before, to: after) }
            }
        }
        guard payment.kind.isScored else { return }
        if clearing != 0 { origins.fold(payment, by: payer, clearing: clearing, &records) }
        if changesFrauds {
            origins.fold(payment, by: payer, isFraud: after.verdict == .fraud, &records)
        } else if changesCourse, after.course == .declined, payment.kind == .payment {
            origins.foldDecline(payment, &records)
        }
    }
}
