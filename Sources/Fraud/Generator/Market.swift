import Basics
public import Detection
import Glibc

/// A country of the simulation, with its currency and towns.
public struct GeneratedCountry: Sendable {
    public let tag: CountryTag
    public let currency: CurrencyTag
    /// Units of the currency per euro: a round number, not an actual exchange rate.
    public let unitsPerEuro: Double
    public let towns: [String]

    /// All currencies have two decimals.
    public static let all: [GeneratedCountry] = [
        GeneratedCountry("DE", "EUR", 1, ["Berlin", "Hamburg", "Leipzig", "Bremen"]),
        GeneratedCountry("FR", "EUR", 1, ["Lyon", "Paris", "Nantes"]),
        GeneratedCountry("ES", "EUR", 1, ["Madrid", "Sevilla", "Bilbao"]),
        GeneratedCountry("NL", "EUR", 1, ["Utrecht", "Groningen"]),
        GeneratedCountry("GB", "GBP", 0.85, ["London", "Leeds", "Bristol"]),
        GeneratedCountry("CH", "CHF", 0.95, ["Bern", "Basel"]),
        GeneratedCountry("PL", "PLN", 4.3, ["Warszawa", "Gdansk"]),
        GeneratedCountry("SE", "SEK", 11, ["Stockholm", "Lund"]),
        GeneratedCountry("US", "USD", 1.1, ["Boston", "Denver", "Austin"]),
    ]

    private init(_ tag: String, _ currency: String, _ unitsPerEuro: Double, _ towns: [String]) {
        guard let tag = CountryTag(tag), let currency = CurrencyTag(currency) else {
            preconditionFailure("codes in capital letters")
        }
        self.tag = tag
        self.currency = currency
        self.unitsPerEuro = unitsPerEuro
        self.towns = towns
    }
}

/// All merchants by country. In each country some of them are recipients of transfers.
struct Market {
    struct Merchant {
        let country: Int
        let isOnline: Bool
        /// The merchant's prices relative to others.
        let priceLevel: Double
    }

    private(set) var merchants: [Merchant] = []
    private var byCountry: [[Int]]
    private var online: [Int] = []
    private var payees: [[Int]]

    init(count: Int, random: inout SeededRandom) {
        let countries = GeneratedCountry.all.count
        byCountry = Array(repeating: [], count: countries)
        payees = byCountry
        for number in 0..<count {
            // Even the smallest market has a recipient and a shop in each country.
            let isPayee = number / countries % 8 == 1
            let isFirst = number < 2 * countries
            let country = isFirst ? number % countries : random.skewed(below: countries)
            let isOnline = !isFirst && random.chance(0.35)
            merchants.append(
                Merchant(country: country, isOnline: isOnline, priceLevel: exp(random.normal(0, 0.35))))
            if isPayee {
                payees[country].append(number)
            } else {
                byCountry[country].append(number)
                if isOnline { online.append(number) }
            }
        }
        if online.isEmpty { online = byCountry[0] }
    }

    func merchant(in country: Int, _ random: inout SeededRandom) -> Int {
        let all = byCountry[country]
        return all[random.skewed(below: all.count)]
    }

    /// Chooses uniformly, unlike the choices of customers.
    func anyMerchant(in country: Int, _ random: inout SeededRandom) -> Int { random.element(of: byCountry[country]) }

    func onlineMerchant(_ random: inout SeededRandom) -> Int { random.element(of: online) }

    func payee(in country: Int, _ random: inout SeededRandom) -> Int { random.element(of: payees[country]) }
}
