import Basics
import Events
import RecordStore

extension PaymentEvent {
    /// Returns nil if the event lacks the detail.
    func key(of detail: SharedDetail) -> RecordKey? {
        let payeeKey = kind == .payout ? merchantKey : 0
        let key = detail == .payee ? payeeKey : detailKeys[detail.rawValue]
        return key == 0 ? nil : RecordKey(.value, key)
    }

    /// This is false for most events of a business without own fields.
    var hasDetails: Bool { detailKeys != .zero || kind == .payout }

    /// An e-mail address comes twice if it is another spelling of its `Mailbox`. Stored frauds may be only in the
    /// profile of the spelling.
    @inline(__always)
    func forEachDetail(_ body: (SharedDetail, RecordKey) -> Void) {
        guard hasDetails else { return }
        for detail in SharedDetail.allCases {
            if let key = key(of: detail) { body(detail, key) }
        }
        if mailboxKey != 0 { body(.email, RecordKey(.value, mailboxKey)) }
    }

    fileprivate var countsForDetails: Bool { kind.isScored || kind == .incoming }
}

/// The profiles of shared details: cards, e-mail addresses, delivery addresses and payees.
///
/// A detail links customers who otherwise have nothing in common. Each value has an `OriginProfile` with its customers
/// and known frauds. Once it has a fraud, a further customer joins it only after the decision, so that a stopped
/// attempt does not make that customer one of its users.
extension Records {
    /// A customer counts as the owner of a value if both were known this many days before its latest fraud.
    private static let ownerLeadDays: Int64 = 30
    /// The lead is shorter for an e-mail address, because anybody can type another person's.
    private static let emailOwnerLeadDays: Int64 = 7

    func observeDetails(of event: PaymentEvent, by payer: Payer, into features: inout FeatureVector) {
        event.forEachDetail { detail, key in
            func raise(_ feature: Feature, to value: Float) { features[feature] = max(features[feature], value) }
            let profile = read(key) { $0.origin?.value } ?? OriginProfile()
            let users = Float(profile.arrivals) + (profile.has(payer.mark) ? 0 : 1)
            var frauds = Float(frauds(with: detail, profile, against: payer, at: event.timeUpToArrival))
            if frauds > 0, detail != .card, isClearedGuest(of: event, in: profile) { frauds = 0 }
            raise(detail.users, to: users)
            raise(detail.frauds, to: frauds)
            raise(detail.fraudShare, to: min(frauds / max(users - 1 - profile.burstArrivals, 1), 1))
            raise(detail.surge, to: profile.surge(ofDetailWith: payer, at: event.timeUpToArrival))
        }
    }

    /// On another device a guest has another mark. Then the card shows that this is the guest whom a verdict has
    /// cleared.
    private func isClearedGuest(of event: PaymentEvent, in profile: OriginProfile) -> Bool {
        guard event.userKey == 0, let card = event.key(of: .card) else { return false }
        return read(card) { $0.origin?.value.sharesClearedCustomer(with: profile) ?? false }
    }

    /// The frauds of other customers, unless something clears this one of them.
    private func frauds(with detail: SharedDetail, _ profile: OriginProfile, against payer: Payer, at time: Int64)
        -> UInt32
    {
        let frauds = profile.frauds(at: time)
        guard frauds > 0, profile.has(payer.mark) else { return frauds }
        if profile.isCleared(payer.mark) { return 0 }
        // The victim of a takeover keeps the card and the e-mail address, but has no use for the thief's bank account.
        if detail == .payee { return frauds }
        // Nor for the thief's delivery address, which the thief may bring again from another device.
        if detail == .address, payer.visit.hasNewDevice, !profile.precedesFraud(by: Limits.dayMicroseconds, with: 0) {
            return frauds
        }
        // A customer who had the value long before is its owner.
        let lead = (detail == .email ? Self.emailOwnerLeadDays : Self.ownerLeadDays) * Limits.dayMicroseconds
        if payer.visit.isEstablished, profile.precedesFraud(by: lead, with: payer.visit.customerSince) {
            return 0
        }
        return frauds - min(frauds, self[fraudsOf: payer.mark])
    }

