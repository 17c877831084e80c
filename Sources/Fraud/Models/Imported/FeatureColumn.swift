package import Events
package import Rules

/// A column that `redoubt features` writes and an imported model may read.
///
/// The export and the node both get their values from here, so a model meets in a node what it met in training. Numbers
/// come from the fusion's row, in which each kind of input has its own mark for "unknown". Here that is always NaN.
package struct FeatureColumn: Sendable, Equatable {
    private enum Source: Equatable {
        case feature(Feature)
        case number
        case country, currency
        case text(DeclaredField)
    }

    /// The columns of an export that are no inputs, in their order.
    package enum Fact: String, CaseIterable {
        case transactionID = "transaction_id"
        case reference
        case occurredAt = "occurred_at"
        case decision, score
        case replayedScore = "replayed_score"
        case course, label
        case labelledAt = "labelled_at"
    }

    package let name: String
    /// Its index in the fusion's row; nil if it has none.
    let fusionIndex: Int?
    private let source: Source

    /// The built-in columns, and then one for each of these own fields and counters.
    package static func all(with inputs: [OwnInput]) -> [FeatureColumn] {
        var columns = Feature.allCases.map { Self(name: $0.name, fusionIndex: Int($0.rawValue), source: .feature($0)) }
        let points = FusionColumns.rulesScore
        columns.append(Self(name: FusionColumns.names[points], fusionIndex: points, source: .number))
        columns.append(Self(name: "country", fusionIndex: nil, source: .country))
        columns.append(Self(name: "currency", fusionIndex: nil, source: .currency))
        for (index, input) in inputs.enumerated() {
            guard let source = input.isText ? input.field.map(Source.text) : .number else { continue }
            columns.append(Self(name: input.name, fusionIndex: FusionColumns.count + 2 * index, source: source))
        }
        return columns
    }

    package var isText: Bool {
        switch source {
        case .feature, .number: false
        case .country, .currency, .text: true
        }
    }

    /// NaN if it is unknown.
    package func number(in row: UnsafeBufferPointer<Float>) -> Float {
        guard let fusionIndex else { return .nan }
        let value = row[fusionIndex]
        let isKnown =
            switch source {
            case .feature(.channel): value != 0
            case .feature(.amountZ): row[Int(Feature.userPayments.rawValue)] > 0
            case .feature(.merchantAmountZ): row[Int(Feature.merchantPayments.rawValue)] > 0
            case .feature: value != FeatureVector.unknown
            default: value != OwnInput.unknown
            }
        return isKnown ? value : .nan
    }

    /// Nil if it is unknown.
    package func text(of event: borrowing PaymentEvent) -> String? {
        switch source {
        case .feature, .number: nil
        case .country: event.country.code
        case .currency: event.currency.description
        case .text(let field) where field.type == .country: Self.country(in: field, of: event)?.code
        case .text(let field):
            Self.bytes(in: field, of: event).map {
                String(decoding: field.type.ignoresCase ? $0.lowercased : $0, as: UTF8.self)
            }
        }
    }

    /// The fingerprint of `text(of:)`. It allocates nothing for ASCII.
    func fingerprint(of event: borrowing PaymentEvent) -> UInt64? {
        guard case .text(let field) = source, field.type != .country else {
            return text(of: event).map { RuleNames.fingerprint($0.utf8) }
        }
        guard let bytes = Self.bytes(in: field, of: event) else { return nil }
        return field.type.ignoresCase ? bytes.caselessHash : RuleNames.fingerprint(bytes)
    }

    /// Says that the payment's value raises its score. Own values stay out of the text, because viewers may read it.
    func reason(_ event: PaymentEvent, _ row: UnsafeBufferPointer<Float>) -> String {
        let text = text(of: event)
        let isKnown = isText ? text != nil : !number(in: row).isNaN
        let subject =
            switch source {
            case .feature(.channel) where isKnown: "the channel \(PaymentChannel(rawValue: event.channel)?.name ?? "")"
            case .feature(let feature): "\(feature.words(number(in: row))), which"
            case _ where !isKnown: "the lack of \(name)"
            case .country, .currency: "the \(name) \(text ?? "")"
            case .number, .text: "the value of \(name)"
            }
        return "\(subject) raises the model's score"
    }

    /// False for a text that `text(of:)` never gives.
    func canHold(_ text: String) -> Bool {
        switch source {
        case .feature, .number: false
        case .country: CountryTag(text) != nil
        case .currency: CurrencyTag(text) != nil
        case .text(let field) where field.type == .country: CountryTag(text) != nil
        case .text(let field): !text.isEmpty && (!field.type.ignoresCase || text == text.lowercased())
        }
    }

    private static func country(in field: DeclaredField, of event: borrowing PaymentEvent) -> CountryTag? {
        bytes(in: field, of: event)?.withUnsafeBufferPointer { Country.meant(by: $0) }
    }

    /// An e-mail address gives its domain.
    private static func bytes(in field: DeclaredField, of event: borrowing PaymentEvent) -> ArraySlice<UInt8>? {
        guard let text = event.texts?[field: field.nameBytes] else { return nil }
        guard field.type == .email, let at = text.lastIndex(of: UInt8(ascii: "@")) else { return text }
        return at + 1 < text.endIndex ? text[(at + 1)...] : nil
    }
}
