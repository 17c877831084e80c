public import Basics
public import Detection

/// The exchange rates that replace built-in ones.
public struct OwnRates: Sendable, Equatable, CustomStringConvertible {
    /// An encoded rate is a currency of 4 bytes and a number of 8.
    static let encodedRateBytes = 12

    public let unitsPerEuro: [CurrencyTag: Double]
    /// Whether they also hold for the past. The leader sets it while the cluster has no payment, so that an import of
    /// history counts at these rates. It is no part of their own bytes: see `RegistryChange`.
    public package(set) var holdForAllTimes = false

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
        set { valueLists.rateHistory = RateHistory(always: ExchangeRates(overrides: newValue.unitsPerEuro)) }
    }

    /// The most changes of the rates within the longest window of a counter. One an hour needs about 2,300.
    static let ratePeriodsKept = 5_000

    /// Returns false if the change has no effect.
    mutating func putRates(_ new: OwnRates, at time: Int64) throws(RegistryRefusal) -> Bool {
        guard rates.overrides != new.unitsPerEuro else { return false }
        guard version >= .v0_6, !new.holdForAllTimes else {
            ownRates = new
            return true
        }
        // The entry before this one may have the same time.
        let history = valueLists.rateHistory.adding(
            RateHistory.Period(startMicroseconds: time + 1, rates: ExchangeRates(overrides: new.unitsPerEuro)),
            forgettingBefore: time - CounterShape.windows.upperBound - 2 * CounterShape.graceMicroseconds)
        guard history.periods.count <= Self.ratePeriodsKept else {
            throw .unusable(reason: "have changed \(Self.ratePeriodsKept) times in 98 days, which is the limit")
        }
        valueLists.rateHistory = history
        return true
    }

    func encodeRateHistory(into writer: inout ByteWriter) {
        let history = valueLists.rateHistory
        writer.put(history.identity, UInt32(history.periods.count))
        for period in history.periods { writer.put(period.startMicroseconds, OwnRates(period.rates.overrides)) }
    }

    mutating func decodeRateHistory(from reader: inout ByteReader) throws(MalformedBytes) {
        let identity = try reader.read(UInt64.self)
        let count = Int(try reader.read(UInt32.self))
        guard 1...Self.ratePeriodsKept ~= count else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) periods of rates")
        }
        var periods: [RateHistory.Period] = []
        for _ in 0..<count {
            let start = try reader.read(Int64.self)
            let rates = ExchangeRates(overrides: try OwnRates(from: &reader).unitsPerEuro)
            periods.append(RateHistory.Period(startMicroseconds: start, rates: rates))
        }
        valueLists.rateHistory = RateHistory(periods: periods, identity: identity)
    }
}
