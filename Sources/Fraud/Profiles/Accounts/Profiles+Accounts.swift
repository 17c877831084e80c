import Basics
import Events
import RecordStore

/// How events reach the accounts of both their parties.
extension Profiles {
    public subscript(account key: UInt64) -> AccountProfile? {
        key == 0 ? nil : records.read(RecordKey(.user, key)) { $0.account }
    }

    func observeAccounts(_ event: PaymentEvent, _ user: UserProfile?, into features: inout FeatureVector) {
        let account = self[account: event.userKey]
        features[.isPayout] = event.kind == .payout ? 1 : 0
        if event.counterpartyKey != 0 { observeCounterparty(of: event, into: &features) }
        // A business that sends only payments pays nothing for the rest.
        guard account != nil || event.kind != .payment else { return }
        if event.userKey != 0 {
            (account ?? AccountProfile(at: event.occurredAtMicroseconds)).observe(event, user: user, into: &features)
        }
        records.observeLogins(at: event, into: &features)
    }

    private func observeCounterparty(of event: PaymentEvent, into features: inout FeatureVector) {
        let moment = Moment(event.occurredAtMicroseconds)
        let user = self[user: event.counterpartyKey]
        let account = self[account: event.counterpartyKey] ?? AccountProfile(at: moment.microseconds)
        let receipts = account.received(at: moment.microseconds)
        features[.counterpartyAgeDays] = account.ageDays(at: moment, user: user)
        features[.counterpartyPayments] = Float(user?.state.habits.count ?? 0)
        features[.counterpartyFrauds] = Float(records[fraudsOf: OriginProfile.mark(ofUser: event.counterpartyKey)])
        features[.counterpartyReceivedFrauds] = receipts.frauds
        features[.counterpartyReceivedFraudShare] = receipts.fraudShare
    }

    /// - Parameter before: nil for a new event, which has just got its decision.
    mutating func updateAccounts(from before: PaymentFacts?, to after: PaymentFacts) {
        let event = after.event
        if event.kind.isOfAccount {
            changeAccount(event.userKey, from: before, to: after) { account, facts, change in
                account.tally(facts, by: change)
            }
        }
        if event.kind.isScored {
            changeAccount(event.counterpartyKey, from: before, to: after) { account, facts, change in
                account.tally(transfer: facts, by: change)
            }
        }
        if event.kind == .login { records.countLogin(event, from: before?.course, to: after.course) }
        if after.ruling.reachesAnalysts, before == nil || before?.verdict != after.verdict {
            applyAlert(after, isNew: before == nil)
        }
    }

    private mutating func applyAlert(_ facts: PaymentFacts, isNew: Bool) {
        let event = facts.event
        let channel = PaymentChannel(rawValue: event.channel)
        let leavesAccount = event.kind == .payout || event.kind == .payment && (channel == .transfer || channel == .atm)
        guard leavesAccount, var account = self[account: event.userKey] else { return }
        account.applyAlert(at: event.occurredAtMicroseconds, verdict: facts.verdict, isNew: isNew)
        records.update(RecordKey(.user, event.userKey)) { record, arena in record.setAccount(account, in: &arena) }
    }

    private mutating func changeAccount(
        _ key: UInt64, from before: PaymentFacts?, to after: PaymentFacts,
        tally: (inout AccountProfile, PaymentFacts, Int) -> Void
    ) {
        // The label of a transfer must not bring back a payee who was erased.
        guard key != 0, before == nil || records.read(RecordKey(.user, key), { $0.hasAccount || $0.user != nil }) else {
            return
        }
        records.update(RecordKey(.user, key)) { record, arena in
            var account = record.account ?? AccountProfile(at: after.event.occurredAtMicroseconds)
            if let before { tally(&account, before, -1) }
            tally(&account, after, 1)
            record.setAccount(account, in: &arena)
        }
    }
}
