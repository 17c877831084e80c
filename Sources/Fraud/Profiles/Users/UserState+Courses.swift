import Events

/// How a customer's habits follow what became of the payments.
///
/// Outcomes and labels come late and in any order, and a robust mean or a list of devices can't take one payment back.
/// So the habits are always the `settled` ones plus the recent attempts that count, in the order of their times. A fact
/// changes its attempt, and the habits are learned again from at most 32 attempts. An attempt that leaves `recent` is
/// settled as it is then.
extension UserState {
    /// Counts a payment for the pace. Its course is `waiting` until `applyDecision`.
    mutating func addAttempt(_ event: PaymentEvent, _ token: Token) {
        forget(after: event.endOfTime)
        beginTrackingCourses()
        var attempt = Attempt(event)
        attempt.course = .waiting
        if token.isAtLeast(UserProfile.explainingRatio) { attempt.marks = .explainsFraud }
        attempt.set(Attempt.isMereAttempt, true)
        habits.compare(&attempt)
        let position = insertionPosition(at: attempt.at)
        if recent.isFull, position > 0, recent[0].course != nil, recent[0].isHabit { settle(recent[0]) }
        // The token's gap leaves out the attempts that this one repeats.
        if token[.gap] >= 0 { addGap(log: Double(token[.gap]) / Double(Token.gapStepsPerDoubling)) }
        insert(attempt, at: position, token)
    }

    /// Gives the attempt that was added last its course. No other attempt of this customer may have come in between.
    mutating func applyDecision(_ facts: PaymentFacts) {
        let position = insertionPosition(at: facts.event.occurredAtMicroseconds) - 1
        guard position >= 0 else {
            // The attempt is older than all in a full `recent`, so it is settled at once.
            guard facts.isHabit else { return }
            settle(Attempt(facts.event))
            relearn()
            return
        }
        update(position, to: facts)
        if position != recent.count - 1 {
            relearn()
        } else if facts.isHabit {
            habits.learn(recent[position])
        }
    }

    /// Applies an outcome or a label.
    mutating func revise(from before: PaymentFacts, to after: PaymentFacts) {
        beginTrackingCourses()
        applyLabel(at: after.event.occurredAtMicroseconds, from: before.verdict, to: after.verdict)
        if let position = position(of: before, preferringFirst: after.course == .declined) {
            update(position, to: after)
            if before.isHabit != after.isHabit { relearn() }
        } else if before.isHabit != after.isHabit, let earlier = settled {
            habits = earlier
            if !after.isHabit { unlearn(after.event) }
            if after.isHabit, positionWithoutCourse(of: after.event, isMereAttempt: true) != nil { learn(after.event) }
            settled = habits
            relearn()
        }
    }

    /// Whether a fraud of this amount says more about the customer than about the merchant.
    func explainsFraud(_ facts: PaymentFacts) -> Bool {
        if let position = position(of: facts, preferringFirst: true) {
            return recent[position].marks.contains(.explainsFraud)
        }
        return (habits.ratio(euros: facts.event.amountEuros) ?? 0) >= UserProfile.explainingRatio
    }

    /// Finds the payment in `recent`. Files that give only the day can have equal attempts, and the declined one of
    /// them came first.
    private func position(of facts: PaymentFacts, preferringFirst: Bool) -> Int? {
        let wanted = Attempt(facts.event)
        func matches(_ attempt: Attempt) -> Bool {
            attempt.isSame(as: wanted) && attempt.course == facts.course && attempt.isHabit == facts.isHabit
        }
        return recent.withElements { preferringFirst ? $0.firstIndex(where: matches) : $0.lastIndex(where: matches) }
    }

    private mutating func update(_ position: Int, to facts: PaymentFacts) {
        recent[position].course = facts.course
        recent[position].set(Attempt.isMereAttempt, !facts.isHabit)
        recent[position].marks.remove(.clearsCustomer)
        if facts.clearsCustomer { recent[position].marks.insert(.clearsCustomer) }
    }

    /// Prepares a profile that has no courses yet. If it is a stored one, all its habits so far become the settled
    /// ones.
    mutating func beginTrackingCourses() {
        guard !tracksCourses else { return }
        tracksCourses = true
        if sequence.count > 0 { settled = habits }
    }

    private mutating func settle(_ attempt: Attempt) {
        if settled == nil { settled = Habits() }
        settled?.learn(attempt)
    }

    /// Computes the habits again from the settled ones and the recent attempts, and renews those attempts' flags.
    private mutating func relearn() {
        habits = settled ?? Habits()
        for position in 0..<recent.count {
            var attempt = recent[position]
            guard attempt.course != nil else { continue }
            let wasHigh = attempt.has(Attempt.isHigh)
            habits.compare(&attempt)
            if attempt.has(Attempt.isHigh) != wasHigh {
                days.changeHighs(on: Moment(attempt.at).day, by: wasHigh ? -1 : 1)
            }
            recent[position] = attempt
            if attempt.isHabit { habits.learn(attempt) }
        }
    }
}
