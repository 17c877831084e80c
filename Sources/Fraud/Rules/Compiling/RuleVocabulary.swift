package import Events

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
    package static let signedFeatures: Set<Feature> = [.amountZ, .merchantAmountZ]

    /// Features that are 1 or 0 and can be used as conditions.
    package static let flags: Set<Feature> = [
        .isWeekend, .isNight, .merchantIsNew, .countryIsNew, .countryChanged, .deviceIsNew, .deviceChanged,
        .currencyIsNew, .currencyChanged, .channelIsNew, .isPayout, .accountDeviceIsNew, .payeeIsNew, .isRenewal,
    ]

    static let features: [String: Feature] = Dictionary(
        uniqueKeysWithValues: Feature.allCases.map { ($0.name, $0) })
}

/// A value that is one of a few words.
package enum RuleChoice: Sendable {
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
