package import Detection

/// What the operator's databases say of an IP address. From version 0.4 on.
///
/// The node that receives a payment looks its address up once, and stores the result as own fields. So all nodes, backtests
/// and trainings read the same values, whichever files they have later.
public struct IPFacts: Sendable, Equatable {
    /// In the order of the facts.
    public static let fieldNames = ["ip_country", "ip_provider", "ip_asn", "ip_vpn", "ip_tor", "ip_hosting"]

    /// Two letters.
    public var country: String?
    /// The name of the network's operator.
    public var provider: String?
    /// The number of the autonomous system. It and the flags count from version 0.5 on.
    public var network: UInt32?
    /// A flag is nil if no database has such flags.
    public var isVPN: Bool?
    public var isTor: Bool?
    public var isHosting: Bool?

    public init(country: String? = nil, provider: String? = nil) {
        self.country = country
        self.provider = provider
    }

    /// The first database that has a fact counts, and any that raises a flag.
    public mutating func complete(with later: IPFacts) {
        country = country ?? later.country
        provider = provider ?? later.provider
        network = network ?? later.network
        for flag in [\IPFacts.isVPN, \.isTor, \.isHosting] where self[keyPath: flag] != true {
            self[keyPath: flag] = later[keyPath: flag] ?? self[keyPath: flag]
        }
    }

    package var fields: [OwnFields.Field] {
        let texts = [country, provider].map { ($0, OwnFields.Form.text) }
        let flags = [isVPN, isTor, isHosting].map { ($0?.description, OwnFields.Form.boolean) }
        return zip(Self.fieldNames, texts + [(network?.description, .number)] + flags).compactMap { name, fact in
            let (value, form) = fact
            return value.map { OwnFields.Field(name, $0, as: form) }
        }
    }

    /// An outcome may have another value in such a field than its payment, because databases differ.
    static func isLookedUp(_ name: String) -> Bool { fieldNames.contains(name) }
}
