import Events
import Yams

/// A profile has a fixed size, so some of its counts are estimates or have a ceiling. That is enough for models. A rule
/// gets the true number from a counter, or is refused if it asks for more than the ceiling.
extension Feature {
    /// The counter that rules get in its place; nil if they get the profile's number.
    func counter(in language: RuleLanguage) -> RuleDocument.Counter? {
        var entries: [String: String]
        switch self {
        case .count24h, .count7d, .count30d: entries = ["by": "user"]
        case .sum24h, .sum7d, .sum30d: entries = ["by": "user", "sum": "amount"]
        case .distinctMerchants24h: entries = ["by": "user", "distinct": "merchant"]
        case .merchantCount1h, .merchantCount1d, .merchantCount7d, .merchantCount30d: entries = ["by": "merchant"]
        default: return nil
        }
        if language == .current, isInEuros { entries["in"] = "EUR" }
        let common = ["where": "kind == payment", "within": window]
        return RuleDocument.Counter(
            name: name, node: Node(name), entries: entries.merging(common) { own, _ in own }.mapValues { Node($0) })
    }

    var isInEuros: Bool { unitNote == Feature.amount.unitNote }

    /// A profile's count is one above the ceiling when the present customer is not among those that it keeps.
    var countsCustomersOfOrigin: Bool {
        [.deviceUsers, .ipUsers, .networkUsers, .deviceLinkedFrauds, .ipLinkedFrauds, .networkLinkedFrauds].contains(
            self)
    }

    /// The last word of a name such as `count_7d`.
    private var window: String { String(name.split(separator: "_").last!) }

    /// What a counter is keyed by in place of a feature of devices, IP addresses or networks.
    private var originKey: String {
        switch self {
        case .deviceUsers, .deviceLinkedFrauds: "device"
        case .networkUsers, .networkLinkedFrauds: "network(ip)"
        default: "ip"
        }
    }

    /// The profile has its true number as long as the customer's last 32 payments cover the day.
    var isOfLastDay: Bool { self == .count24h || self == .sum24h || self == .distinctMerchants24h }

    /// The most that a profile is sure to count, and a counter without that limit.
    package var ceiling: (value: Double, counter: String)? {
        switch self {
        case .smallCount1h: (32, "{by: user, where: amount <= 1 EUR, within: 1h}")
        case .retries, .declines1h, .declinedOrders24h: (32, "{by: user, where: outcome == declined, within: 1h}")
        case .failedLogins1h, .failedLogins24h:
            (32, "{by: user, where: kind == login and outcome == declined, within: \(window)}")
        case .payouts24h: (32, "{by: user, where: kind == payout, within: 24h}")
        case .repeats1h: (32, "{by: [user, merchant], within: 1h}")
        case .deviceUsers, .ipUsers, .networkUsers: (12, "{by: \(originKey), distinct: user, within: 30d}")
        case .deviceLinkedFrauds, .ipLinkedFrauds, .networkLinkedFrauds:
            (11, "{by: \(originKey), distinct: user, where: label == fraud, within: 90d}")
        case .newMerchants24h: (33, "{by: user, distinct: merchant, within: 24h}")
        case .userFrauds28d: (8, "{by: user, where: label == fraud, within: 28d}")
        case .userOwnFrauds: (8, "{by: user, where: label == fraud, within: 90d}")
        case .userCards7d: (8, "{by: user, distinct: fields.card, within: 7d}")
        case .highCount1d, .highCount3d, .highCount7d, .highCount14d:
            (255, "{by: user, where: amount > 500 EUR, within: \(window)}")
        case .runLength, .runUnexplained: (64, "{by: merchant, where: label == fraud, within: 28d}")
        case .merchantFrauds28d: (65_535, "{by: merchant, where: label == fraud, within: 28d}")
        default: nil
        }
    }
}