    /// Counts a new event, which has no decision yet.
    ///
    /// - Returns: the details with known frauds. `addCustomer` must follow for them.
    mutating func addAttemptToDetails(of event: PaymentEvent, by payer: Payer) -> [RecordKey] {
        var defrauded: [RecordKey] = []
        guard event.countsForDetails else { return defrauded }
        event.forEachDetail { detail, key in
            changeOrigin(key) { profile in
                profile.updateBalance(of: detail, usedBy: payer)
                if profile.frauds(at: event.timeUpToArrival) == 0 {
                    profile.addUse(by: event, payer, countsCustomer: true)
                } else {
                    defrauded.append(key)
                }
            }
        }
        return defrauded
    }

    /// A customer who is stopped does not join the value's customers, but is a new account only at the first attempt.
    mutating func addCustomer(_ payer: Payer, of facts: PaymentFacts, to keys: [RecordKey]) {
        for key in keys {
            changeOrigin(key) { profile in
                if facts.ruling.reachesAnalysts, payer.triesAgain {
                    profile.addAttempt(at: facts.event.timeUpToArrival, isStranger: false, becomesUsual: true)
                } else {
                    profile.addUse(by: facts.event, payer, countsCustomer: !facts.ruling.reachesAnalysts)
                }
            }
        }
    }

    /// Counts a label, or an outcome, which may bring a detail that the event did not have.
    mutating func reviseDetails(from before: PaymentFacts, to after: PaymentFacts, by payer: Payer) {
        let event = after.event
        guard event.countsForDetails else { return }
        event.forEachDetail { detail, key in
            let isNew = before.event.key(of: detail) != event.key(of: detail)
            let verdict = isNew ? nil : before.verdict
            guard isNew || verdict != after.verdict else { return }
            changeOrigin(key) { profile in
                if isNew { profile.updateBalance(of: detail, usedBy: payer) }
                if isNew || profile.payments == 0 {
                    // No rule has seen a value that came with the outcome.
                    profile.addUse(by: event, payer, countsCustomer: profile.frauds(at: event.timeUpToArrival) == 0)
                }
                if verdict == .fraud { profile.removeFraud() }
                if before.clearsCustomer, !isNew { profile.tally(clearingOf: payer.mark, in: event, by: -1) }
                if after.ruling.reachesAnalysts, profile.frauds(at: event.timeUpToArrival) > 0 {
                    if verdict == .legitimate, !profile.isCleared(payer.mark) { profile.takeBack(user: payer.mark) }
                    if after.verdict == .legitimate { profile.add(user: payer.mark) }
                }
                if after.clearsCustomer { profile.tally(clearingOf: payer.mark, in: event, by: 1) }
                if after.verdict == .fraud { profile.addFraud(at: event.occurredAtMicroseconds) }
            }
        }
    }
}

extension OriginProfile {
    /// The days of a week without the latest one.
    private static let earlierDaysOfWeek: Float = 6

    /// A balance begins with a guest's first use of the value, and ends when an account uses it.
    fileprivate mutating func updateBalance(of detail: SharedDetail, usedBy payer: Payer) {
        guard detail == .card || detail == .email else { return }
        if !payer.isGuest { guestCents = nil } else if payments == 0 { guestCents = 0 }
    }

    fileprivate mutating func addUse(by event: PaymentEvent, _ payer: Payer, countsCustomer: Bool) {
        let time = event.timeUpToArrival
        let isNewAccount = payer.isNewAccount(to: self)
        if isNewAccount, countsCustomer {
            addNewAccount(payer.mark, at: time)
            return
        }
        addAttempt(at: time, isStranger: isNewAccount, becomesUsual: true)
        if countsCustomer { add(user: payer.mark) }
    }

    /// The new accounts of about a day, as a multiple of one more than on a usual day.
    fileprivate func surge(ofDetailWith payer: Payer, at time: Int64) -> Float {
        if isCleared(payer.mark) || hasClearedCrowd(at: time) { return 0 }
        let pace = pace(at: time)
        let usual = max(pace.strangersOfWeek - pace.strangersOfDay, 0) / Self.earlierDaysOfWeek
        let isCounted = payer.triesAgain && frauds(at: time) > 0
        return (pace.strangersOfDay + (payer.isNewAccount(to: self) && !isCounted ? 1 : 0)) / (1 + usual)
    }
}
