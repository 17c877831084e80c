/// Minor units as decimal text.
public enum MinorUnits {
    /// "4210.00", or grouped "4,210.00"; `exponent` decimals. `units` is not negative.
    public static func text(_ units: Int64, exponent: UInt8, grouped: Bool) -> String {
        precondition(units >= 0, "amounts are not negative")
        let scale = powersOfTen[Int(exponent)]
        let (whole, fraction) = units.quotientAndRemainder(dividingBy: scale)
        var text = grouped ? groupedByThousands(whole) : String(whole)
        if exponent > 0 {
            let digits = String(fraction)
            text += "." + String(repeating: "0", count: Int(exponent) - digits.utf8.count) + digits
        }
        return text
    }

    /// 10^0 ... 10^4: minor units in one unit of a currency with that exponent.
    package static let powersOfTen: [Int64] = [1, 10, 100, 1000, 10_000]

    private static func groupedByThousands(_ number: Int64) -> String {
        let digits = Array(String(number).utf8)
        var text: [UInt8] = []
        for (position, digit) in digits.enumerated() {
            if position > 0, (digits.count - position).isMultiple(of: 3) { text.append(UInt8(ascii: ",")) }
            text.append(digit)
        }
        return String(decoding: text, as: UTF8.self)
    }
}

/// How many units of a currency are about one euro. These are orders of magnitude, not exchange rates, so that features
/// do not depend on the day. One unit of other currencies counts as one euro.
package enum CurrencyScale {
    package static func unitsPerEuro(_ currency: CurrencyTag) -> Double {
        let tag = currency.rawValue
        // EUR, USD and GBP are the most frequent.
        if tag == 0x45_5552 || tag == 0x55_5344 || tag == 0x47_4250 { return 1 }
        var low = 0
        var high = table.count
        while low < high {
            let middle = (low + high) / 2
            if table[middle].tag < tag { low = middle + 1 } else { high = middle }
        }
        return low < table.count && table[low].tag == tag ? table[low].units : 1
    }

    private static let table: [(tag: UInt32, units: Double)] = units.map { (CurrencyTag($0.key)!.rawValue, $0.value) }
        .sorted { $0.tag < $1.tag }

    private static let units: KeyValuePairs<String, Double> = [
        "ADP": 170, "AED": 4, "ALL": 100, "AMD": 400, "AOA": 1000, "ARS": 1500, "ATS": 14, "AZM": 5500, "BDT": 130,
        "BEF": 40, "BGL": 2000, "BGN": 2, "BHD": 0.4, "BRL": 6, "BYR": 20_000, "CLP": 1000, "CNY": 8, "COP": 4500,
        "CRC": 600, "CSD": 80, "CSK": 35, "CZK": 25, "DEM": 2, "DKK": 7, "DOP": 70, "DZD": 150, "ECS": 25_000,
        "EEK": 16, "EGP": 50, "ESP": 170, "FIM": 6, "FRF": 7, "GEL": 3, "GHC": 13_000, "GHS": 13, "GNF": 10_000,
        "GRD": 340, "HKD": 9, "HRK": 8, "HUF": 400, "IDR": 18_000, "ILS": 4, "INR": 100, "IQD": 1500, "IRR": 50_000,
        "ISK": 150, "ITL": 1900, "JMD": 180, "JPY": 160, "KES": 150, "KHR": 4500, "KRW": 1600, "KWD": 0.3, "KZT": 550,
        "LAK": 25_000, "LBP": 100_000, "LKR": 350, "LTL": 3, "LUF": 40, "MAD": 11, "MDL": 20, "MGA": 5000,
        "MGF": 10_000, "MKD": 60, "MMK": 2500, "MNT": 4000, "MRO": 420, "MWK": 2000, "MXN": 20, "MXP": 3500, "MYR": 5,
        "MZM": 33_000, "NGN": 1800, "NLG": 2, "NOK": 11, "NPR": 150, "OMR": 0.4, "PEN": 4, "PHP": 65, "PKR": 320,
        "PLN": 4, "PLZ": 30_000, "PTE": 200, "PYG": 8000, "QAR": 4, "ROL": 36_000, "RON": 5, "RSD": 120, "RUB": 100,
        "RUR": 35, "RWF": 1600, "SAR": 4, "SDD": 250, "SEK": 11, "SIT": 240, "SKK": 30, "SLL": 20_000, "SRG": 3000,
        "STD": 25_000, "SYP": 14_000, "THB": 40, "TMM": 20_000, "TND": 3, "TRL": 1_600_000, "TRY": 45, "TWD": 35,
        "TZS": 3000, "UAH": 45, "UGX": 4200, "UYU": 45, "UZS": 14_000, "VEB": 3000, "VND": 29_000, "XAF": 650,
        "XOF": 650, "YER": 280, "YUM": 60, "ZAR": 20, "ZMK": 6500, "ZMW": 30,
    ]
}

extension CurrencyTag {
    /// See `CurrencyScale`.
    package var roughUnitsPerEuro: Double { CurrencyScale.unitsPerEuro(self) }
}

extension PaymentEvent {
    /// The amount in approximate euros: see `CurrencyScale`.
    public var amountEuros: Double { Self.roughEuros(amountMinor, exponent: minorUnitExponent, in: currency) }

    package static func roughEuros(_ minorUnits: Int64, exponent: UInt8, in currency: CurrencyTag) -> Double {
        Double(minorUnits) / (unitScale(exponent) * CurrencyScale.unitsPerEuro(currency))
    }

    static func unitScale(_ exponent: UInt8) -> Double {
        switch exponent {
        case 0: 1
        case 1: 10
        case 2: 100
        case 3: 1000
        default: 10_000
        }
    }
}
