public import Basics

/// The order in which payments compete for the alert budget.
public enum AlertRanking: UInt8, Sendable, CaseIterable, ByteCodable {
    /// The probability of fraud, which finds the most frauds.
    case probability
    /// The probability times the amount, which finds the most money.
    case expectedLoss

    /// The ranking of a new cluster.
    public static let standard = AlertRanking.expectedLoss

    /// The name in the API.
    public var name: String {
        switch self {
        case .probability: "probability"
        case .expectedLoss: "expected_loss"
        }
    }

    public init?(name: some StringProtocol) {
        guard let ranking = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = ranking
    }
}
