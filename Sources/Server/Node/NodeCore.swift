import API
import Basics
import Coordinator
import EventLoop
import Identity
import Ledger
import LedgerStore
import Logging
import Raft
import RaftLog
import Replica
import Security
import Services
import StateTransfer
import Synchronization

/// The node's copy of the ledger: the log, PostgreSQL, the state, and the consensus that keeps them in step with the
/// other nodes. It continues from the data directory.
final class NodeCore: Sendable {
    let configuration: NodeConfiguration
    let directory: DataDirectory
    let history: History
    let replica: Replica
    let store: LedgerStore
    let coordinator: Coordinator
    let transfer: StateTransfer
    let access: AccessService
    let backtests: BacktestService
    let suggestions: SuggestionService
    let ipDatabases: IPDatabaseWatch
    /// If it is set, the sequencer must be stopped before the replica starts.
    let lostState: LostState?
    /// What the log takes of the state's disk during an erasure: it begins a segment before it can remove the old ones.
    let logReserveBytes: Int
    let log: RaftLog
    let failingJobs = FailingJobs()
    private let end: ProcessEnd

    init(
        _ configuration: NodeConfiguration, identity: NodeIdentity, directory: DataDirectory, history: History,
        installation: SnapshotInstallation, loop: EventLoop, sealer: Sealer, blindIndex: BlindIndex, fit: DatabaseFit,
        logger: Logger
    ) throws {
        let end = fit.end
        self.configuration = configuration
        self.directory = directory
        self.history = history
        self.end = end
        if let path = installation.unfinished {
            logger.warning("an installation was cut short, and is done again", metadata: ["snapshot": "\(path)"])
        }
        let logOptions = directory.logOptions(as: identity)
        logReserveBytes = directory.hasLogOnStatesDisk ? logOptions.segmentBytes : 0
        let snapshotPath = try installation.resume(checkpoints: directory.checkpoints, log: logOptions)
        let listener = DurabilityListener()
        let (log, recovered) = try RaftLog.open(
            logOptions, onDurable: { listener.persisted($0) }, onFailure: { end.fail($0) })
        self.log = log
        let recovery = StateRecovery(configuration, end: end)
        let (initial, lost) = try recovery.start(
            founding: identity.founding, logBase: recovered.baseIndex, history: history)
        lostState = lost
        try initial.state.control.activateKey(in: sealer)
        let committed = lost?.index ?? initial.index
        try Self.check(recovered, against: committed, logger)

        let pace = Pace(bytesPerSecond: configuration.limits.backgroundBytesPerSecond)
        var storeOptions = LedgerStoreOptions(connectionString: configuration.postgres)
        storeOptions.firstSnapshotPath = snapshotPath
        storeOptions.pace = pace
        storeOptions.backgroundShare = BackgroundShare(percentOfProcessors: configuration.limits.backgroundPercent)
        storeOptions.timeline = (initial.state.timeline, initial.index)
        store = try LedgerStore(
            identity: LedgerStoreIdentity(clusterID: configuration.clusterID, nodeID: configuration.nodeID),
            options: storeOptions, sealer: sealer, blindIndex: blindIndex, logger: logger,
            events: fit.storeEvents(log, installation, keepsVoting: true)
        ) { from, through, maxBytes in try log.entries(from: from, through: through, maxBytes: maxBytes) }

        replica = Replica(
            loop: loop, log: log, recovered: recovered, membership: (committed, lost?.membership ?? initial.membership),
            commit: committed,
            options: configuration.replicaOptions(as: identity.node, in: directory, pace: pace), logger: logger)
        listener.attach(replica)
        var options = configuration.coordinatorOptions(as: identity.node)
        options.storage = recovery.storage
        let ipDatabases = try IPDatabaseWatch(configuration.ipDatabases, logger: logger)
        self.ipDatabases = ipDatabases
        if !ipDatabases.isEmpty { options.ipLookUp = { ipDatabases.facts(about: $0) } }
        coordinator = Coordinator(
            replica: replica, store: store,
            checkpoints: CheckpointWriter(
                directory: directory.checkpoints, clusterID: configuration.clusterID, last: initial.index,
                logBase: recovered.baseIndex, pace: pace, logger: logger, onDamage: recovery.storage.onFailure),
            sealer: sealer, blindIndex: blindIndex, initial: initial,
            options: options, logger: logger,
            onFailure: { error in
                if case LedgerError.needsConversion = error { end.convert(because: "\(error)") }
                end.fail(error)
            })
        let context = TransferContext(
            coordinator: coordinator, installation: installation, snapshotDirectory: directory.snapshots,
            damagePath: directory.damaged, limits: configuration.transferLimits
        ) { [replica] event in history.record(.content, term: replica.overview.status.term, index: nil, event) }
        transfer = StateTransfer(context)
        access = AccessService(coordinator)
        backtests = BacktestService(coordinator)
        suggestions = SuggestionService(coordinator)
        var recalled = committed
        while recalled < recovered.lastIndex {
            let entries = try log.entries(from: recalled.next, through: recovered.lastIndex, maxBytes: 8 << 20)
            access.recallRevocations(in: entries)
            recalled = entries.last?.index ?? recovered.lastIndex
        }
    }

