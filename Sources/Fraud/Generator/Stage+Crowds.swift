import Basics
import Detection

/// Honest crowds: ticket sales, and the payments that a merchant's server starts.
extension Stage {
    /// - Parameter address: one of the campus's network. Nil: everybody is at home.
    mutating func sellTickets(at shop: Int, on address: Int?, from start: Int64) {
        let price = address == nil && random.chance(0.3) ? 1 : regular().usualEuros * random.wide(0.6...1.5)
        let hasOneAddress = random.chance(0.4)
        let areGuests = random.chance(0.3)
        let declineShare = random.uniform(0.0...0.35)
        for time in times(60...300, every: 0.03...0.5, from: start) {
            var buyer = newcomer()
            buyer.payment.isGuest = areGuests
            buyer.payment.lookAlike = address == nil ? .ticketDrop : .campus
            if let address {
                buyer.payment.address = hasOneAddress ? address : address & ~255 | random.next(below: 256)
            }
            pay(buyer, euros: price * Double(random.element(of: [1, 1, 2])), to: shop, at: time)
            if random.chance(declineShare) { scene += decline(scene.removeLast()) }
        }
    }

    /// Subscribers sign up within a week, and are charged together a week or two later. The price may be another by then.
    mutating func renewSubscriptions(at shop: Int, on address: Int, from start: Int64) {
        let price = regular().usualEuros * random.wide(0.08...1)
        let days = Double(random.element(of: [7, 14]))
        let isOnAnniversary = random.chance(0.4)
        let newPrice = isOnAnniversary && random.chance(0.5) ? 1.2 * price : price
        for time in times(40...250, every: 0.02...0.2, from: start + hours(24 * days)) {
            var subscriber = newcomer()
            let signUp = time - hours(24 * days) + hours(random.uniform(0.0...(isOnAnniversary ? 20 : 140)))
            pay(subscriber, euros: price, to: shop, at: signUp)
            subscriber.payment.device = nil
            subscriber.payment.address = address
            pay(subscriber, euros: newPrice, to: shop, at: time)
        }
    }

    mutating func endTrials(at shop: Int, on address: Int, from start: Int64) {
        let price = regular().usualEuros * random.wide(0.08...1)
        for time in times(40...200, every: 0.02...0.2, from: start) {
            var subscriber = newcomer()
            subscriber.payment.device = nil
            subscriber.payment.address = address
            subscriber.payment.channel = .merchantInitiated
            subscriber.payment.isDeclined = random.chance(0.35)
            pay(subscriber, euros: price, to: shop, at: time)
        }
    }
}
