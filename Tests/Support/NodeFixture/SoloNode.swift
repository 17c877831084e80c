package import Basics
package import Coordinator
import EventLoop
import Foundation
package import Ledger
package import LedgerStore
import Logging
import Postgres
import PostgresFixture
package import Raft
package import RaftLog
package import Replica
package import Security
package import Services
package import StateTransfer
import Synchronization
import TestSupport

/// A node with a real PostgreSQL and no other nodes. What it proposes is committed at once.
package final class SoloNode: Sendable {
    package let coordinator: Coordinator
    package let replica: Replica
    package let alerts: AlertService
    package let access: AccessService
    package let store: LedgerStore
    package let checkpoints: CheckpointWriter
    package let installation: SnapshotInstallation
    package let transfer: StateTransfer
    package let database: String
    package let sealer: Sealer
    package let directory: String
    package let blindIndex: BlindIndex
    private let entries: LogInMemory
    private let loop: EventLoop
    /// The replica does not run, so this gives the ticks at which refused proposals are sent again and deadlines end.
    private let ticks: Task<Void, any Error>
    package let log: RaftLog

    /// Plays consensus.
    private final class LogInMemory: Consensus {
        private let entries: Mutex<[LogEntry]>
        let coordinator = Mutex<Coordinator?>(nil)
        let commitsWithReads = Atomic(false)
        let losesProposals = Atomic(false)
        let withholdsCommits = Atomic(false)
        let reads = Atomic(0)

        init(_ entries: [LogEntry]) { self.entries = Mutex(entries) }

        func append(_ kind: EntryKind, _ payload: [UInt8], _ term: Term) -> LogIndex {
            entries.withLock { entries in
                let index = LogIndex(UInt64(entries.count + 1))
                entries.append(LogEntry(index: index, term: term, kind: kind, payload: payload))
                return index
            }
        }

        func entries(from: LogIndex, through: LogIndex, maxBytes: Int) -> [LogEntry] {
            entries.withLock { Array($0[Int(from.rawValue) - 1..<Int(through.rawValue)]) }
        }

        func propose(_ payload: [UInt8], term: Term, epoch: UInt64, completion: @escaping @Sendable (Bool) -> Void) {
            if losesProposals.load(ordering: .relaxed) { return completion(true) }
            let index = append(.command, payload, term)
            completion(true)
            if withholdsCommits.load(ordering: .relaxed) { return }
            coordinator.withLock { $0 }?.committed(through: index)
        }

        /// As from a leader, whose answer also says what is committed.
        func readIndex() async -> LogIndex? {
            reads.add(1, ordering: .relaxed)
            if commitsWithReads.load(ordering: .relaxed) { coordinator.withLock { $0 }?.committed(through: last) }
            return last
        }

        var logBytes: Int { 0 }
        func upgradeLog(to version: ClusterVersion) {}
        var last: LogIndex { LogIndex(UInt64(entries.withLock { $0.count })) }
    }

    /// - Parameter log: entries that are there already. The node does not lead before it is told to.
    package init(
        number: UInt64 = 1, log entries: [LogEntry] = [],
        capacities: LedgerConfiguration = LedgerConfiguration(transactionIDs: 1_000), ipLookUp: Intake.IPLookUp? = nil,
        clock: ClusterClock = ClusterClock()
    ) throws {
        let logger = Logger(label: "tests") { _ in SwiftLogNoOpLogHandler() }
        directory = NSTemporaryDirectory() + "redoubt-solo-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory + "/checkpoints", withIntermediateDirectories: true)
        let node = NodeID(number)
        let (log, recovered) = try RaftLog.open(
            RaftLogOptions(
                directory: directory + "/log", identity: LogIdentity(clusterID: "test", nodeID: node),
                segmentBytes: 64 << 10, logger: logger), onDurable: { _ in }, onFailure: { _ in })
        self.log = log
        loop = try EventLoop(name: "test")
        loop.start()
        let consensus = LogInMemory(entries)
        self.entries = consensus
        database = try SharedPostgres.get().makeDatabase()
        var options = LedgerStoreOptions(connectionString: database)
        options.gatherMilliseconds = 0
        options.flushPollMilliseconds = 20
        let key = SealingKey(bytes: [UInt8](repeating: 7, count: 32))
        sealer = Sealer(key: key)
        blindIndex = BlindIndex(key: key)
        store = try LedgerStore(
            identity: LedgerStoreIdentity(clusterID: "test", nodeID: node), options: options, sealer: sealer,
            blindIndex: blindIndex, logger: logger, source: consensus.entries)
        checkpoints = CheckpointWriter(
            directory: directory + "/checkpoints", clusterID: "test", last: .zero, logBase: .zero, logger: logger)
        installation = SnapshotInstallation(dataDirectory: directory)
        let membership = Membership(voters: [node], contacts: [node: []])
        replica = Replica(
            loop: loop, log: log, recovered: recovered, membership: (.zero, membership), commit: .zero,
            options: Replica.Options(
                raft: RaftConfiguration(
                    id: node, electionTicks: 10, heartbeatTicks: 1, peerLostStaggerTicks: 1, maxInflightMessages: 1,
                    maxInflightBytes: 1, maxAppendBytes: 1, maxUncommittedBytes: 1, randomSeed: 1),
                tickMilliseconds: 10, snapshotDirectory: directory),
            logger: logger)
        let storage = StateStorage(directory: directory + "/state", configuration: capacities, cacheBytes: 16 << 20)
        var coordinatorOptions = Coordinator.Options(
            node: node, logBytesMaximum: 1 << 30, logBytesRetained: 1 << 26, idsRemembered: 1_000)
        coordinatorOptions.storage = storage
        coordinatorOptions.ipLookUp = ipLookUp
        coordinator = Coordinator(
            replica: replica, consensus: consensus, store: store, checkpoints: checkpoints,
            sealer: sealer, blindIndex: blindIndex,
            initial: CommittedState(state: storage.emptyState(), term: .zero, membership: membership),
            options: coordinatorOptions, clock: clock, logger: logger, onFailure: { _ in })
        let limits = TransferLimits(
            scrubRestSeconds: 1, scrubBytesPerSecond: 1 << 30, backgroundBytesPerSecond: 1 << 30)
        transfer = StateTransfer(
            TransferContext(
                coordinator: coordinator, installation: installation, snapshotDirectory: directory,
                damagePath: directory + "/damaged", limits: limits, recordEvent: { _ in }))
        alerts = AlertService(coordinator)
        access = AccessService(coordinator)
        ticks = Task { [coordinator] in
            while true {
                try await Task.sleep(for: .milliseconds(50))
                coordinator.timePassed()
            }
        }
        consensus.coordinator.withLock { $0 = coordinator }
        coordinator.start()
    }

    /// One that leads.
    package static func leading(clock: ClusterClock = ClusterClock()) throws -> SoloNode {
        let node = try SoloNode(clock: clock)
        node.lead(term: 1)
        return node
    }

    /// A follower that has this node's log, and has applied nothing yet.
    package func restarted(ipLookUp: Intake.IPLookUp? = nil) throws -> SoloNode {
        let node = try SoloNode(
            log: entries.entries(from: LogIndex(1), through: entries.last, maxBytes: .max), ipLookUp: ipLookUp)
        node.entries.commitsWithReads.store(true, ordering: .relaxed)
        return node
    }

    package func lead(term: UInt64) {
        entries.withholdsCommits.store(false, ordering: .relaxed)
        let node = NodeID(1)
        coordinator.statusChanged(Status(role: .leader, term: Term(term), leader: node, established: false))
        coordinator.committed(through: entries.append(.noop, [], Term(term)))
        coordinator.statusChanged(Status(role: .leader, term: Term(term), leader: node, established: true))
    }

    /// From now on no proposal is committed, and none is refused.
    package func loseProposals() { entries.losesProposals.store(true, ordering: .relaxed) }

    /// Proposals enter the log, and only the next term commits them.
    package func withholdCommits() { entries.withholdsCommits.store(true, ordering: .relaxed) }

    package var lastIndex: LogIndex { entries.last }
    /// How often a read has asked the leader what is committed.
    package var readsOfLeader: Int { entries.reads.load(ordering: .relaxed) }

    package func follow(term: UInt64) {
        coordinator.statusChanged(Status(role: .follower, term: Term(term), leader: nil, established: false))
    }

    /// A payment with an id, as it travels.
    package func record(_ submitted: SubmittedTransaction) -> ProposedRecord {
        ProposedRecord(
            sealing: submitted.transaction, id: submitted.id!, isOccurrenceGiven: submitted.isOccurrenceGiven, sealer,
            blindIndex)
    }

    package func submit(_ stretch: ProposedGroup) async throws(BackendError) -> StreamOutcome {
        let result = await withCheckedContinuation { continuation in
            coordinator.submitStream(stretch, deadlineMilliseconds: 60_000) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// The state and PostgreSQL have it when this returns.
    package func commit(through index: LogIndex) async throws {
        coordinator.committed(through: index)
        try await store.waitUntilApplied(index, deadline: .now + patience)
        try await eventually("the state") { coordinator.stateIndex >= index }
    }

    /// PostgreSQL has all that is committed.
    package func settle() async throws { try await store.waitUntilApplied(entries.last, deadline: .now + patience) }

    package func stop() {
        ticks.cancel()
        coordinator.stop()
        entries.coordinator.withLock { $0 = nil }
        store.close()
        loop.stop()
        log.close()
        try? FileManager.default.removeItem(atPath: directory)
    }
}
