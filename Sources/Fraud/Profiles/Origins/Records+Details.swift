import Basics
import Events
import RecordStore

extension PaymentEvent {
    /// Nil if the event lacks it.
    func key(of detail: SharedDetail) -> RecordKey? {
        let key = detail != .payee ? detailKeys[detail.rawValue] : kind == .payout ? merchantKey : 0
        return key == 0 ? nil : RecordKey(.value, key)
    }

    /// False for most events of a business without own fields.
    var hasDetails: Bool { detailKeys != .zero || kind == .payout }

    /// The details that count this event.
    fileprivate func forEachDetail(_ body: (SharedDetail, RecordKey) -> Void) {
        guard hasDetails, kind.isScored || kind == .incoming else { return }
        for detail in SharedDetail.allCases {
            if let key = key(of: detail) { body(detail, key) }
        }
    }
}

extension Records {
    func observeDetails(of event: PaymentEvent, into features: inout FeatureVector) {
        guard event.hasDetails else { return }
        let mark = OriginProfile.mark(ofUser: event.userKey)
        for detail in SharedDetail.allCases {
            guard let key = event.key(of: detail) else { continue }
            let profile = read(key) { $0.origin?.value } ?? OriginProfile()
            let isKnown = profile.has(mark)
            var frauds = profile.frauds(at: event.timeUpToArrival)
            // The victim of a takeover keeps the card and the e-mail address, but has no use for the thief's bank account.
            if frauds > 0, isKnown, detail != .payee { frauds -= min(frauds, self[fraudsOf: mark]) }
            features[detail.users] = Float(profile.arrivals) + (isKnown ? 0 : 1)
            features[detail.frauds] = Float(frauds)
        }
    }

    /// Counts a new event, which has no decision yet.
    ///
    /// - Returns: the details with known frauds. `addCustomer` must follow for them.
    mutating func foldDetails(of event: PaymentEvent) -> [RecordKey] {
        var defrauded: [RecordKey] = []
        event.forEachDetail { _, key in
            changeOrigin(key) { profile in
                guard profile.frauds(at: event.timeUpToArrival) > 0 else { return profile.addUse(by: event) }
                defrauded.append(key)
            }
        }
        return defrauded
    }

    mutating func addCustomer(of facts: PaymentFacts, to keys: [RecordKey]) {
        for key in keys {
            changeOrigin(key) { $0.addUse(by: facts.event, countsCustomer: !facts.ruling.reachesAnalysts) }
        }
    }

    /// Counts a label, or an outcome, which may bring a detail that the event did not have.
    mutating func foldDetails(from before: PaymentFacts, to after: PaymentFacts) {
        let event = after.event
        event.forEachDetail { detail, key in
            let isNew = before.event.key(of: detail) != key
            let verdict = isNew ? nil : before.verdict
            guard isNew || verdict != after.verdict else { return }
            changeOrigin(key) { profile in
                if isNew || profile.payments == 0 {
                    // No rule has seen a value that came with the outcome.
                    profile.addUse(by: event, countsCustomer: profile.frauds(at: event.timeUpToArrival) == 0)
                }
                if verdict == .fraud { profile.removeFraud() }
                if after.ruling.reachesAnalysts, profile.frauds(at: event.timeUpToArrival) > 0 {
                    let mark = OriginProfile.mark(ofUser: event.userKey)
                    if verdict == .legitimate { profile.takeBack(user: mark) }
                    if after.verdict == .legitimate { profile.add(user: mark) }
                }
                if after.verdict == .fraud { profile.addFraud(at: event.occurredAtMicroseconds) }
            }
        }
    }
}

extension OriginProfile {
    fileprivate mutating func addUse(by event: PaymentEvent, countsCustomer: Bool) {
        if countsCustomer { return addUse(by: event) }
        addAttempt(at: event.timeUpToArrival, isStranger: true, becomesUsual: true)
    }
}
