import Basics

/// Honest behaviour that resembles an attack.
public enum LookAlike: String, CaseIterable, Sendable {
    /// Hundreds of new customers within an hour or two, some behind the same mobile carrier.
    case sale
    /// Customers old and new on the Wi-Fi of a fair or an office.
    case venue
    /// A few people on one tablet, for weeks.
    case family
    /// A shop's terminal, on which a few new customers order every day.
    case kiosk
    case newPhone = "new_phone"
    case holiday
    /// A second order, for what was forgotten.
    case afterthought
    /// The same order again, after a decline.
    case retry

    /// Up to hundreds of new customers on one network, who buy tickets within an hour or two. Some are declined.
    case campus
    /// The same from their homes, perhaps for a euro.
    case ticketDrop = "ticket_drop"
    /// The merchant's server charges its subscribers, and does not say so.
    case renewal
    /// It charges customers who have not paid before, and says so.
    case trialEnd = "trial_end"
    /// A guest orders several times, with the same card and device.
    case returningGuest = "returning_guest"

    // `Stage+Details` describes these.
    case household, workplace, locker, owner, refund

    // `GeneratedWallet` describes these.
    case salary, collection, withdrawal, office

    /// A crowd looks like an attack through its size, and has its own retries.
    var isCrowd: Bool { self == .campus || self == .ticketDrop }
}

extension Stage {
    /// It begins on this day, and may go on for longer.
    mutating func play(_ lookAlike: LookAlike, on midnight: Int64) -> [GeneratedPayment] {
        let start = midnight + hours(random.uniform(7.0...22))
        let (device, address, shop) = (newNumber(), newAddress(), merchant())
        func sharing(_ actor: Actor, device: Int? = nil) -> Actor {
            var actor = actor
            (actor.payment.device, actor.payment.address) = (device ?? actor.payment.device, address)
            return actor
        }
        switch lookAlike {
        case .sale:
            let factor = random.wide(0.1...1.3)
            for time in times(100...300, every: 0.04...1, from: start) { pay(newcomer(), factor, to: shop, at: time) }
        case .venue:
            let newShare = random.uniform(0.0...0.6)
            for time in times(10...60, every: 0.5...15, from: start) {
                pay(sharing(random.chance(newShare) ? newcomer() : regular()), 0.9, at: time)
            }
        case .family:
            let members = (0..<random.uniform(2...5)).map { _ in random.chance(0.6) ? newcomer() : regular() }
            for evening in times(3...10, every: 1_000...5_000, from: start) {
                for (member, time) in zip(members.shuffled(using: &random), times(1...4, every: 5...90, from: evening))
                {
                    pay(sharing(member, device: device), 1, at: time)
                }
            }
        case .kiosk:
            for time in times(40...150, every: 100...500, from: start) {
                pay(sharing(newcomer(), device: device), 1, to: shop, at: time)
            }
        case .newPhone:
            var customer = regular()
            customer.payment.device = device
            for time in times(1...3, every: 30...3_000, from: start) { pay(customer, 1, at: time) }
        case .holiday:
            var customer = regular()
            moveAbroad(&customer)
            for time in times(2...8, every: 60...1_500, from: start) { pay(customer, 1.4, at: time) }
        case .afterthought:
            let customer = regular()
            pay(customer, 1, to: shop, at: start)
            pay(customer, 0.6, to: shop, at: start + minutes(random.wide(2...90)))
        case .retry:
            pay(regular(), 1, at: start)
            scene = decline(scene[0])
        case .campus, .ticketDrop: sellTickets(at: shop, on: lookAlike == .campus ? address : nil, from: start)
        case .renewal: renewSubscriptions(at: shop, on: address, from: start)
        case .trialEnd: endTrials(at: shop, on: address, from: start)
        case .returningGuest:
            var guest = newcomer()
            guest.payment.isGuest = true
            for time in times(2...5, every: 2...600, from: start) { pay(guest, 0.5, to: shop, at: time) }
        case .workplace: deliverToWorkplace(from: start)
        case .household: shareCardAndAddress(from: start)
        case .locker: deliverToLocker(from: start)
        case .owner: misuseEmail(from: start)
        case .refund: refundOrder(from: start)
        case .salary: passSalaryOn(from: start)
        case .collection: collectAmongFriends(from: start)
        case .withdrawal: withdraw(from: start)
        case .office: logInAtOffice(from: start)
        }
        for place in scene.indices where !scene[place].isFraud { scene[place].lookAlike = lookAlike }
        return exchange(&scene, with: [])
    }
}
