/// The names that conditions may use.
package enum RuleVocabulary {
    /// The fields of a payment.
    static let fields: [(name: String, type: RuleType, operation: RuleInstruction.Operation?)] = [
        ("amount", .money, .amount), ("currency", .currency, .currency), ("country", .country, .country),
        ("channel", .channel, .channel), ("hour", .number, .hour), ("weekday", .weekday, .weekday),
        ("user", .key(.user), nil), ("merchant", .key(.merchant), nil), ("device", .key(.device), nil),
        ("kind", .choice(.kind), .kind), ("outcome", .choice(.outcome), .outcome),
        ("decision", .choice(.decision), .decision), ("label", .choice(.label), .label),
        ("course", .choice(.course), .course),
    ]

    static let texts: [(name: String, part: PaymentTexts.Part, type: FieldType)] = [
        ("ip", .ip, .ip), ("location", .location, .text), ("merchant_name", .merchant, .text),
        ("reference", .reference, .id), ("outcome_code", .outcomeCode, .text),
    ]

    static let scores: [(name: String, operation: RuleInstruction.Operation)] = [
        ("model.probability", .probability), ("model.forest", .forestScore), ("model.transformer", .transformerScore),
    ]

    static let functions: [(name: String, arguments: Int)] = [
        ("known", 1), ("fallback", 2), ("min", 2), ("max", 2), ("abs", 1), ("distance", 4), ("domain", 1),
        ("network", 1), ("prefix", 2), ("suffix", 2), ("length", 1), ("local_hour", 1), ("local_weekday", 1),
    ]

    /// The functions that give a part of a text.
    static let cuts = ["domain", "network", "prefix", "suffix"]

    static let keywords = ["and", "or", "not", "in", "list", "true", "false"]

    static let weekdays = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]

    /// All names, to suggest one for a misspelt name.
    package static func names(tables: [String]) -> [String] {
        fields.map(\.name) + Feature.allCases.map(\.name) + scores.map(\.name) + tables.map { "amounts.\($0)" }
            + functions.map(\.name) + texts.map(\.name)
    }

    /// Features that are never unknown: -1 is a normal value.
    static let signedFeatures: Set<Feature> = [.amountZ, .merchantAmountZ]

    /// Features that are 1 or 0 and can be used as conditions.
    static let flags: Set<Feature> = [
        .isWeekend, .isNight, .merchantIsNew, .countryIsNew, .countryChanged, .deviceIsNew, .deviceChanged,
        .currencyIsNew, .currencyChanged, .channelIsNew, .isPayout, .accountDeviceIsNew, .payeeIsNew,
    ]

    static let features: [String: Feature] = Dictionary(
        uniqueKeysWithValues: Feature.allCases.map { ($0.name, $0) })
}

/// A value that is one of a few words.
enum RuleChoice: Sendable {
    case kind, outcome, decision, label, course

    /// With the numbers that the machine has for them.
    var words: [(name: String, number: UInt8)] {
        switch self {
        case .kind: EventKind.allCases.map { ($0.name, $0.rawValue) }
        case .outcome: PaymentOutcome.allCases.map { ($0.name, $0.rawValue) }
        case .decision: Decision.allCases.map { ($0.name, $0.rawValue) }
        case .course: Course.allCases.map { ($0.name, $0.rawValue) }
        case .label: Verdict.allCases.map { ($0.name, $0.rawValue) }
        }
    }

    func number(of name: String) -> UInt8? {
        self == .outcome ? PaymentOutcome(name: name)?.rawValue : words.first { $0.name == name }?.number
    }
}

