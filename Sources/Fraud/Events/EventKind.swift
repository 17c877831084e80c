public import Basics

/// What happened. Rules and counters see all kinds.
public enum EventKind: UInt8, Sendable, CaseIterable, ByteCodable {
    case payment, refund, incoming, payout, login, signup, accountChange

    /// As the API and the rules spell it.
    public var name: String {
        switch self {
        case .payment: "payment"
        case .refund: "refund"
        case .incoming: "incoming"
        case .payout: "payout"
        case .login: "login"
        case .signup: "signup"
        case .accountChange: "account_change"
        }
    }

    public init?(name: some StringProtocol) {
        guard let kind = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = kind
    }

    public var movesMoney: Bool { rawValue <= Self.payout.rawValue }

    /// Money leaves the customer's account. Models score these kinds, and learn from them.
    public var isScored: Bool { self == .payment || self == .payout }

    /// The customer's `AccountProfile` counts it. The `UserProfile` counts only payments.
    package var isOfAccount: Bool { self != .payment && self != .refund }
}

/// What the issuer, the bank or the application made of an attempt.
public enum PaymentOutcome: UInt8, Sendable, CaseIterable, ByteCodable {
    case authorised = 1
    case declined

    /// As the API and the rules spell it.
    public var name: String { self == .authorised ? "authorised" : "declined" }

    public init?(name: some StringProtocol) {
        switch name {
        case "authorised", "authorized": self = .authorised
        case "declined": self = .declined
        default: return nil
        }
    }
}
