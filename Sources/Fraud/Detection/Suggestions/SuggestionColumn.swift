import Events
import Rules

/// A value that a suggested rule may ask about.
struct SuggestionColumn {
    enum Source {
        case feature(Feature)
        case counter(Int, longestSeconds: Double?)
        case field(DeclaredField)
        case text(TextOperand)
        case country, currency, channel
    }

    enum Kind { case number, flag, category }

    /// The highest limit for a column that has no ceiling of its own.
    private static let defaultCeiling = 1e15
    /// A longer text is not used as a category.
    private static let maximumWordBytes = 40

    /// The column's name in a rule.
    let name: String
    let kind: Kind
    let source: Source

    /// Ids, IP addresses and whole e-mail addresses are left out, because rules are not encrypted.
    static func all(in rules: RuleProgram) -> [Self] {
        var columns = Feature.allCases.filter { $0 != .weekday && $0 != .channel }.map { feature in
            Self(
                name: feature == .amount ? "feature.amount" : feature.name,
                kind: RuleVocabulary.flags.contains(feature) ? .flag : .number, source: .feature(feature))
        }
        func add(_ name: String, _ kind: Kind, _ source: Source) {
            columns.append(Self(name: name, kind: kind, source: source))
        }
        add("country", .category, .country)
        add("currency", .category, .currency)
        add("channel", .category, .channel)
        for field in rules.fields {
            let name = "fields.\(field.name)"
            let text = TextOperand(.field(field.nameBytes), field.type)
            switch field.type {
            case .number: add(name, .number, .field(field))
            case .boolean: add(name, .flag, .field(field))
            case .country: add(name, .category, .field(field))
            case .text: add(name, .category, .text(text))
            case .email: add("domain(\(name))", .category, .text(TextOperand(.domain(text), .text)))
            case .id, .ip: break
            }
        }
        for (name, index) in rules.counterNames.sorted(by: { $0.key < $1.key }) {
            add("counters.\(name)", .number, .counter(index, longestSeconds: rules.counters[index].longestSeconds))
        }
        return columns
    }

    /// The highest number that a rule may compare the column with.
    var ceiling: Double {
        if case .feature(let feature) = source, let ceiling = feature.ceiling { return ceiling.value }
        if case .counter(_, let seconds?) = source { return seconds.nextDown }
        return Self.defaultCeiling
    }

    /// The column's value as a number, or NaN if it is unknown.
    func number(in context: RuleContext) -> Float {
        switch source {
        case .feature(let feature):
            let value = context.features[feature]
            return value == FeatureVector.unknown && !RuleVocabulary.signedFeatures.contains(feature) ? .nan : value
        case .counter(let index, _): return index < context.counts.count ? Float(context.counts[index]) : .nan
        case .field(let field): return Float(TextTest.value(field).value(context.event.texts, context.lists))
        case .text, .country, .currency, .channel: return .nan
        }
    }

    /// A category as rules write it; nil if it is unknown, or if it is not a short and plain text.
    func word(in context: RuleContext) -> String? {
        switch source {
        case .country: return context.event.country.code
        case .currency: return context.event.currency.description
        case .channel: return PaymentChannel(rawValue: context.event.channel)?.name
        case .field: return UInt16(exactly: number(in: context)).flatMap { CountryTag(rawValue: $0).code }
        case .text(let operand):
            guard let bytes = context.event.texts.flatMap(operand.text), bytes.count <= Self.maximumWordBytes else {
                return nil
            }
            let text = String(decoding: bytes, as: UTF8.self)
            let isPlain = text.unicodeScalars.allSatisfy {
                $0.properties.isAlphabetic || "0123456789 _-./".unicodeScalars.contains($0)
            }
            return isPlain ? "\"\(text)\"" : nil
        case .feature, .counter: return nil
        }
    }
}