    /// Why the state takes no changes; nil if it does.
    var stateProblem: String? { lostState?.problem ?? coordinator.checkpoints.stateProblem }

    /// What this node can get only from the leader, in a new life; nil if it lacks nothing like that.
    var lostData: String? { lostState?.problem ?? store.progress.misfit }

    /// To be called when the leader has said that the other members are well.
    func giveUpLostData() {
        guard let lostData else { return }
        // The damaged records would take the room that the new ones need.
        if lostState != nil { try? LedgerCheckpoint.removeOld(in: directory.checkpoints, keeping: 0) }
        end.beginNewLife(because: lostData)
    }

    static func check(_ recovered: RecoveredLog, against checkpoint: LogIndex, _ logger: Logger) throws {
        guard recovered.baseIndex <= checkpoint else {
            throw NodeFault.checkpointMissing(logStartsAfter: recovered.baseIndex)
        }
        guard checkpoint <= recovered.lastIndex else {
            throw NodeFault.logBehindCheckpoint(logEndsAt: recovered.lastIndex, checkpoint: checkpoint)
        }
        logger.info(
            "log recovered",
            metadata: [
                "first": "\(recovered.baseIndex.next)", "entries": "\(recovered.outlines.count)",
                "term": "\(recovered.hardState.term)", "checkpoint": "\(checkpoint)",
            ])
    }

    func stop() async {
        backtests.stop()
        suggestions.stop()
        await coordinator.checkpointBeforeStop()
        coordinator.stop()
        await replica.stop()
    }

    /// To be called when nothing uses the event loop.
    func close() {
        store.close()
        log.close()
    }
}

extension DataDirectory {
    func logOptions(as identity: NodeIdentity) -> RaftLogOptions {
        var options = RaftLogOptions(
            directory: log, identity: LogIdentity(clusterID: identity.clusterID, nodeID: identity.node))
        // A founder has nobody before it to keep to.
        if identity.founding.contains(identity.node) { options.firstVersion = .latest }
        return options
    }
}

/// Forwards the log's events to the replica, which is created after the log is open. Nothing is written before that, so
/// no event is lost.
final class DurabilityListener: Sendable {
    private let replica = Mutex<Replica?>(nil)

    func attach(_ replica: Replica) { self.replica.withLock { $0 = replica } }
    func persisted(_ ticket: PersistTicket) { replica.withLock { $0 }?.persisted(ticket) }
}

/// A part of a node that works beside its core.
protocol NodePart: Sendable {
    var core: NodeCore { get }
}

extension NodePart {
    /// With its present life, which the configuration does not know.
    var node: NodeID { core.coordinator.node }
    var configuration: NodeConfiguration { core.configuration }
    var directory: DataDirectory { core.directory }
    var history: History { core.history }
    var replica: Replica { core.replica }
    var store: LedgerStore { core.store }
    var coordinator: Coordinator { core.coordinator }
    var scrubber: Scrubber { core.transfer.scrubber }
    var sealer: Sealer { core.coordinator.sealer }
    var logger: Logger { core.coordinator.logger }

    /// Whether this node leads and has applied the earlier terms. Before that, its state may be of any age.
    var leadsWithCurrentState: Bool {
        let status = replica.overview.status
        return status.role == .leader && status.established && coordinator.stateTerm == status.term
    }
}
