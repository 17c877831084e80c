import Basics
import Detection

/// The activities of genuine users. Some resemble a fraud but have another order or pace.
enum Outing {
    case single
    /// Several known and unknown shops, with amounts in any order.
    case shopping
    /// A large purchase, followed by small ones that belong to it.
    case largeThenSmall
    /// Small purchases: parking, a coffee, a song.
    case small
    /// Transfers in any order, most of them to known recipients.
    case bills
    /// Online purchases at foreign shops, in one currency.
    case foreignOnline

    /// Some outings don't happen on a journey.
    static func draw(for customer: Customer, _ random: inout SeededRandom) -> Outing {
        let draw = random.nextUnit()
        switch draw {
        case ..<0.10: return .shopping
        case ..<0.17: return customer.journey == nil ? .largeThenSmall : .single
        case ..<0.24: return .small
        case ..<0.28: return customer.journey == nil ? .bills : .single
        case ..<0.32: return customer.journey == nil ? .foreignOnline : .single
        default: return .single
        }
    }
}

extension Walk {
    mutating func make(_ outing: Outing) {
        switch outing {
        case .single:
            let shop = shop()
            pay(shop, 1)
            // Sometimes the user has forgotten something.
            if random.chance(0.04) {
                wait(3...60)
                pay(shop, 0.7)
            }
        case .shopping:
            for _ in 0..<random.uniform(2...6) {
                pay(random.chance(0.45) ? shop() : anyShop(in: customer.place.country), random.uniform(0.6...2.6))
                wait(3...18)
            }
        case .largeThenSmall:
            for _ in 0..<random.uniform(1...3) {
                pay(onlineShop(), random.uniform(1.5...4.5))
                wait(3...15)
            }
            wait(5...45)
            for _ in 0..<random.uniform(2...4) {
                paySmall(onlineShop())
                wait(1...6)
            }
        case .small:
            for _ in 0..<random.uniform(1...4) {
                paySmall(random.chance(0.5) ? onlineShop() : shop())
                wait(1...40)
            }
        case .bills:
            for _ in 0..<random.uniform(1...5) {
                let isKnown = random.chance(0.7)
                let payee =
                    isKnown ? random.element(of: customer.payees) : market.payee(in: customer.home, &random)
                pay(payee, random.uniform(1.0...12.0), Twist(channel: .transfer))
                wait(3...40)
            }
        case .foreignOnline:
            let country = random.next(below: GeneratedCountry.all.count)
            for _ in 0..<random.uniform(2...5) {
                pay(anyShop(in: country), random.uniform(0.6...2.0), Twist(country: customer.home, channel: .online))
                wait(3...25)
            }
        }
    }
}
