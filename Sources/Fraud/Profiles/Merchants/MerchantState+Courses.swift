import Events

/// How a merchant's profile follows what became of its payments.
///
/// Pace and usual amount come from all attempts. The number of payments and the labels count only what went through, so
/// a card test that was stopped says nothing against its shop.
///
/// A shop's payments are judged in batches, before the decisions about their neighbours are known, and a score must not
/// depend on where a batch ends. So the features of an established merchant count the stopped attempts of the present
/// day as payments.
extension MerchantState {
    /// A merchant is established once this many payments went through.
    private static let paymentsOfEstablished: Int64 = 8
    /// A merchant is checked again after this many days on which most of its attempts failed.
    private static let daysBeforeRecheck = 3

    var isEstablished: Bool { count >= Self.paymentsOfEstablished }

    /// Whether this attempt should be reviewed instead of blocked, to learn whether the merchant is honest again.
    ///
    /// Blocked payments get no labels. So a merchant that is blocked for its frauds would keep its record, and stay
    /// blocked, for ever. The day's first attempt is due if most attempts failed on each of its last three days.
    func isDueForRecheck(at moment: Moment) -> Bool {
        guard moment.day > days.latest, labelled.last?.isFraud == true else { return false }
        var daysShutOut = 0
        for day in stride(from: days.latest, to: days.latest - MerchantDays.length, by: -1) {
            let slot = MerchantDays.slot(of: day)
            let attempts = Int(days.counts[slot])
            guard attempts > 0 else { continue }
            guard 2 * (Int(days.stopped[slot]) + Int(days.declined[slot])) > attempts else { return false }
            daysShutOut += 1
            if daysShutOut == Self.daysBeforeRecheck { return true }
        }
        return false
    }

    /// Counts an attempt, which waits until its decision unless it has an outcome.
    mutating func addAttempt(_ event: PaymentEvent, isHigh: Bool, isCrowd: Bool) {
        countPace(event, isHigh: isHigh)
        let earlier = ensureAdditions().attempts
        tally(event, as: event.courseBeforeDecision, by: 1)
        guard event.amountMinor > 0 else { return }
        learn(event, includingAmount: !isCrowd || earlier == 0, after: earlier)
        additions?.attempts += 1
    }

    /// Moves an attempt from the counts of one course to those of another.
    mutating func move(_ event: PaymentEvent, from before: Course, to after: Course) {
        guard before != after else { return }
        tally(event, as: before, by: -1)
        tally(event, as: after, by: 1)
    }

    /// Applies an outcome or a label.
    mutating func revise(from before: PaymentFacts, to after: PaymentFacts, isExplained: Bool) {
        let at = after.event.occurredAtMicroseconds
        let isOldLabel = at <= ensureAdditions().allLabelsThrough && labelled.firstIndex { $0.at == at } != nil
        move(after.event, from: before.course, to: after.course)
        let previous = before.course == .wentThrough || isOldLabel ? before.verdict : nil
        let verdict = after.course == .wentThrough ? after.verdict : nil
        if previous != verdict { applyLabel(of: after.event, from: previous, to: verdict, isExplained: isExplained) }
    }

    private mutating func ensureAdditions() -> Additions {
        let present = additions ?? Additions(attempts: count, allLabelsThrough: labelled.last?.at ?? 0)
        additions = present
        return present
    }

    /// The check of a card, which has no amount, is in none of these counts.
    private mutating func tally(_ event: PaymentEvent, as course: Course, by change: Int64) {
        guard event.amountMinor > 0 else { return }
        let day = Moment(event.occurredAtMicroseconds).day
        let slot = MerchantDays.slot(of: day)
        switch course {
        case .wentThrough: count = max(count + change, 0)
        case _ where !days.holds(day): break
        case .declined: days.declined[slot] = UInt32(clamping: Int64(days.declined[slot]) + change)
        case .stopped, .waiting: days.stopped[slot] = UInt32(clamping: Int64(days.stopped[slot]) + change)
        }
    }
}

extension PaymentEvent {
    var courseBeforeDecision: Course { Course(.challenge, outcome) }
}
