public import Basics
import Foundation
package import Ledger
package import LedgerStore
package import Logging
public import Raft
public import Replica
package import Security
import Synchronization

/// A node's way to the ledger: it submits payments, commits changes, and reads. The module `Services` builds the
/// features on these three.
///
/// Any node accepts requests, but only the leader orders them. So the coordinator has two parts. `LeaderForwarder`
/// brings this node's requests to the leader, which may be this node. `Sequencer` applies the committed log to the
/// state and, on the leader, turns requests into entries. `Coordinator+Submit` describes the way of a payment through
/// both.
///
/// The state and PostgreSQL apply the same committed entries independently, and either may be ahead of the other.
public final class Coordinator: Sendable {
    public struct Options: Sendable {
        public var node: NodeID
        public var logBytesMaximum: Int
        /// Bytes of log that are kept for members that are away.
        public var logBytesRetained: Int
        /// Bytes of log that are kept for a backup whose target is away.
        public var logBytesForBackup = 0
        /// Nil keeps all records in memory.
        package var storage: StateStorage?
        /// Nil without IP databases.
        package var ipLookUp: Intake.IPLookUp?
        /// Whether the node takes part in the cluster's own training of models.
        public var trainsModels = true
        /// The smaller of the ledger's two limits: remembered transaction ids and remembered idempotency keys.
        public var idsRemembered: Int
        /// The time limit of requests that have none of their own; elections count.
        public var requestMilliseconds: Int

        public init(
            node: NodeID, logBytesMaximum: Int, logBytesRetained: Int, idsRemembered: Int,
            requestMilliseconds: Int = 5_000
        ) {
            self.node = node
            self.logBytesMaximum = logBytesMaximum
            self.logBytesRetained = logBytesRetained
            self.idsRemembered = idsRemembered
            self.requestMilliseconds = requestMilliseconds
        }
    }

    /// Batches wait for PostgreSQL once it lacks this fraction of `Options.idsRemembered`: 4 means a quarter.
    private static let unappliedRecordsDivisor = 4

    package let options: Options
    package let replica: Replica
    package let store: LedgerStore
    package let sealer: Sealer
    package let blindIndex: BlindIndex
    package let checkpoints: CheckpointWriter
    package let latency = LatencyWatch()
    package let intakeWatch = IntakeWatch()
    package let paymentFailures = PaymentFailures()
    let forwarder: LeaderForwarder
    package let sequencer: Sequencer
    package let retention = LogRetention()
    package let capacities: LedgerConfiguration
    package let clock: ClusterClock
    package let logger: Logger
    private let foundDamage = Mutex<String?>(nil)
    let ids: TransactionIDGenerator
    private let standing = Mutex(Standing.member)
    private let onFailure: @Sendable (any Error) -> Void

    package var node: NodeID { options.node }
    /// The numbers of the cluster's nodes.
    package var members: [UInt64] { replica.overview.current.membership.members.map(\.number) }
    /// The deadline of a request that begins now.
    package var requestDeadline: ContinuousClock.Instant { .now + .milliseconds(options.requestMilliseconds) }

    /// - Parameters:
    ///   - consensus: the replica if nil.
    ///   - initial: the state of the newest checkpoint; an empty state if there is none.
    ///   - onFailure: called when the node can't continue safely.
    package init(
        replica: Replica, consensus: (any Consensus)? = nil, store: LedgerStore, checkpoints: CheckpointWriter,
        sealer: Sealer, blindIndex: BlindIndex, initial: CommittedState,
        options: Options, clock: ClusterClock = ClusterClock(), logger: Logger,
        onFailure: @escaping @Sendable (any Error) -> Void
    ) {
        self.options = options
        self.replica = replica
        self.store = store
        self.sealer = sealer
        self.blindIndex = blindIndex
        self.checkpoints = checkpoints
        self.clock = clock
        ids = TransactionIDGenerator(clock)
        self.logger = logger
        self.onFailure = onFailure
        capacities = initial.state.configuration
        var limits = Sequencer.Limits()
        limits.recordsUnapplied = min(limits.recordsUnapplied, options.idsRemembered / Self.unappliedRecordsDivisor)
        limits.logBytes = options.logBytesMaximum
        let sequencer = Sequencer(
            consensus: consensus ?? replica, database: store, sealer: sealer, blindIndex: blindIndex,
            checkpoints: checkpoints, initial: initial, limits: limits, clock: clock, logger: logger,
            onFailure: onFailure)
        self.sequencer = sequencer
        let own = options.node
        forwarder = LeaderForwarder(isRecent: { sequencer.recentPayments[$0] != nil }) {
            batch, proposal, leader, answer in
            if leader == own {
                sequencer.submit(proposal, reply: answer)
                return
            }
            let message = CoordinatorMessage.forward(batch: batch, proposal).encode()
            replica.send(PeerFrame.encode(application: message), to: leader) { isSent in
                if !isSent { answer(.refused(.notLeader)) }
            }
        }
    }

