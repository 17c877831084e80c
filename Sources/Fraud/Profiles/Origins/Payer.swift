import Basics
import Events
import RecordStore

/// The customer of an event, as origins, shared details and merchants see them.
///
/// Attacks show as crowds of strangers, so the people of an honest crowd must not count as strangers. These are
/// customers on a device that they are known to use, customers who pay as before, and guests who return with the same
/// card and device.
struct Payer {
    /// A tester of cards may keep the e-mail address and the device, but is declined more often than this.
    private static let honestDeclines: UInt32 = 3

    /// Names the customer in the profiles of origins.
    let mark: UInt32
    let isGuest: Bool
    /// The customer is no stranger at any origin.
    fileprivate(set) var isVouchedFor = false
    /// What the customer's profile says about this event. A guest has none.
    fileprivate(set) var visit = Visit()
    fileprivate(set) var repetition = Newcomers.Repetition.none

    var isUnknownGuest: Bool { isGuest && !isVouchedFor }
    /// A value with known frauds does not keep the customers who were stopped, so only this shows that one is back.
    var triesAgain: Bool {
        repetition != .none || visit.acquaintance == .firstDay || visit.acquaintance == .returningAgain
    }

    /// Sets only the mark and `isGuest`. `Profiles.payer(of:)` adds what the profiles know.
    fileprivate init(of event: borrowing PaymentEvent) {
        isGuest = event.userKey == 0
        mark = OriginProfile.mark(ofUser: isGuest ? event.guestKey : event.userKey)
    }

    func isStranger(to origin: OriginProfile) -> Bool { !isVouchedFor && (isGuest || !origin.has(mark)) }

    /// Whether the customer is a stranger to a shared detail. A parcel locker is new to many customers, but few of
    /// those are new themselves, so established customers do not count.
    func isNewAccount(to detail: OriginProfile) -> Bool {
        mark != OriginProfile.guest && !visit.isEstablished && !detail.has(mark)
    }

    /// A server that bills on no usual day, such as on the first of each month, charges other customers too.
    fileprivate func isBilledByServer(_ event: borrowing PaymentEvent, _ records: borrowing Records) -> Bool {
        guard visit.repeatsAmount else { return false }
        return records.read(RecordKey(.device, event.deviceKey)) { record in
            record.origin.map { $0.value.arrivals > ($0.value.has(mark) ? 1 : 0) } ?? false
        }
    }

    fileprivate func isReturningGuest(_ event: borrowing PaymentEvent, _ records: borrowing Records) -> Bool {
        guard isGuest, event.deviceKey != 0 else { return false }
        if let card = event.key(of: .card) {
            return records.read(card) { record in
                guard let profile = record.origin?.value else { return false }
                return profile.has(mark) || triesAgain && profile.frauds(at: event.timeUpToArrival) > 0
            }
        }
        // The card may come only with the outcome.
        guard let email = event.key(of: .email), records.read(email, { $0.origin?.value.has(mark) == true }) else {
            return false
        }
        return records.read(RecordKey(.device, event.deviceKey)) { $0.origin?.value.declines.count ?? 0 }
            <= Self.honestDeclines
    }
}

extension Profiles {
    /// Looks up the customer of an event that is not applied yet, or of a later fact about it.
    func payer(of event: PaymentEvent, hasKnownDevice: Bool = false) -> Payer {
        var payer = Payer(of: event)
        payer.isVouchedFor = hasKnownDevice
        if !payer.isGuest {
            payer.visit = records.read(RecordKey(.user, event.userKey)) { $0.user?.value.visit(of: event) } ?? Visit()
        }
        if payer.isBilledByServer(event, records) { payer.visit.paysAsBefore = true }
        if payer.isGuest || payer.visit.acquaintance == .firstDay, origins.repeatsOrder(event, records) {
            let isSameCard = event.key(of: .card).map { key in
                records.read(key) { $0.origin?.value.has(payer.mark) == true }
            }
            payer.repetition = isSameCard == false ? .withOtherCard : .withSameCard
        }
        if payer.visit.paysAsBefore || payer.isReturningGuest(event, records) { payer.isVouchedFor = true }
        return payer
    }
}
