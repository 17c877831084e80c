public import Basics
public import Detection

/// The exchange rates that replace built-in ones.
public struct OwnRates: Sendable, Equatable, CustomStringConvertible {
    /// An encoded rate is a currency of 4 bytes and a number of 8.
    static let encodedRateBytes = 12

    public let unitsPerEuro: [CurrencyTag: Double]

    public init(_ unitsPerEuro: [CurrencyTag: Double]) { self.unitsPerEuro = unitsPerEuro }

    private var sorted: [(key: CurrencyTag, value: Double)] {
        unitsPerEuro.sorted { $0.key.rawValue < $1.key.rawValue }
    }

    /// Describes the change that sets these rates, for approvals and the audit log.
    public var description: String {
        guard !unitsPerEuro.isEmpty else { return "use only the built-in rates" }
        return "replace the own rates with 1 EUR = " + sorted.map { "\($0.value) \($0.key)" }.joined(separator: ", ")
    }
}

extension OwnRates: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(unitsPerEuro.count))
        for (currency, units) in sorted { writer.put(currency.rawValue, units.bitPattern) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        var rates: [CurrencyTag: Double] = [:]
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.encodedRateBytes)) {
            let currency = CurrencyTag(rawValue: try reader.read())
            let units = Double(bitPattern: try reader.read())
            guard currency.exponent != nil, ExchangeRates.range ~= units,
                rates.updateValue(units, forKey: currency) == nil
            else {
                throw MalformedBytes(offset: reader.offset, reason: "an impossible exchange rate")
            }
        }
        self.init(rates)
    }
}

extension DetectionRegistry {
    public var rates: ExchangeRates { valueLists.rates }

    var ownRates: OwnRates {
        get { OwnRates(rates.overrides) }
        set { valueLists.rates = ExchangeRates(overrides: newValue.unitsPerEuro) }
    }
}
