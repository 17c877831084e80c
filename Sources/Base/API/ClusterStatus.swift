/// The state of the cluster as seen by one node.
public struct ClusterStatus: Codable, Equatable, Sendable {
    /// The version of the program, and the one whose formats the cluster keeps to.
    public var version, clusterVersion: String
    public var clusterID: String
    /// The node that answered.
    public var node: UInt64
    /// Nil if it is not known yet.
    public var identity: Identity?
    public var maintenance: Bool
    /// True while a restored cluster leaves webhooks and Kafka alone; else nil.
    public var paused: Bool?
    /// Nil if none is known.
    public var leader: UInt64?
    public var term: UInt64
    public var firstIndex, lastIndex, commitIndex: UInt64
    /// The last entry that the profiles include.
    public var foldedIndex: UInt64
    /// The last entries that PostgreSQL has applied and made durable.
    public var appliedIndex, flushedIndex: UInt64
    public var logBytes: Int
    public var postgres: Postgres
    public var membership: Membership
    public var members: [Member]
    /// This node's own; nil if there are none.
    public var problems: [Problem]?
    /// The problems of the whole cluster.
    public var clusterProblems: [Problem] = []
    /// The last one since the node started.
    public var repair: RepairStatus?
    /// Nil unless several clusters share the topic.
    public var shard: ShardStatus?
    /// A sentence for each rule that will decide differently once the upgrade is finished; nil if there is none.
    public var upgradeChanges: [String]?
    /// True if the node's program was built without optimisation, and else nil.
    public var unoptimised: Bool?

    public init(
        version: String, clusterVersion: String, clusterID: String, node: UInt64,
        identity: Identity? = nil, maintenance: Bool = false, leader: UInt64?,
        term: UInt64, firstIndex: UInt64, lastIndex: UInt64, commitIndex: UInt64, foldedIndex: UInt64,
        appliedIndex: UInt64, flushedIndex: UInt64, logBytes: Int, postgres: Postgres, membership: Membership,
        members: [Member]
    ) {
        self.version = version
        self.clusterVersion = clusterVersion
        self.clusterID = clusterID
        self.node = node
        self.identity = identity
        self.maintenance = maintenance
        self.leader = leader
        self.term = term
        self.firstIndex = firstIndex
        self.lastIndex = lastIndex
        self.commitIndex = commitIndex
        self.foldedIndex = foldedIndex
        self.appliedIndex = appliedIndex
        self.flushedIndex = flushedIndex
        self.logBytes = logBytes
        self.postgres = postgres
        self.membership = membership
        self.members = members
    }

    public struct Postgres: Codable, Equatable, Sendable {
        public enum State: String, Codable, Sendable { case connected, reconnecting, unknown }

        public var state: State
        /// Why PostgreSQL is not connected, or how far a migration is that goes on in the background.
        public var detail: String?

        public init(state: State, detail: String? = nil) {
            self.state = state
            self.detail = detail
        }
    }

    /// A node's number, life and boot.
    public struct Identity: Codable, Equatable, Sendable {
        public enum State: String, Codable, Sendable { case claiming, joining, member, removed }

        public var number: UInt64
        /// The life of this node number, in hexadecimal digits because JavaScript can't represent it as a number.
        public var life: String
        public var boot: UInt64
        public var state: State
        public var reason: String?

        public init(number: UInt64, life: UInt64, boot: UInt64, state: State, reason: String? = nil) {
            self.number = number
            self.life = String(life, radix: 16)
            self.boot = boot
            self.state = state
            self.reason = reason
        }
    }

    public struct Membership: Codable, Equatable, Sendable {
        /// The new set of voters, and the previous one. `outgoing` is empty unless a change is under way.
        public var voters, outgoing: [UInt64]
        public var learners: [UInt64]
        /// The log entry with this membership; zero for the founding one.
        public var index: UInt64
        public var committed: Bool

        public init(voters: [UInt64], outgoing: [UInt64], learners: [UInt64], index: UInt64, committed: Bool) {
            self.voters = voters
            self.outgoing = outgoing
            self.learners = learners
            self.index = index
            self.committed = committed
        }
    }

    public struct Member: Codable, Equatable, Sendable {
        public enum Role: String, Codable, Sendable { case leader, voter, learner }

        /// The leader first searches for the last entry that both logs have in common (`probe`), then sends entries or
        /// a snapshot.
        public enum State: String, Codable, Sendable { case probe, replicate, snapshot }

        public struct SnapshotProgress: Codable, Equatable, Sendable {
            /// Of the snapshot's file.
            public var sentBytes, totalBytes: Int
            /// How far the member is with the pieces that follow the file.
            public var detail: String?

            public init(sentBytes: Int, totalBytes: Int, detail: String? = nil) {
                self.sentBytes = sentBytes
                self.totalBytes = totalBytes
                self.detail = detail
            }
        }

        public var id: UInt64
        public var life: String
        public var role: Role
        /// The address for other nodes.
        public var address: String
        /// The URL for clients; nil if it is not known.
        public var url: String?
        public var reachable: Bool
        /// The last entry that is durable on the member, and the number of committed entries that it lacks. Only the
        /// leader and the member itself know them.
        public var matchIndex, lag: UInt64?
        /// Known by the leader for the other members.
        public var state: State?
        public var snapshot: SnapshotProgress?

        public init(
            id: UInt64, life: UInt64 = 0, role: Role, address: String, url: String? = nil, reachable: Bool,
            matchIndex: UInt64? = nil, lag: UInt64? = nil, state: State? = nil, snapshot: SnapshotProgress? = nil
        ) {
            self.id = id
            self.life = String(life, radix: 16)
            self.role = role
            self.address = address
            self.url = url
            self.reachable = reachable
            self.matchIndex = matchIndex
            self.lag = lag
            self.state = state
            self.snapshot = snapshot
        }
    }
}

/// A digest of one node's ledger at one log index.
public struct NodeDigest: Codable, Equatable, Sendable {
    public var node, index: UInt64
    /// Two nodes have equal digests exactly if they have equal content.
    public var digest: String
    public var transactions: UInt64
    /// Nil until the cluster is founded.
    public var audit: AuditFindings?
    /// What the node knows to be wrong with its tables. A digest from remembered pieces may not show it.
    public var damage: String?

    public init(node: UInt64, index: UInt64, digest: String, transactions: UInt64) {
        self.node = node
        self.index = index
        self.digest = digest
        self.transactions = transactions
    }
}
