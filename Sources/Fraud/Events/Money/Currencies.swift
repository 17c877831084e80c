/// The currencies of ISO 4217 that have a minor unit.
extension CurrencyTag {
    /// Decimals of the minor unit: 0 (JPY), 2 (EUR), 3 (KWD) or 4 (CLF). Nil: no such currency.
    public var exponent: UInt8? { CurrencyTable.entry(of: self).map { $0 & ~CurrencyTable.ended } }

    /// Whether payments in this currency ended long ago: see `lastYear`.
    public var hasEnded: Bool { (CurrencyTable.entry(of: self) ?? 0) & CurrencyTable.ended != 0 }

    /// The last year with payments in a currency that has ended.
    public var lastYear: Int? { CurrencyTable.lastYears[self] }

    /// All of them, by code.
    public static let all = CurrencyTable.exponents.keys.sorted { $0.rawValue < $1.rawValue }

    /// The currency of a code, in any case. Throws what was meant by anything else.
    package static func named(_ code: String) throws(UnknownCode) -> CurrencyTag {
        let capitals = code.uppercased()
        if let tag = CurrencyTag(capitals), tag.exponent != nil { return tag }
        throw UnknownCode(
            code: code, standard: "currency code of ISO 4217", hint: CurrencyTable.hint(capitals))
    }
}

private enum CurrencyTable {
    /// Marks currencies that have ended.
    static let ended: UInt8 = 0x80
    private static let unknown: UInt8 = 0xFF

    /// The exponent and the mark. Nil: unknown.
    static func entry(of tag: CurrencyTag) -> UInt8? {
        guard let position = position(of: tag), entries[position] != unknown else { return nil }
        return entries[position]
    }

    /// One place for each of the 26³ codes, so that a look-up is one load.
    private static let entries: [UInt8] = {
        var table = [UInt8](repeating: unknown, count: 26 * 26 * 26)
        for (tag, exponent) in exponents {
            table[position(of: tag)!] = exponent | (lastYears[tag] == nil ? 0 : ended)
        }
        return table
    }()

    private static func position(of tag: CurrencyTag) -> Int? {
        let first = UInt8(ascii: "A")
        guard tag.rawValue >> 24 == 0 else { return nil }
        var position = 0
        for place in 0..<3 {
            let letter = UInt8(truncatingIfNeeded: tag.rawValue >> UInt32(16 - 8 * place)) &- first
            guard letter < 26 else { return nil }
            position = position * 26 + Int(letter)
        }
        return position
    }

    static func hint(_ code: String) -> String {
        if let (name, meant) = otherNames[code] { return "; \(name) is \(meant)" }
        // Of several that are as similar, the most frequent.
        let known = ["eur", "usd", "gbp", "jpy", "cny", "inr", "chf"] + CurrencyTag.all.map { "\($0)".lowercased() }
        return RuleNames.nearest(to: code, among: known).map { "; did you mean \($0.uppercased())?" } ?? ""
    }

    private static let otherNames: [String: (name: String, code: String)] = [
        "RMB": ("the Chinese yuan", "CNY"), "CNH": ("the Chinese yuan", "CNY"), "YUAN": ("the Chinese yuan", "CNY"),
        "EURO": ("the euro", "EUR"), "€": ("the euro", "EUR"), "$": ("the US dollar", "USD"),
        "US$": ("the US dollar", "USD"), "DOLLAR": ("the US dollar", "USD"), "£": ("the pound sterling", "GBP"),
        "UKP": ("the pound sterling", "GBP"), "STG": ("the pound sterling", "GBP"), "YEN": ("the yen", "JPY"),
        "¥": ("the yen", "JPY"), "NTD": ("the new Taiwan dollar", "TWD"), "WON": ("the South Korean won", "KRW"),
        "SFR": ("the Swiss franc", "CHF"), "NIS": ("the new Israeli shekel", "ILS"),
        "KSH": ("the Kenyan shilling", "KES"), "TL": ("the Turkish lira", "TRY"),
    ]

    static let exponents: [CurrencyTag: UInt8] = {
        var exponents: [CurrencyTag: UInt8] = [:]
        for tag in lastYears.keys { exponents[tag] = 2 }
        for (exponent, codes) in codesByExponent {
            for code in codes.split(separator: " ") { exponents[CurrencyTag(code)!] = exponent }
        }
        return exponents
    }()

    /// Metals, bond units and test codes have no minor unit and are left out.
    private static let codesByExponent: [(UInt8, String)] = [
        (
            0,
            """
            ADP BIF BYR CLP DJF ESP GNF ISK ITL JPY KMF KRW LUF MGF PYG RWF TRL UGX UYI VND VUV XAF XOF XPF
            """
        ),
        (
            2,
            """
            AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF \
            CHE CHF CHW CNY COP COU CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD \
            HKD HNL HTG HUF IDR ILS INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT \
            MOP MRU MUR MVR MWK MXN MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR \
            SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD USN UYU \
            UZS VED VES WST XAD XCD XCG YER ZAR ZMW ZWG
            """
        ),
        (3, "BHD IQD JOD KWD LYD OMR TND"),
        (4, "CLF UYW"),
    ]

    /// Currencies that ended since 1990. ANG and BGN, which ended in 2025 and 2026, are not among them yet: late records
    /// still carry them. An exponent that is not named above is 2.
    static let lastYears: [CurrencyTag: Int] = {
        let byYear: KeyValuePairs = [
            1990: "BRN DDM YUD", 1991: "AOK NIC PEI", 1992: "ARA SUR", 1993: "BRE CSK LTT MDC MKN MXP UYP YUR",
            1994: "BRR LVR ZRZ", 1995: "GEK HRD YUN", 1996: "UAK YDD", 1997: "BAD BAN GWP PLZ", 1998: "SDP",
            1999: "ZRN", 2000: "AON AOR ECS", 2001: "BYB TJR",
            2002: "ADP AFA ATS BEF DEM ESP FIM FRF GRD IEP ITL LUF NLG PTE TPE", 2003: "BGL SRG YUM", 2004: "MGF RUR",
            2005: "ROL TRL", 2006: "AZM CSD MZM", 2007: "GHC SDD SIT", 2008: "CYP MTL VEB ZWD", 2009: "SKK TMM ZWR",
            2011: "EEK", 2013: "ZMK", 2014: "LVL", 2015: "LTL", 2017: "BYR", 2018: "MRO STD VEF", 2021: "CUC",
            2023: "HRK", 2024: "SLL ZWL",
        ]
        var years: [CurrencyTag: Int] = [:]
        for (year, codes) in byYear {
            for code in codes.split(separator: " ") { years[CurrencyTag(code)!] = year }
        }
        return years
    }()
}