    /// The last committed entry that the state has applied. PostgreSQL has its own `appliedIndex`.
    public var stateIndex: LogIndex { sequencer.stateIndex }

    /// The log's time if it is ahead of the cluster's clock, because that clock was set back. Nothing expires meanwhile.
    package var futureLogTime: Int64? {
        let time = sequencer.publishedTime.load(ordering: .relaxed)
        return ClusterClock.isFuture(time, at: clock.now) ? time : nil
    }
    /// The version that all nodes keep to, as far as this one has applied the log.
    public var clusterVersion: ClusterVersion { sequencer.clusterVersion }
    /// False until this node has applied the entry that has founded the cluster.
    public var isFounded: Bool { clusterVersion != .initial }

    /// The number of this node's requests that wait for the leader's answer.
    public var requestsWaiting: Int { forwarder.depth }

    // MARK: - Standing

    /// Whether this node may answer for the cluster. The texts say what it waits for.
    public enum Standing: Equatable, Sendable {
        /// The node is not a member, and accepts no requests.
        case outsider(String)
        /// The node is a member that has never caught up with the others. It answers no reads.
        case newcomer(String)
        case member
    }

    public func setStanding(_ standing: Standing) { self.standing.withLock { $0 = standing } }

    public func checkReads() throws(BackendError) {
        switch standing.withLock({ $0 }) {
        case .member: return
        case .outsider(let reason), .newcomer(let reason): throw .unavailable(reason: reason, retryAfterSeconds: 2)
        }
    }

    /// How this node's tables differ from those of the majority; nil if nothing like that is known.
    package var damage: String? {
        get { foundDamage.withLock { $0 } }
        set { foundDamage.withLock { $0 = newValue } }
    }

    /// Throws if this node's tables differ from the majority's or are being replaced. Nothing may be read or derived
    /// from such tables.
    package func checkTables() throws(BackendError) {
        if let damage { throw .unavailable(reason: damage, retryAfterSeconds: 30) }
        if store.progress.isPartial {
            throw .unavailable(reason: "this node installs a snapshot", retryAfterSeconds: 5)
        }
    }

    /// Throws on an outsider, which has no leader to send changes to.
    public func checkWrites() throws(BackendError) {
        if case .outsider(let reason) = standing.withLock({ $0 }) {
            throw .unavailable(reason: reason, retryAfterSeconds: 2)
        }
    }

    // MARK: - Life

    /// Starts following the log. The coordinator must be the replica's delegate.
    public func start() {
        // Consensus reports only later commits. A leader may need a snapshot before it can commit anything, and that waits
        // for a database that has lost its last entries.
        store.commitAdvanced(to: stateIndex)
        store.startRelay(over: MemberNetwork(coordinator: self))
        sequencer.start()
    }

    /// Answers all waiting requests, then stops the sequencer.
    public func stop() {
        forwarder.stop()
        sequencer.stop()
    }
}

extension Coordinator: ReplicaDelegate {
    public func statusChanged(_ status: Status) {
        sequencer.statusChanged(status)
        forwarder.leadershipChanged(leader: status.leader, term: status.term)
    }

    public func committed(through index: LogIndex) {
        sequencer.committed(through: index)
        store.commitAdvanced(to: index)
    }

    public func received(_ content: [UInt8], from peer: NodeID) {
        do {
            if content.first == RelayMessage.marker { return try store.receiveRelayed(content, from: peer) }
            switch try content.withUnsafeBytes({ try CoordinatorMessage.decode($0) }) {
            case .forward(let batch, let proposal):
                sequencer.submit(proposal) { [replica] answer in
                    let message = CoordinatorMessage.reply(batch: batch, answer).encode()
                    replica.send(PeerFrame.encode(application: message), to: peer)
                }
            case .reply(let batch, let answer): forwarder.answered(batch: batch, answer)
            }
        } catch {
            logger.error("dropped a malformed message", metadata: ["peer": "\(peer)", "error": "\(error)"])
        }
    }

    public func timePassed() { forwarder.tick() }
    public func peerConnected(_ peer: NodeID) { forwarder.peerConnected(peer) }
    public func peerLost(_ peer: NodeID) { forwarder.peerLost(peer) }
    public func compactionFloorRose(to index: LogIndex) { retention.compactionFloorRose(to: index) }
    public func failed(_ error: any Error) { onFailure(error) }
}
