public import Basics
import Detection
import Foundation
import Ledger
package import LedgerStore
package import Logging
public import Raft
import RaftLog
public import Replica
package import Security
import Synchronization

/// Carries payments through this node: it seals them, sends them to the leader and returns the answers. Also serves
/// reads.
public final class Coordinator: Sendable {
    public struct Options: Sendable {
        public var node: NodeID
        public var logBytesMaximum: Int
        /// Bytes of log that are kept for members that are away.
        public var logBytesRetained: Int
        /// Bytes of log that are kept for a backup whose target is away.
        public var logBytesForBackup = 0
        /// The smaller of the ledger's two limits: remembered transaction ids and remembered idempotency keys.
        public var idsRemembered: Int
        /// The directory for snapshots that are made for other members.
        public var snapshotDirectory: String
        /// The time limit of requests that have none of their own; elections count.
        public var requestMilliseconds: Int

        public init(
            node: NodeID, logBytesMaximum: Int, logBytesRetained: Int, idsRemembered: Int, snapshotDirectory: String,
            requestMilliseconds: Int = 5_000
        ) {
            self.node = node
            self.logBytesMaximum = logBytesMaximum
            self.logBytesRetained = logBytesRetained
            self.idsRemembered = idsRemembered
            self.snapshotDirectory = snapshotDirectory
            self.requestMilliseconds = requestMilliseconds
        }
    }

    let options: Options
    let replica: Replica
    let store: LedgerStore
    let sealer: Sealer
    let blindIndex: BlindIndex
    let checkpoints: CheckpointWriter
    let installation: SnapshotInstallation
    let forwarder: LeaderForwarder
    let sequencer: Sequencer
    let retention = LogRetention()
    let capacities: LedgerConfiguration
    let backtests: BacktestRunner
    package let clock: ClusterClock
    let logger: Logger
    /// The open alerts that requests at this node are assigning, with the numbers of the requests.
    let alertsInAssignment = Mutex<[TransactionID: UInt128]>([:])
    /// Asks the brokers where the partitions of the topic end.
    let streamEnds = Mutex<@Sendable () async throws -> [StreamEnd]>({ [] })
    /// Throws if this node's tables must not be copied to another node.
    let snapshotCheck = Mutex<@Sendable () async throws -> Void>({})
    private let foundDamage = Mutex<String?>(nil)
    private let ids: TransactionIDGenerator
    private let standing = Mutex(Standing.member)
    private let onFailure: @Sendable (any Error) -> Void

    var node: NodeID { options.node }

    /// - Parameters:
    ///   - consensus: the replica if nil.
    ///   - fold: from the newest checkpoint; empty if there is none.
    ///   - onFailure: called when the node can't continue safely.
    package init(
        replica: Replica, consensus: (any Consensus)? = nil, store: LedgerStore, checkpoints: CheckpointWriter,
        installation: SnapshotInstallation, sealer: Sealer, blindIndex: BlindIndex, fold: CommittedFold,
        options: Options, clock: ClusterClock = ClusterClock(), logger: Logger,
        onFailure: @escaping @Sendable (any Error) -> Void
    ) {
        self.options = options
        self.replica = replica
        self.store = store
        self.sealer = sealer
        self.blindIndex = blindIndex
        self.checkpoints = checkpoints
        self.installation = installation
        self.clock = clock
        ids = TransactionIDGenerator(clock)
        self.logger = logger
        self.onFailure = onFailure
        capacities = fold.state.configuration
        backtests = BacktestRunner(
            store: store, sealer: sealer, blindIndex: blindIndex, configuration: capacities, logger: logger)
        var limits = Sequencer.Limits()
        // PostgreSQL must have a record before memory forgets it.
        limits.recordsUnapplied = min(limits.recordsUnapplied, options.idsRemembered / 4)
        limits.logBytes = options.logBytesMaximum
        let sequencer = Sequencer(
            consensus: consensus ?? replica, database: store, sealer: sealer, blindIndex: blindIndex,
            checkpoints: checkpoints, fold: fold, limits: limits, clock: clock, logger: logger, onFailure: onFailure)
        self.sequencer = sequencer
        let own = options.node
        forwarder = LeaderForwarder { batch, proposal, leader, answer in
            if leader == own { return sequencer.submit(proposal, reply: answer) }
            let message = CoordinatorMessage.forward(batch: batch, proposal).encode()
            replica.send(PeerFrame.encode(application: message), to: leader) { isSent in
                if !isSent { answer(.refused(.notLeader)) }
            }
        }
    }

