/// Customers, and the devices and addresses that they share.
public struct LinkGraph: Codable, Equatable, Sendable {
    public enum Kind: String, Codable, CaseIterable, Sendable {
        case user, device, address
    }

    public struct Node: Codable, Equatable, Sendable {
        public var kind: Kind
        public var id: String
        /// For a customer, that of one of the payments that were read.
        public var email: String?
        /// The number of links from here to what was asked for.
        public var distance: Int
        public var payments = 0
        /// Of the payments, those that were not approved.
        public var alerts = 0
        public var knownFrauds = 0
        /// Too many customers use the device or address to follow them.
        public var sharedByMany: Bool

        public init(kind: Kind, id: String, distance: Int, sharedByMany: Bool = false) {
            self.kind = kind
            self.id = id
            self.distance = distance
            self.sharedByMany = sharedByMany
        }
    }

    /// A customer has paid with a device or from an address.
    public struct Link: Codable, Equatable, Sendable {
        /// Places in `nodes`, the lower one first.
        public var from, to: Int
        public var payments: Int

        public init(from: Int, to: Int, payments: Int) {
            self.from = from
            self.to = to
            self.payments = payments
        }
    }

    /// What was asked for comes first, then the nearest.
    public var nodes: [Node]
    public var links: [Link]
    /// False: there is more than could be read, and the newest payments count.
    public var complete: Bool

    public init(nodes: [Node], links: [Link], complete: Bool) {
        self.nodes = nodes
        self.links = links
        self.complete = complete
    }
}
