/// The rates at which rules and counters convert money: a built-in one for every currency, unless the user has set another.
///
/// Profiles and models keep to `CurrencyScale` instead, because they find a past payment by its converted amount.
public final class ExchangeRates: Sendable, Equatable {
    /// In units for one euro.
    public static let range = 1e-6...1e12
    public static let builtIn = ExchangeRates(overrides: [:])

    public let overrides: [CurrencyTag: Double]
    /// A hash of all rates.
    package let digest: UInt64
    /// Sorted by currency.
    private let table: [(currency: UInt32, units: Double)]

    public init(overrides: [CurrencyTag: Double]) {
        self.overrides = overrides
        table = Self.builtInUnits.map { code, units in
            let currency = CurrencyTag(code)!
            return (currency.rawValue, overrides[currency] ?? units)
        }
        digest = table.reduce(0) { Mathematics.mixed($0 &+ $1.units.bitPattern) }
    }

    /// NaN if it is no currency.
    public func unitsPerEuro(_ currency: CurrencyTag) -> Double {
        var low = 0
        var high = table.count
        while low < high {
            let middle = (low + high) / 2
            if table[middle].currency < currency.rawValue { low = middle + 1 } else { high = middle }
        }
        return low < table.count && table[low].currency == currency.rawValue ? table[low].units : .nan
    }

    /// Rounds to six decimals, so that 100 EUR at 1.15 equal 115 USD.
    package func convert(_ amount: Double, from source: CurrencyTag, to target: CurrencyTag) -> Double {
        guard source != target else { return amount }
        let converted = (amount * unitsPerEuro(target) / unitsPerEuro(source) * 1e6).rounded() / 1e6
        return converted.isFinite ? converted : .nan
    }

    public static func == (one: ExchangeRates, other: ExchangeRates) -> Bool { one.overrides == other.overrides }
}

extension CurrencyTag {
    /// The euro, which every rate is quoted against.
    public static let baseOfRates = CurrencyTag(rawValue: 0x45_5552)
}