    public var foldedIndex: LogIndex { sequencer.foldedIndex }
    /// The version that all nodes keep to, as far as this one has folded the log.
    public var clusterVersion: ClusterVersion { sequencer.clusterVersion }
    /// The number of this node's requests that wait for the leader's answer.
    public var requestsWaiting: Int { forwarder.depth }

    // MARK: - Standing

    /// Whether this node may answer for the cluster. The texts say what it waits for.
    public enum Standing: Equatable, Sendable {
        /// No member: it takes no requests.
        case outsider(String)
        /// A member that has never held all that the others hold: it answers no reads.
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

    /// Nothing is read from tables that differ, and nothing is made of them.
    package func checkTables() throws(BackendError) {
        if let damage { throw .unavailable(reason: damage, retryAfterSeconds: 30) }
    }

    /// An outsider has no leader to send changes to.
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
        store.commitAdvanced(to: foldedIndex)
        sequencer.start()
    }

    /// Answers all waiting requests, then ends the fold.
    public func stop() {
        backtests.stop()
        forwarder.stop()
        sequencer.stop()
    }

    /// Drops the part of the log that is not needed. To be called about once a second.
    public func compact() async {
        installation.noteProgress(of: store, lastIndex: replica.lastIndex)
        let pressure = LogPressure(
            bytes: replica.logBytes, retained: options.logBytesRetained, maximum: options.logBytesMaximum)
        let shipped = replica.logBytes <= options.logBytesForBackup ? backups.log.map { LogIndex($0.last) } : nil
        guard
            let through = retention.compactable(
                folded: foldedIndex, checkpoint: checkpoints.coveredIndex, flushed: store.flushedIndex,
                shipped: shipped, pressure: pressure)
        else { return await replica.releaseSnapshots() }
        await replica.compact(through: through, keepsSnapshots: pressure != .extreme)
    }

    // MARK: - Proposals

    /// Refuses payments that a node of version 0.1 can't read, while there may be one.
    public func check(_ submission: Submission) throws(BackendError) {
        let version = clusterVersion
        let fields = submission.transactions.flatMap { $0.transaction.unreadableFields(in: version) }
        guard fields.isEmpty else { throw .invalid(fields) }
    }

    /// Proposes a submission and returns once it is committed on a majority.
    public func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt {
        try checkWrites()
        // A node of version 0.1 stores texts as they were sent, and must know a repetition.
        let submission = clusterVersion < .v0_2 ? submission.asSent() ?? submission : submission
        try check(submission)
        let group = try seal(submission)
        let deadline = ContinuousClock.now + .milliseconds(submission.deadlineMilliseconds)
        let (index, outcome) = try await forwarder.submit(.groups([group]), deadline: deadline)
        guard case .groups(let outcomes) = outcome, outcomes.count == 1 else {
            throw .internal("no outcome for a group")
        }
        let items: [SubmissionReceipt.Item]
        switch outcomes[0] {
        case .accepted(let outcomes):
            guard outcomes.count == group.records.count else {
                throw .internal("\(outcomes.count) outcomes for \(group.records.count) records")
            }
            items = zip(group.records, outcomes).map { record, outcome in
                switch outcome {
                case .accepted(let decision): .init(id: record.id, isDuplicate: false, decision: decision)
                case .duplicate: .init(id: record.id, isDuplicate: true, decision: nil)
                }
            }
        case .duplicateKey(let first, let count):
            // The ids of the first request with this key: the client's own, or consecutive ones.
            let given = submission.transactions.compactMap(\.id)
            let ids = given.isEmpty ? (0..<count).map { first.advanced(by: $0) } : given
            items = ids.map { .init(id: $0, isDuplicate: true, decision: nil) }
        // Only what is known already is submitted again, so nothing is stored in another form.
        case .keyReused:
            guard let sent = submission.asSent() else { throw .idempotencyKeyReused }
            return try await submit(sent)
        case .idReused(let ids):
            let reused = Set(ids)
            guard let sent = submission.asSent(where: { $0.id.map(reused.contains) ?? false }) else {
                throw .transactionIDReused(ids)
            }
            return try await submit(sent)
        case .streamed, .streamRefused: throw .internal("a request was answered like a stretch of a stream")
        }
        let filled = submission.wantsDecisions ? await withDecisions(items, at: index, deadline) : items
        return SubmissionReceipt(items: filled, commitIndex: index.rawValue)
    }

