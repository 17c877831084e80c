package import Basics
internal import Logging
package import Raft
package import RaftLog

/// One node: the core, its log on a simulated disk, the state machine, and a driver that does what `Replica` does.
package final class Node {
    enum State: Equatable {
        /// Never started.
        case absent
        case up
        /// Stopped by a signal: all events wait.
        case paused
        case down
        /// Its disk is damaged: it refuses to start.
        case refusing
        /// Its disk is gone.
        case wiped
    }

    /// Why a process ends by itself.
    enum EndCause {
        case failedSync, noSpace, read
    }

    package let position: Int
    package private(set) var id: NodeID
    package unowned(unsafe) let cluster: SimulatedCluster
    package var random: SeededRandom
    var state = State.absent
    /// The number of starts. Events for an earlier run do not reach a later one.
    var run = 0
    private(set) var disk: SimulatedDisk

    // Of the present run.
    var core: Core?
    var log: SteppedLog?
    var durable = PersistTicket.none
    var writing = PersistTicket.none
    var writingSince: Microseconds = 0
    var health = DiskHealth.healthy
    var held: [(message: Message, after: PersistTicket)] = []
    package internal(set) var reportedCommit = LogIndex.zero
    var compactionFloor = LogIndex.zero
    /// Transfers that the core has not answered yet.
    var openTransfers: Set<UInt64> = []
    var isEnding = false
    var wasLeader = false
    var newestMembership = LogIndex.zero
    var effects: [Effect] = []

    // Durable beside the log.
    private(set) var machine: (any StateMachine)!
    var outgoing: [SimulatedSnapshot] = []
    var incoming: SimulatedSnapshot?
    var incomingDurable = 0

    private var lastTag: UInt64 = 0
    var isUnderMaintenance = false
    var stalledUntil: Microseconds = 0
    var stallFault: Int?
    /// How long the node stays down after its process has ended by itself.
    var downTime: Microseconds = 0
    /// The crash that comes during its next group commit.
    var doom: (crash: SimulatedDisk.Crash, downFor: Microseconds)?
    var slowApplyUntil: Microseconds = 0
    var slowApplyFault: Int?
    /// Events that came while it was paused.
    var backlog: [() -> Void] = []

    init(position: Int, cluster: SimulatedCluster, founding: Membership?) {
        self.position = position
        id = NodeID(number: UInt64(position) + 1)
        self.cluster = cluster
        random = SeededRandom(seed: cluster.plan.seed, stream: 100 + UInt64(position))
        disk = SimulatedDisk(random: SeededRandom(seed: cluster.plan.seed, stream: 200 + UInt64(position)))
        machine = cluster.workload.machine(of: self, founding: founding ?? .none)
    }

    deinit {
        // The log's files belong to the disk, which must outlive them.
        log = nil
    }

    /// What the oracle knows of it.
    var record: Oracle.Record { cluster.oracle.records[position] }
    package var isRunning: Bool { core != nil }
    /// Its disk has everything that the node has promised.
    var isIntact: Bool { [.up, .paused, .down].contains(state) && !cluster.lostMembers.contains(id) }

    private static let logger = Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }

    private var logOptions: RaftLogOptions {
        RaftLogOptions(
            directory: "", identity: LogIdentity(clusterID: "simulation", nodeID: id),
            segmentBytes: cluster.plan.shape.segmentBytes, cacheBytes: cluster.plan.shape.cacheBytes,
            logger: Self.logger)
    }

    // MARK: For its state machine

    /// See `SimulatedCluster.after`.
    package func after(_ delay: Microseconds, _ action: @escaping () -> Void) { cluster.after(delay, on: self, action) }

    /// By the newest membership that the core has.
    package var voters: [NodeID] { core?.membership.voters ?? [] }

    /// For a read.
    package func nextTag() -> UInt64 {
        lastTag += 1
        return lastTag
    }

    /// How long committed entries wait until they are applied.
    package func drawApplyDelay() -> Microseconds {
        let delay = 1 + random.next(below: cluster.plan.shape.applyDelay)
        guard slowApplyUntil > cluster.now else { return delay }
        if let fault = slowApplyFault { cluster.exercised(fault: fault) }
        return max(delay, slowApplyUntil - cluster.now)
    }

    /// If the log can't be read, the process ends in a moment.
    package func entries(from: LogIndex, through: LogIndex, maxBytes: Int) throws(RaftLogError) -> [LogEntry] {
        do { return try log!.entries(from: from, through: through, maxBytes: maxBytes) } catch {
            readFailed(error)
            throw error
        }
    }

    /// For a machine that checks its own state. The oracle then only checks that the log has all later entries.
    package func noteApplied(_ index: LogIndex) { record.applied = index }

    func save() {
        machine.save()
        if disk.reads > 0 { cluster.saw(.logReadFromDisk) }
        if disk.begunSegments > 0 { cluster.saw(.segmentRotation) }
        disk.reads = 0
        disk.begunSegments = 0
        compact()
    }

    // MARK: Start and end

    /// Starts over with an empty disk, as another life of the same number.
    func beginLife() {
        precondition(core == nil, "a life begins when the one before it is over")
        id = NodeID(number: id.number, life: 1 + UInt64(random.next(below: 1 << 30)))
        disk = SimulatedDisk(random: SeededRandom(seed: random.next()))
        machine = cluster.workload.machine(of: self, founding: .none)
        outgoing = []
        incoming = nil
        isUnderMaintenance = false
        cluster.oracle.reborn(position, as: id)
        cluster.note("\(id) starts over")
        state = .down
        start()
    }

    /// Starts from its disk, unless that is damaged.
    func start() {
        precondition(core == nil, "a node starts when it does not run")
        if !disk.isEmpty, cluster.isHostile, random.chance(percent: 8) { failWhileStarting() }
        do throws(RaftLogError) {
            let (log, recovered) = try openLog()
            if recovered.trimmedTail != nil { cluster.saw(.tornTail) }
            try begin(log, recovered)
        } catch .damaged(let file, let offset, let reason) {
            state = .refusing
            cluster.note("\(id) refuses to start: \(file), \(offset): \(reason)")
            cluster.saw(.damageFound)
            cluster.exercised(.bitRot)
        } catch .system {
            state = .down
            cluster.note("\(id) can't start: no space")
            cluster.restart(self, after: second)
        } catch {
            cluster.fail("\(id) can't start: \(error)")
        }
    }

    private func openLog() throws(RaftLogError) -> (log: SteppedLog, recovered: RecoveredLog) {
        let opened = try SteppedLog.open(logOptions, store: disk)
        disk.settle()
        try opened.log.finishOpening()
        return opened
    }

    /// The power fails again during or just after recovery.
    private func failWhileStarting() {
        var opened: (SteppedLog, RecoveredLog)? =
            random.chance(percent: 30) ? try? openLog() : try? SteppedLog.open(logOptions, store: disk)
        if opened != nil { cluster.saw(.crashDuringRecovery) }
        opened = nil
        _ = disk.crash(.power)
    }

    private func begin(_ log: SteppedLog, _ recovered: RecoveredLog) throws(RaftLogError) {
        let entries = try log.entries(from: log.firstIndex, through: recovered.lastIndex, maxBytes: .max)
        let saved = machine.saved
        cluster.oracle.recovered(record, recovered, entries: entries, membership: saved.membership)
        guard cluster.isSound else { return }
        run += 1
        state = .up
        self.log = log
        disk.reads = 0
        disk.begunSegments = 0
        wasLeader = false
        newestMembership = .zero
        isEnding = false
        doom = nil
        durable = .none
        writing = .none
        health = .healthy
        compactionFloor = .zero
        let outline = try outline(of: recovered)
        machine.start()
        reportedCommit = saved.index
        var configuration = cluster.plan.shape.raft
        configuration.id = id
        configuration.randomSeed = random.next()
        core = Core(
            Raft(
                configuration: configuration, hardState: recovered.hardState,
                log: outline, membership: saved.membership, commit: saved.index))
        cluster.note(
            "\(id) starts: \(recovered.hardState.term), log \(outline.baseIndex)+1...\(outline.lastIndex), folded \(saved.index), membership \(core!.membership)"
        )
        if isUnderMaintenance { step(.mayLead(false)) }
        scheduleTick(after: 1 + random.next(below: cluster.plan.shape.tick))
    }

    private func scheduleTick(after delay: Microseconds) {
        cluster.after(delay, on: self) {
            // Clocks run a little unevenly.
            self.scheduleTick(after: self.cluster.plan.shape.tick + self.random.next(below: 200) - 100)
            self.watchDisk()
            self.step(.tick)
        }
    }

    /// The log for the core. If the state machine came from a snapshot, and the node ended before its log was reset to
    /// that, the log is reset now.
    private func outline(of recovered: RecoveredLog) throws(RaftLogError) -> LogOutline {
        let outline = LogOutline(
            baseIndex: recovered.baseIndex, baseTerm: recovered.baseTerm, outlines: recovered.outlines)
        let saved = machine.saved
        guard saved.index > .zero, outline.term(at: saved.index) != saved.term else { return outline }
        cluster.saw(.installFinishedAtStart)
        log!.reset(ticket: PersistTicket(1), hardState: nil, baseIndex: saved.index, baseTerm: saved.term)
        _ = try log!.beginCommit()
        try log!.finishCommit()
        disk.settle()
        log = nil
        let (log, reopened) = try openLog()
        self.log = log
        cluster.oracle.rebased(record, to: saved.index, term: saved.term)
        return LogOutline(baseIndex: reopened.baseIndex, baseTerm: reopened.baseTerm, outlines: reopened.outlines)
    }

    /// The process ends, and its memory is lost.
    func stop(_ crash: SimulatedDisk.Crash?) {
        guard core != nil else { return }
        record.isLeader = false
        core = nil
        log = nil
        held.removeAll()
        machine.stop()
        openTransfers.removeAll()
        backlog.removeAll()
        if incoming != nil { incoming!.bytes.removeSubrange(incomingDurable...) }
        state = .down
        if let crash, disk.crash(crash) { cluster.saw(.unsyncedWritesLost) }
    }

    func loseDisk() {
        stop(.process)
        state = .wiped
    }

    /// The process will end in a moment, like a service whose disk has failed. Until then it writes nothing.
    func end(_ cause: EndCause) {
        guard !isEnding else { return }
        isEnding = true
        cluster.after(random.next(below: 1_000), on: self) { self.cluster.end(self, cause) }
    }

    /// The log can't be read: the process ends, like a service with a damaged disk.
    func readFailed(_ error: RaftLogError) {
        cluster.note("\(id) ends: \(error)")
        cluster.saw(.damageFound)
        end(.read)
    }
}

/// Keeps the core, a large value, from being copied when it is looked at.
final class Core {
    private var raft: Raft

    init(_ raft: Raft) { self.raft = raft }

    func step(_ event: Event, into effects: inout [Effect]) { raft.step(event, into: &effects) }

    // A key path would copy the whole value for each of these.
    var id: NodeID { raft.id }
    var status: Status { raft.status }
    var term: Term { raft.term }
    var lastIndex: LogIndex { raft.lastIndex }
    var durableIndex: LogIndex { raft.durableIndex }
    var commitIndex: LogIndex { raft.commitIndex }
    var membership: Membership { raft.membership }
    var membershipIndex: LogIndex { raft.membershipIndex }
    var isMembershipCommitted: Bool { raft.isMembershipCommitted }
    var progress: [MemberProgress] { raft.progress }
    var incomingSnapshot: SnapshotOutline? { raft.incomingSnapshot }
    var snapshotsInUse: [SnapshotOutline] { raft.snapshotsInUse }
}
