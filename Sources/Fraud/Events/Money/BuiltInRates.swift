extension ExchangeRates {
    /// Units for one euro: round estimates for 2025, and for a withdrawn currency the order of magnitude at its end.
    ///
    /// Counters of all nodes convert with these numbers, so other numbers need a new cluster version.
    static let builtInUnits: KeyValuePairs<String, Double> = [
        "ADP": 166.386, "AED": 4.2, "AFA": 43_000, "AFN": 80, "ALL": 100, "AMD": 440, "ANG": 2.06, "AOA": 1050,
        "AOK": 40, "AON": 5_500_000_000, "AOR": 5_500_000, "ARA": 13_000, "ARS": 1500, "ATS": 13.7603, "AUD": 1.75,
        "AWG": 2.06, "AZM": 5500, "AZN": 1.95, "BAD": 200, "BAM": 1.95583, "BAN": 200, "BBD": 2.3, "BDT": 140,
        "BEF": 40.3399, "BGL": 2000, "BGN": 1.95583, "BHD": 0.43, "BIF": 3400, "BMD": 1.15, "BND": 1.5, "BOB": 8,
        "BOV": 2.8, "BRE": 80_000, "BRL": 6.3, "BRN": 50, "BRR": 3300, "BSD": 1.15, "BTN": 100, "BWP": 15.5,
        "BYB": 1_000_000, "BYN": 3.6, "BYR": 20_000, "BZD": 2.3, "CAD": 1.6, "CDF": 3000, "CHE": 1, "CHF": 0.94,
        "CHW": 0.94, "CLF": 0.028, "CLP": 1100, "CNY": 8.2, "COP": 4500, "COU": 11.5, "CRC": 580, "CSD": 80, "CSK": 35,
        "CUC": 1.15, "CUP": 28, "CVE": 110.265, "CYP": 0.585274, "CZK": 25, "DDM": 4, "DEM": 1.95583, "DJF": 205,
        "DKK": 7.46, "DOP": 70, "DZD": 150, "ECS": 25_000, "EEK": 15.6466, "EGP": 56, "ERN": 17, "ESP": 166.386,
        "ETB": 160, "EUR": 1, "FIM": 5.94573, "FJD": 2.6, "FKP": 0.86, "FRF": 6.55957, "GBP": 0.86, "GEK": 1_700_000,
        "GEL": 3.1, "GHC": 13_000, "GHS": 13, "GIP": 0.86, "GMD": 83, "GNF": 10_000, "GRD": 340.75, "GTQ": 8.8,
        "GWP": 43_000, "GYD": 240, "HKD": 9, "HNL": 30, "HRD": 7000, "HRK": 7.5345, "HTG": 150, "HUF": 400,
        "IDR": 19_000, "IEP": 0.787564, "ILS": 3.9, "INR": 100, "IQD": 1500, "IRR": 50_000, "ISK": 145, "ITL": 1936.27,
        "JMD": 180, "JOD": 0.82, "JPY": 170, "KES": 150, "KGS": 100, "KHR": 4500, "KMF": 491.968, "KPW": 1000,
        "KRW": 1600, "KWD": 0.35, "KYD": 0.95, "KZT": 600, "LAK": 25_000, "LBP": 100_000, "LKR": 350, "LRD": 220,
        "LSL": 20, "LTL": 3.4528, "LTT": 500, "LUF": 40.3399, "LVL": 0.702804, "LVR": 140, "LYD": 6.2, "MAD": 10.6,
        "MDC": 4000, "MDL": 20, "MGA": 5000, "MGF": 10_000, "MKD": 61.5, "MKN": 2700, "MMK": 2500, "MNT": 4000,
        "MOP": 9.2, "MRO": 420, "MRU": 46, "MTL": 0.4293, "MUR": 52, "MVR": 17.7, "MWK": 2000, "MXN": 21.5, "MXP": 3500,
        "MXV": 2.5, "MYR": 4.9, "MZM": 33_000, "MZN": 73, "NAD": 20, "NGN": 1800, "NIC": 6_000_000, "NIO": 42,
        "NLG": 2.20371, "NOK": 11.7, "NPR": 160, "NZD": 1.95, "OMR": 0.44, "PAB": 1.15, "PEI": 1_000_000, "PEN": 4,
        "PGK": 4.8, "PHP": 65, "PKR": 320, "PLN": 4.25, "PLZ": 30_000, "PTE": 200.482, "PYG": 8000, "QAR": 4.2,
        "ROL": 36_000, "RON": 5, "RSD": 117, "RUB": 95, "RUR": 35, "RWF": 1600, "SAR": 4.3, "SBD": 9.5, "SCR": 16.5,
        "SDD": 250, "SDG": 700, "SDP": 2200, "SEK": 11, "SGD": 1.5, "SHP": 0.86, "SIT": 239.64, "SKK": 30.126,
        "SLE": 26, "SLL": 20_000, "SOS": 660, "SRD": 43, "SRG": 3000, "SSP": 5200, "STD": 25_000, "STN": 24.5,
        "SUR": 200, "SVC": 10, "SYP": 14_000, "SZL": 20, "THB": 37, "TJR": 2000, "TJS": 11, "TMM": 20_000, "TMT": 4,
        "TND": 3.4, "TOP": 2.7, "TPE": 200.482, "TRL": 1_600_000, "TRY": 45, "TTD": 7.8, "TWD": 35, "TZS": 3000,
        "UAH": 48, "UAK": 220_000, "UGX": 4200, "USD": 1.15, "USN": 1.15, "UYI": 7, "UYP": 4300, "UYU": 45,
        "UYW": 0.026, "UZS": 14_000, "VEB": 3000, "VED": 200, "VEF": 290_000, "VES": 200, "VND": 29_000, "VUV": 138,
        "WST": 3.15, "XAD": 0.28, "XAF": 655.957, "XCD": 3.1, "XCG": 2.06, "XOF": 655.957, "XPF": 119.332, "YDD": 5,
        "YER": 280, "YUD": 140_000, "YUM": 60, "YUN": 400, "YUR": 1_000_000, "ZAR": 20, "ZMK": 6500, "ZMW": 30,
        "ZRN": 270_000, "ZRZ": 10_000_000, "ZWD": 45_000, "ZWG": 31, "ZWL": 33_000, "ZWR": 1_000_000_000,
    ]
}
