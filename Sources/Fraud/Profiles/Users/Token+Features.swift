import Events

/// Quantises a payment's features. `TokenField` defines each field and its scale.
extension Token {
    /// The steps of a field for each doubling of its value.
    private static let ratioStepsPerDoubling: Float = 16
    private static let amountStepsPerDoubling: Float = 9
    static let gapStepsPerDoubling: Float = 4
    private static let otherCountryStepsPerDoubling: Float = 6
    /// The steps of the linear fields.
    private static let stepsPerDeviation: Float = 16
    private static let stepsPerShare: Float = 100
    private static let stepsPerFraud: Float = 8
    private static let stepsPerDay: Float = 4
    /// Smaller ratios count as this one, because zero has no logarithm.
    private static let minimumRatio: Float = 0.001

    init(_ features: borrowing FeatureVector, _ novelty: UserNovelty) {
        self = .zero
        let ratio = features[.ratioToMean]
        if ratio >= 0 {
            set(.amountRatio, Self.ratioStepsPerDoubling * Mathematics.log2(Swift.max(ratio, Self.minimumRatio)))
        }
        set(.amount, Self.amountStepsPerDoubling * Mathematics.log2(1 + features[.amount]))
        set(.gap, Self.logarithm(features[.gapSeconds], steps: Self.gapStepsPerDoubling))
        set(.hour, features[.hour])
        set(.weekday, features[.weekday])
        self[TokenField.country.rawValue] = novelty.country
        self[TokenField.currency.rawValue] = novelty.currency
        set(.channel, Swift.min(features[.channel], Float(Attempt.maximumChannel)))
        self[TokenField.device.rawValue] = novelty.device
        self[TokenField.merchant.rawValue] = novelty.merchant
        let hours = features[.hoursSinceOtherCountry]
        set(.otherCountry, hours < 0 ? -1 : Self.logarithm(hours * 60, steps: Self.otherCountryStepsPerDoubling))
        set(.merchantAmount, Self.stepsPerDeviation * features[.merchantAmountZ])
        let fraudShare = features[.merchantFraudShare7d]
        set(.merchantFraudShare, fraudShare * (fraudShare < 0 ? 1 : Self.stepsPerShare))
        set(.merchantRun, Self.stepsPerFraud * features[.runUnexplained])
        set(.merchantGenuineAge, Self.quarterDays(features[.daysSinceGenuine]))
        set(.merchantRunAge, Self.quarterDays(features[.daysSinceRunStart]))
    }

    private mutating func set(_ field: TokenField, _ value: Float) {
        self[field.rawValue] = TokenField.quantised(value)
    }

    /// steps · log2(1 + value), or -1 if unknown.
    private static func logarithm(_ value: Float, steps: Float) -> Float {
        value < 0 ? -1 : steps * Mathematics.log2(1 + value)
    }

    private static func quarterDays(_ days: Float) -> Float { days < 0 ? -1 : stepsPerDay * days }
}
