import Basics
import Detection

/// Creates the successive payments of one user. Channel, device, location and currency depend on the user and the
/// merchant unless a `Twist` overrides them.
struct Walk {
    let customer: Customer
    let market: Market
    var time: Int64
    var random: SeededRandom
    /// The fraud pattern of the next payments; nil for genuine ones.
    var fraud: FraudPattern?
    private(set) var payments: [GeneratedPayment] = []

    /// The unusual properties of a payment; nil for the usual value.
    struct Twist {
        var device: Device?
        /// The country of the payment instead of the merchant's, as a position in `GeneratedCountry.all`.
        var country: Int?
        var channel: PaymentChannel?

        enum Device {
            case unknown
            case known(Int)
        }
    }

    init(customer: Customer, market: Market, time: Int64, random: SeededRandom) {
        self.customer = customer
        self.market = market
        self.time = time
        self.random = random
    }

    /// Chooses a shop that suits the user.
    mutating func shop() -> Int {
        if customer.journey != nil { return market.merchant(in: customer.place.country, &random) }
        if random.chance(customer.onlineShare * 0.3) { return onlineShop() }
        if random.chance(customer.curiosity) { return market.merchant(in: customer.home, &random) }
        return customer.favourites[random.skewed(below: customer.favourites.count)]
    }

    mutating func onlineShop() -> Int { market.onlineMerchant(&random) }
    mutating func anyShop(in country: Int) -> Int { market.anyMerchant(in: country, &random) }

    mutating func wait(_ range: ClosedRange<Double>) { time += minutes(random.uniform(range)) }

    /// Pays this user's usual amount times `factor`.
    mutating func pay(_ merchant: Int, _ factor: Double, _ twist: Twist = Twist()) {
        pay(merchant, euros: customer.euros(factor, &random), twist)
    }

    /// Pays 0.50 to 6 euros.
    mutating func paySmall(_ merchant: Int, _ twist: Twist = Twist()) {
        pay(merchant, euros: random.uniform(0.5...6.0), twist)
    }

    /// Pays `euros` times the merchant's price level.
    mutating func pay(_ merchant: Int, euros: Double, _ twist: Twist = Twist()) {
        let shop = market.merchants[merchant]
        let channel = twist.channel ?? (shop.isOnline ? random.chance(0.3) ? .mobile : .online : .cardPresent)
        let place = place(shop, channel, twist.country)
        let money = GeneratedCountry.all[shop.country]
        let units = (euros * shop.priceLevel * money.unitsPerEuro * 100).rounded()
        payments.append(
            GeneratedPayment(
                user: customer.number, merchant: merchant,
                device: channel == .cardPresent ? nil : device(twist.device),
                country: place.country, town: place.town, currency: money.currency, amountMinor: max(10, Int64(units)),
                channel: channel, occurredAtMicroseconds: time / 1_000_000 * 1_000_000, pattern: fraud))
    }

    private mutating func place(
        _ shop: Market.Merchant, _ channel: PaymentChannel, _ country: Int?
    ) -> (country: Int, town: Int) {
        let own = customer.place
        let country = country ?? (channel == .cardPresent ? shop.country : own.country)
        guard country != own.country || random.chance(0.05) else { return own }
        return (country, random.next(below: GeneratedCountry.all[country].towns.count))
    }

    private mutating func device(_ device: Twist.Device?) -> Int? {
        switch device {
        case .known(let number): number
        case .unknown: nil
        // Guests and old shops report no device.
        case nil: random.chance(0.3) ? nil : customer.usualDevice(&random)
        }
    }
}
