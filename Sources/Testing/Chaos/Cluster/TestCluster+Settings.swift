import Glibc

extension TestCluster {
    /// The smallest that a node allows.
    static let smallCaches = """
        transaction_ids_remembered: 1000, idempotency_keys_remembered: 1000, labels_remembered: 1000, \
        users_remembered: 1000, merchants_remembered: 1000
        """

    /// What a test cluster consists of.
    package struct Settings: Sendable {
        package enum Kind: Sendable {
            /// Each node has a network namespace of its own. Needs root.
            case namespaces
            /// All nodes use the machine's loopback address. There are no faults of the network.
            case loopback
        }

        package var kind: Kind
        /// The directory of everything that a run makes; absolute.
        package var home: String
        /// Keeps clusters apart that run at the same time: 0 to 99.
        package var number: Int
        /// The `redoubt` program.
        package var binary: String
        /// The one that nodes begin with; nil: `binary`.
        var firstProgram: String?
        /// The directory that has `chaos/` and `cluster/`.
        package var repository: String
        /// The size of a file system for each data directory; nil: they are on the disk.
        var dataMegabytes: Int?
        /// The same for each PostgreSQL.
        var databaseMegabytes: Int?
        /// The nodes get a business's payments, and have the smallest caches.
        var hasCheckouts = false
        /// The nodes have backups and keys of their own, for the `Office`.
        var hasOffice = false
        /// Nodes that may be added during the run.
        var spares: [Int] = []
        /// The log that nodes keep for members that are away; nil: their default.
        var logRetainedBytes: Int?
        /// Each node reaches each of the others through a relay.
        var hasRelays = false
        /// The nodes read payments from a topic.
        var usesKafka = false
        /// They also read the topics of `OrderEvents`, and write all decisions to a topic.
        var hasOwnTopics = false
        /// Kafka brokers that exist already; empty: mock brokers are started beside the clients.
        package var brokers: [String] = []
        /// A webhook and a client of the live stream run beside the clients.
        var receivesAlerts = false
        /// Libraries that are loaded before the C library in each node's process.
        var shims: Set<Shim> = []

        package init(kind: Kind, home: String, number: Int, binary: String, repository: String) {
            self.kind = kind
            self.home = home
            self.number = number
            self.binary = binary
            self.repository = repository
        }

        var capabilities: Set<Capability> {
            kind == .namespaces ? [.network, .mounts] : geteuid() == 0 ? [.mounts] : []
        }

        var network: any ClusterNetwork {
            switch kind {
            case .namespaces: NamespaceNetwork(number: number, nodes: Layout.founders + spares)
            case .loopback: LoopbackNetwork()
            }
        }
    }
}

/// What a fault or a scenario needs from the machine.
package enum Capability: String, Sendable {
    /// Cutting, thinning out and slowing down connections.
    case network
    /// Mounting file systems.
    case mounts
}

/// A library between a process and the C library; chaos/shims has the sources.
package enum Shim: String, Sendable, CaseIterable {
    /// Delays or stalls the disk, and keeps what is needed to take back what was not synced.
    case disk
    /// Moves the wall clock.
    case clock
    /// Makes mock brokers listen where nodes reach them; not for nodes.
    case address
}
