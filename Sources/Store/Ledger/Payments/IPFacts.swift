package import Detection

/// What the operator's databases say of an IP address.
///
/// The node that receives a payment looks its address up once, and stores the result as own fields. So all nodes,
/// backtests and trainings read the same values, whichever files they have later.
public struct IPFacts: Sendable, Equatable {
    /// The names of the own fields, in the order of the properties below.
    public static let fieldNames = ["ip_country", "ip_provider", "ip_asn", "ip_vpn", "ip_tor", "ip_hosting"]

    /// The country's code of two letters.
    public var country: String?
    /// The name of the network's operator.
    public var provider: String?
    /// The number of the autonomous system.
    public var network: UInt32?
    /// A flag is nil if no database has such flags.
    public var isVPN: Bool?
    public var isTor: Bool?
    public var isHosting: Bool?

    public init(country: String? = nil, provider: String? = nil) {
        self.country = country
        self.provider = provider
    }

    /// Adds the facts of a later database. The first database that has a fact counts, but any database can raise a
    /// flag.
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

    /// Whether the field is one of these facts. An outcome may have another value in it than its payment, because the
    /// nodes' databases may differ.
    static func isLookedUp(_ name: String) -> Bool { fieldNames.contains(name) }
}