/// Names of rules, lists, counters and tables of amounts.
package enum RuleNames {
    package static let maximumLength = 64

    /// 1 to 64 of a-z, 0-9 and _, beginning with a letter.
    package static func isValid(_ name: some StringProtocol) -> Bool {
        let letters = name.utf8
        guard 1...maximumLength ~= letters.count, let first = letters.first else { return false }
        return UInt8(ascii: "a")...UInt8(ascii: "z") ~= first
            && letters.allSatisfy {
                UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
                    || $0 == UInt8(ascii: "_")
            }
    }

    /// FNV-1a over the bytes, 64 bits. Source: Fowler, Noll, Vo, "The FNV non-cryptographic hash algorithm".
    package static func fingerprint(_ bytes: some Sequence<UInt8>) -> UInt64 {
        let start: UInt64 = 0xCBF2_9CE4_8422_2325
        func add(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        // Where this function is not specialised, a loop over an unknown sequence is far too slow for a whole model.
        return bytes.withContiguousStorageIfAvailable { $0.reduce(start, add) } ?? bytes.reduce(start, add)
    }

    /// The fingerprint as 16 hexadecimal digits.
    static func fingerprintText(_ bytes: some Sequence<UInt8>) -> String {
        let digits = String(fingerprint(bytes), radix: 16)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }

    /// Text for error messages: at most 40 characters, without control characters.
    package static func excerpt(_ text: some StringProtocol) -> String {
        var kept = ""
        for scalar in text.unicodeScalars.prefix(40) {
            kept.unicodeScalars.append(scalar.properties.generalCategory == .control ? "?" : scalar)
        }
        return text.unicodeScalars.count > 40 ? kept + "…" : kept
    }

    /// The known name that is most similar to a misspelt one. The Damerau-Levenshtein distance (optimal string
    /// alignment) may be 1 or a third of the length.
    package static func nearest(to name: some StringProtocol, among known: some Sequence<String>) -> String? {
        let wanted = Array(name.lowercased().utf8.prefix(maximumLength))
        let limit = max(1, wanted.count / 3)
        var best: (name: String, distance: Int)?
        for candidate in known {
            let distance = distance(wanted, Array(candidate.utf8))
            if distance <= limit, distance < (best?.distance ?? Int.max) { best = (candidate, distance) }
        }
        return best?.name
    }

    private static func distance(_ a: [UInt8], _ b: [UInt8]) -> Int {
        var beforeLast = [Int](repeating: 0, count: b.count + 1)
        var last = Array(0...b.count)
        for i in 0..<a.count {
            var row = [i + 1]
            row.reserveCapacity(b.count + 1)
            for j in 0..<b.count {
                var cost = min(last[j] + (a[i] == b[j] ? 0 : 1), last[j + 1] + 1, row[j] + 1)
                if i > 0, j > 0, a[i] == b[j - 1], a[i - 1] == b[j] { cost = min(cost, beforeLast[j - 1] + 1) }
                row.append(cost)
            }
            beforeLast = last
            last = row
        }
        return last[b.count]
    }
}

/// Numbers as text, for rules' reasons. The text is short for any value.
enum RuleText {
    /// Up to three decimals, thousands grouped, without trailing zeros: "1,234.5".
    static func plain(_ value: Double) -> String { signed(value) { trimmed(thousandths($0)) } }

    /// "12.3 times".
    static func times(_ value: Double) -> String { signed(value) { Words.times($0) } }

    /// "93.1%".
    static func percent(_ value: Double) -> String { signed(value * 100) { "\(trimmed(tenths($0)))%" } }

    /// Seconds as "2 hours".
    static func duration(_ value: Double) -> String { signed(value) { Words.duration(Int64($0.rounded())) } }

    /// Major units of the event's currency: "4,210.00 EUR".
    static func money(_ value: Double, _ event: PaymentEvent) -> String {
        money(value, in: event.currency, exponent: event.minorUnitExponent)
    }

    static func money(_ value: Double, in currency: CurrencyTag, exponent: UInt8? = nil) -> String {
        let exponent = exponent ?? currency.exponent ?? 2
        let amount = signed(value) {
            let minor = min(($0 * Double(MinorUnits.powersOfTen[Int(exponent)])).rounded(), largest)
            return MinorUnits.text(Int64(minor), exponent: exponent, grouped: true)
        }
        return value.isNaN || currency == .noMoney ? amount : "\(amount) \(currency)"
    }

    /// Exact as a Double, and fits in an Int64 even when multiplied by 1000.
    private static let largest = 1e15

    private static func signed(_ value: Double, _ magnitude: (Double) -> String) -> String {
        if value.isNaN { return "unknown" }
        let text = magnitude(min(abs(value), largest))
        // Zero has no sign.
        let isZero = !text.utf8.contains { UInt8(ascii: "1")...UInt8(ascii: "9") ~= $0 }
        return value < 0 && !isZero ? "-\(text)" : text
    }

    private static func thousandths(_ value: Double) -> String {
        MinorUnits.text(Int64((value * 1000).rounded()), exponent: 3, grouped: true)
    }

    private static func tenths(_ value: Double) -> String {
        MinorUnits.text(Int64((value * 10).rounded()), exponent: 1, grouped: true)
    }

    private static func trimmed(_ decimal: String) -> String {
        var text = decimal
        while text.last == "0" { text.removeLast() }
        if text.last == "." { text.removeLast() }
        return text
    }
}

/// An error or a warning in a text of rules.
public struct RuleError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Counted from 1.
    public let line: Int
    /// In characters, counted from 1; nil if only the line is known.
    public let column: Int?
    public let reason: String

    public init(line: Int, column: Int? = nil, reason: String) {
        self.line = line
        self.column = column
        self.reason = reason
    }

    public var description: String {
        column.map { "line \(line), column \($0): \(reason)" } ?? "line \(line): \(reason)"
    }
}
