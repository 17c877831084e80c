/// A place in the network of a test cluster.
package enum Place: Sendable, Hashable {
    case node(Int)
    case client
}

/// How the nodes of a test cluster are connected.
package protocol ClusterNetwork: Sendable {
    func setUp() async throws
    /// Removes everything, also what an earlier run left. Safe to call when there is nothing.
    func tearDown() async throws
    /// For clients, that of the programs beside them, such as a webhook.
    func address(_ place: Place) -> String
    /// The words before a command that make it run at that place.
    func prefix(_ place: Place) -> [String]
    /// Moves the calling thread into the clients' network.
    func enterClientNetwork() throws
}

/// All nodes on the machine's loopback address. Needs no rights, and has no faults of the network.
struct LoopbackNetwork: ClusterNetwork {
    func setUp() async throws {}
    func tearDown() async throws {}
    func address(_ place: Place) -> String { "127.0.0.1" }
    func prefix(_ place: Place) -> [String] { [] }
    func enterClientNetwork() throws {}
}

extension TestCluster {
    /// The network, for faults of it.
    func namespaces() throws -> NamespaceNetwork {
        guard let namespaces = network as? NamespaceNetwork else {
            throw ChaosError.missing("Faults of the network need namespaces; run as root without --loopback.")
        }
        return namespaces
    }
}