    /// Converts a submission for the ledger: ids, blind indexes, fingerprints and sealed bodies. Throws
    /// `BackendError.invalid` if the submission contradicts itself.
    private func seal(_ submission: Submission) throws(BackendError) -> ProposedGroup {
        let given = submission.transactions.count { $0.id != nil }
        guard given == 0 || given == submission.transactions.count || submission.idempotencyKey == nil else {
            throw .invalid([
                InvalidField(
                    field: "transaction_id",
                    reason: "must be given for all or for none of the transactions of a request with an Idempotency-Key"
                )
            ])
        }
        var nextID = ids.next(count: max(1, submission.transactions.count - given))
        let records = submission.transactions.map { submitted in
            let id = submitted.id ?? nextID
            if submitted.id == nil { nextID = nextID.advanced(by: 1) }
            return ProposedRecord(
                sealing: submitted.transaction, id: id, isOccurrenceGiven: submitted.isOccurrenceGiven, sealer,
                blindIndex)
        }
        guard let text = submission.idempotencyKey else {
            return ProposedGroup(records: records, mayBeKnown: given > 0)
        }
        // The fingerprint of the whole request covers its content and order. Ids count only if the client chose them.
        var content = ByteWriter(reservingCapacity: records.count * 24)
        for record in records {
            content.write(record.fingerprint)
            if given > 0 { content.write(record.id.rawValue) }
        }
        return ProposedGroup(
            key: IdempotencyKey(subject: submission.subject, key: text, blindIndex),
            keyFingerprint: blindIndex.fingerprint(of: content.bytes), records: records, mayBeKnown: given > 0)
    }

    /// Adds the decisions of duplicates. The submission is already committed, so a failed read is no error.
    private func withDecisions(
        _ items: [SubmissionReceipt.Item], at index: LogIndex, _ deadline: ContinuousClock.Instant
    ) async -> [SubmissionReceipt.Item] {
        var filled = items
        for (position, item) in items.enumerated() where item.decision == nil {
            let stored = try? await stored(item.id, atLeast: index, deadline: deadline)
            filled[position] = .init(id: item.id, isDuplicate: true, decision: stored.map(\.scored))
        }
        return filled
    }

    /// Appends a barrier to the log, at which every node computes its digest. Returns the barrier's index.
    public func startVerification() async throws(BackendError) -> LogIndex {
        try await carry(.verification(id: .random(in: .min ... .max))).index
    }

    /// Raises the version that all nodes keep to. Every member must know it. Returns the entry.
    public func upgrade(to version: ClusterVersion, author: String) async throws(BackendError) -> LogIndex {
        try await carry(.upgrade(author: Self.bounded(author: author), to: version)).index
    }

    /// The deadline of a request that begins now.
    var requestDeadline: ContinuousClock.Instant { .now + .milliseconds(options.requestMilliseconds) }

    /// Proposes anything and returns once it is committed on a majority.
    package func carry(
        _ proposal: Proposal, deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> (index: LogIndex, outcome: ProposalOutcome) {
        try checkWrites()
        return try await forwarder.submit(
            proposal, deadline: deadlineMilliseconds.map { .now + .milliseconds($0) } ?? requestDeadline)
    }
}

extension Coordinator: ReplicaDelegate {
    public func statusChanged(_ status: Status) {
        sequencer.statusChanged(status)
        forwarder.leadershipChanged(leader: status.leader, term: status.term)
    }

    public func committed(through index: LogIndex) {
        installation.committed(through: index)
        sequencer.committed(through: index)
        store.commitAdvanced(to: index)
    }

    public func received(_ content: [UInt8], from peer: NodeID) {
        do {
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
