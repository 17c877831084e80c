extension ClusterStatus {
    /// Something that an operator must repair, at one node or in the whole cluster.
    public struct Problem: Codable, Equatable, Sendable {
        /// A text, because later versions may add kinds.
        public var kind: String
        public var detail: String
        /// The node is not ready and does not lead meanwhile.
        public var takesOutOfService: Bool
        public var nextStep: String
        /// Fraud may get through unjudged meanwhile.
        public var endsProtection: Bool

        public init(_ kind: Kind, _ detail: String, takesOutOfService: Bool = false, nextStep: String? = nil) {
            self.kind = kind.rawValue
            self.detail = detail
            self.takesOutOfService = takesOutOfService
            self.nextStep = nextStep ?? kind.nextStep
            endsProtection = kind.endsProtection
        }
    }
}

extension ClusterStatus.Problem {
    /// All that status, console and metrics can show.
    public enum Kind: String, CaseIterable, Sendable {
        case logDisk = "log_disk"
        case state, database, clock, content, unchecked, lock
        case logTime = "log_time"
        case oneDevice = "one_device"
        case oneIP = "one_ip"
        case shard, kafka
        case stateRoom = "state_room"
        case diskRoom = "disk_room"
        case job
        case tokenRefused = "token_refused"
        case tokenExpires = "token_expires"

        // The following concern the whole cluster.
        case noLeader = "no_leader"
        case notStoring = "not_storing"
        case memberAway = "member_away"
        case twoVoters = "two_voters"
        case observing
        case noPayments = "no_payments"
        case noModel = "no_model"
        case noBackup = "no_backup"
        case backup, retention, paused

        fileprivate var endsProtection: Bool {
            [.tokenRefused, .noLeader, .notStoring, .observing, .noPayments].contains(self)
        }

        fileprivate var nextStep: String {
            switch self {
            case .logDisk, .stateRoom, .diskRoom: "Free space on that disk, or enlarge it."
            case .state: "Free space in the data directory. If the state is lost, keep the other nodes running."
            case .database: "Correct that in the node's PostgreSQL. The node then goes on by itself."
            case .clock: "Check NTP on all nodes."
            case .content: "Find out what has changed that PostgreSQL, then run `redoubt cluster repair`."
            case .unchecked: "It ends by itself while all nodes and their PostgreSQLs run."
            case .lock: "End the session that holds the lock."
            case .logTime: "Wait until then. Payments and backups go on."
            case .oneDevice:
                "`GET /activity/busiest` names it. "
                    + "If it is no real device, run `redoubt placeholders add device_id VALUE`."
            case .oneIP: "It is probably a proxy's. Send the customer's IP address, or none."
            case .shard: "Correct the shards in the node's configuration, or the number of partitions."
            case .kafka: "Check the brokers. `GET /pipeline` shows each partition."
            case .job: "Remove that cause. The job then goes on by itself."
            case .tokenRefused:
                "Give the checkout a token from `redoubt token mint --role ingest`. "
                    + "`redoubt audit --kind refusal` shows where the requests came from."
            case .tokenExpires:
                "Give the checkout a new token for that subject, from `redoubt token mint --role ingest`. "
                    + "A node that does not get it stops warning a day later."
            case .noLeader: "Start the nodes that don't run, and check the network between them."
            case .notStoring: "Correct the other problems that the nodes show, or read that node's log."
            case .memberAway:
                "Start that node, or check its network. If it is gone for good, run `redoubt cluster replace`."
            case .twoVoters: "Add a third node."
            case .observing: "When you trust the decisions, run `redoubt observe off`."
            case .noPayments: "Check that your checkout reaches these nodes, or Kafka. Its own log has the errors."
            case .noModel:
                "Run `redoubt model activate` with one of `redoubt model list`, "
                    + "or `redoubt model push FILE --activate` with default.model, which comes with the program."
            case .noBackup:
                "Run `redoubt setup`, `redoubt demo` or `cluster/up` with `--backup TARGET`. "
                    + "Elsewhere add `backup` to each node's configuration."
            case .backup: "Check the target, then run `redoubt backup now`. `redoubt backup status` has the details."
            case .retention: "If it does not shrink, raise limits.sweep_rows_per_second and restart the nodes."
            case .paused: "Stop the old cluster, then run `redoubt cluster resume`."
            }
        }
    }
}
