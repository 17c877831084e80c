public import Basics

/// The order in which payments compete for the alert budget.
public enum AlertRanking: UInt8, Sendable, CaseIterable, ByteCodable {
    /// Finds the most frauds.
    case probability
    /// The probability times the amount, which finds the most money. From version 0.4 on.
    case expectedLoss

    /// That of a new cluster.
    public static let standard = AlertRanking.expectedLoss

    /// As the API spells it.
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
