internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import LedgerStore
internal import Logging
internal import Raft
internal import RaftLog
internal import RaftSimulator
internal import Security

/// The ledger of one simulated node: the real sequencer, forwarder, clock and state, with a stand-in for PostgreSQL.
/// It plays the threads that they have in a node.
final class LedgerMachine: StateMachine, @unchecked Sendable {
    /// What a process has in memory.
    struct Process {
        let sequencer: Sequencer
        let forwarder: LeaderForwarder
        let clock: ClusterClock
        let sealer: Sealer
    }

    private static let logger = Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }
    /// Deadlines count from here.
    private static let origin = ContinuousClock.now

    unowned(unsafe) let node: Node
    unowned(unsafe) let world: LedgerWorkload
    private let checkpoints: SimulatedCheckpoints
    private var flushed = MemoryStore()
    private(set) var store = MemoryStore()
    /// PostgreSQL is away until then.
    var awayUntil: Microseconds = 0

    private(set) var process: Process?
    /// When the sequencer's thread wakes next.
    private var waking: Microseconds?
    private var isApplyScheduled = false
    private var mayLead = true
    private var refusedEpoch: UInt64 = 0
    /// The leader's newest proposed update with an entry.
    private var newest: ObservedUpdate?
    /// Where consensus has put the entry that it is being given.
    private var accepted: LedgerWorkload.Slot?
    private var reads: [UInt64: @Sendable (LogIndex?) -> Void] = [:]

    init(of node: Node, in world: LedgerWorkload, founding: Membership) {
        self.node = node
        self.world = world
        checkpoints = SimulatedCheckpoints(of: node, in: world, founding: founding)
    }

    private var cluster: SimulatedCluster { node.cluster }
    private var instant: ContinuousClock.Instant { Self.origin + .microseconds(cluster.now) }
    var saved: FoldPosition { checkpoints.position }
    var durableIndex: LogIndex { min(saved.index, flushed.applied) }

    // MARK: The process

    func start() {
        guard let initial = readState() else { return }
        checkpoints.start()
        let sealer = Sealer(Keys.ring)
        let clock = ClusterClock(
            wall: { self.world.time.wall(at: self.node.position) }, monotonic: { self.world.time.monotonic })
        let sequencer = Sequencer(
            consensus: self, database: self, sealer: sealer, blindIndex: Keys.blindIndex, checkpoints: checkpoints,
            initial: initial, limits: world.shape.limits, clock: clock, logger: Self.logger
        ) { error in
            if self.process != nil, !(error is RaftLogFailure) { self.cluster.fail("state: \(self.node.id): \(error)") }
        }
        sequencer.founding = VersionChange(to: world.shape.firstVersion)
        sequencer.onProposedUpdate = { self.observe($0) }
        let now: @Sendable () -> ContinuousClock.Instant = { self.instant }
        let isRecent: @Sendable (TransactionID) -> Bool = { [recent = sequencer.recentPayments] in recent[$0] != nil }
        let forwarder = LeaderForwarder(limits: world.shape.forwarding, now: now, isRecent: isRecent) {
            batch, proposal, leader, answer in
            guard leader == self.node.id else { return self.send(.forward(batch: batch, proposal), to: leader) }
            self.process?.sequencer.submit(proposal, reply: answer)
            self.wake()
        }
        process = Process(sequencer: sequencer, forwarder: forwarder, clock: clock, sealer: sealer)
        (store, waking, isApplyScheduled, mayLead, refusedEpoch) = (flushed, nil, false, true, 0)
        node.noteApplied(saved.index)
        clock.compare(as: node.id.number, among: [])
        sequencer.committed(through: saved.index)
        node.after(1) { self.scheduleApply() }
        wake()
        node.after(1) { self.tick() }
    }

    private func readState() -> CommittedState? {
        do {
            let state = try checkpoints.readState()
            return CommittedState(state: state, term: saved.term, membership: saved.membership.membership)
        } catch {
            cluster.fail("checkpoint: \(node.id): \(error)")
            return nil
        }
    }

    func stop() {
        guard let process = process.take() else { return }
        if !cluster.isHostile { world.history.keep(process.sequencer.committedState.state, store) }
        reads = [:]
        checkpoints.stop()
        process.sequencer.stop()
        _ = process.sequencer.work()
    }

    private func tick() {
        guard let process else { return }
        node.after(200 * millisecond) { self.tick() }
        process.forwarder.tick(now: instant)
        compareClocks(process.clock)
        let asked = process.clock.monotonic()
        for other in world.machines where other !== self {
            send(to: other) { answering in
                let time = answering.clock.own
                other.send(to: self) { asking in
                    asking.clock.heard(time, from: other.node.id.number, asked: asked)
                    self.compareClocks(asking.clock)
                }
            }
        }
    }

    private func compareClocks(_ clock: ClusterClock) {
        clock.compare(as: node.id.number, among: node.voters.map(\.number))
        let isOff = clock.standing.isOff
        guard mayLead == isOff else { return }
        mayLead = !isOff
        if isOff { cluster.count(Counted.clockOff) }
        node.step(.mayLead(mayLead))
    }

    /// The sequencer's thread works soon, or after this time.
    private func wake(after delay: Microseconds? = nil) {
        let time = cluster.now + (delay ?? node.random.within(20...1_500))
        guard process != nil, time < waking ?? .max else { return }
        waking = time
        node.after(time - cluster.now) {
            guard self.waking == time, let sequencer = self.process?.sequencer else { return }
            self.waking = nil
            guard let milliseconds = sequencer.work() else { return }
            if sequencer.state.pendingCount > 1 { self.cluster.count(Counted.secondEntry) }
            self.node.noteApplied(sequencer.stateIndex)
            self.wake(after: max(1, milliseconds) * millisecond)
        }
    }

    func hear(_ effect: Effect) {
        guard let process else { return }
        switch effect {
        case .statusChanged(let status):
            if status.role != .leader, process.sequencer.state.pendingCount > 0 { cluster.count(Counted.undo) }
            if status.role != .leader, process.sequencer.state.pendingCount > 1 {
                cluster.count(Counted.secondEntryUndone)
            }
            process.sequencer.statusChanged(status)
            process.forwarder.leadershipChanged(leader: status.leader, term: status.term)
        case .commit(let index):
            process.sequencer.committed(through: index)
            scheduleApply()
        case .proposalAccepted(let first, _, let term): accepted = LedgerWorkload.Slot(index: first, term: term)
        case .readReady(let tag, let index): reads.removeValue(forKey: tag)?(index)
        case .readRefused(let tag): reads.removeValue(forKey: tag)?(nil)
        default: break
        }
        wake()
    }

    func backlog(through index: LogIndex) -> String? {
        guard let process else { return "has no ledger" }
        guard process.sequencer.stateIndex == index, store.applied == index else {
            return "has applied \(process.sequencer.stateIndex) and stored \(store.applied) of \(index)"
        }
        return process.forwarder.depth == 0 ? nil : "owes a request its answer"
    }

    // MARK: Requests

    func submit(_ proposal: Proposal, answer: @escaping @Sendable (LeaderForwarder.Answer) -> Void) {
        process?.forwarder.submit(proposal, deadline: instant + .seconds(3), answer: answer)
    }

    private func observe(_ update: ProposedUpdate) {
        guard let state = process?.sequencer.state else { return }
        cluster.note("\(node.id) proposes \(update.proposal.summary): \(update.outcome.summary)")
        let observed = ObservedUpdate(update, at: cluster.now, trueTime: world.time.now)
        if update.command != nil {
            newest = observed
        } else if state.pendingCount > 0 {
            newest?.reads.append(observed)
        } else {
            world.history.reads[state.applied, default: []].append(observed)
        }
    }

    /// As over TCP: in order, or not at all.
    private func send(to other: LedgerMachine, _ arrival: @escaping (Process) -> Void) {
        guard process != nil, other.node.isRunning, !cluster.isCut(from: node, to: other.node) else { return }
        other.node.after(cluster.plan.shape.networkDelay) { other.process.map(arrival) }
    }

    private func send(_ message: CoordinatorMessage, to id: NodeID) {
        guard let other = world.machines.first(where: { $0.node.id == id }),
            !(cluster.isHostile && node.random.chance(percent: 1))
        else { return }
        let (bytes, sender) = (message.encode(), node.id)
        send(to: other) { process in
            switch try? bytes.withUnsafeBytes({ try CoordinatorMessage.decode($0) }) {
            case .forward(let batch, let proposal):
                process.sequencer.submit(proposal) { other.send(.reply(batch: batch, $0), to: sender) }
                other.wake()
            case .reply(let batch, let reply): process.forwarder.answered(batch: batch, reply)
            case nil: other.cluster.fail("codec: a message of \(sender) can't be read")
            }
        }
    }

    // MARK: The store

    private func scheduleApply() {
        guard !isApplyScheduled, store.applied < node.reportedCommit else { return }
        isApplyScheduled = true
        node.after(max(node.drawApplyDelay() * world.shape.storeSlowness, awayUntil - cluster.now)) { self.apply() }
    }

    func apply() {
        isApplyScheduled = false
        guard let process, store.applied < node.reportedCommit,
            let entries = try? entries(from: store.applied.next, through: node.reportedCommit, maxBytes: 64 << 10)
        else { return }
        do {
            for entry in entries { try store.apply(entry, process.sealer) }
        } catch {
            return cluster.fail("\(error)")
        }
        scheduleApply()
    }

    func save() { flushed = store }

    // MARK: Snapshots

    /// The checkpoint, and the number under which the world keeps the tables.
    func snapshot() -> [UInt8]? {
        guard let checkpoint = checkpoints.saved?.bytes, store.applied >= saved.index else { return nil }
        var writer = ByteWriter()
        writer.write(UInt32(world.snapshots.count))
        writer.append(checkpoint)
        world.snapshots.append((writer.bytes, store))
        return writer.bytes
    }

    func install(_ snapshot: [UInt8], _ outline: SnapshotOutline) -> Bool {
        guard let sequencer = process?.sequencer, let sent = world.snapshots.last(where: { $0.bytes == snapshot })
        else {
            return false
        }
        // It may have yet to hear that it has lost the leadership.
        _ = sequencer.work()
        let position = FoldPosition(index: outline.index, term: outline.term, membership: outline.membership)
        do {
            try checkpoints.install(snapshot.dropFirst(4), at: position)
        } catch {
            cluster.fail("snapshot: \(node.id): \(error)")
        }
        if sent.store.applied > store.applied { store = sent.store }
        flushed = store
        guard let snapshot = readState() else { return false }
        do { try sequencer.replaceState(by: snapshot) } catch { cluster.fail("snapshot: \(node.id): \(error)") }
        node.noteApplied(sequencer.stateIndex)
        cluster.count(Counted.snapshot)
        return true
    }
}

/// The node ends because of it, as it should.
private struct RaftLogFailure: Error {}

extension LedgerMachine: Consensus {
    func entries(from: LogIndex, through: LogIndex, maxBytes: Int) throws -> [LogEntry] {
        guard process != nil, let entries = try? node.entries(from: from, through: through, maxBytes: maxBytes) else {
            throw RaftLogFailure()
        }
        world.history.keep(entries)
        return entries
    }

    func propose(_ payload: [UInt8], term: Term, epoch: UInt64, completion: @escaping @Sendable (Bool) -> Void) {
        let observed = newest
        node.after(20) { [self] in
            accepted = nil
            if epoch > refusedEpoch {
                node.step(.propose(byteCounts: [payload.count], term: term), payloads: [payload])
            }
            if let accepted {
                world.history.updates[accepted] = observed
            } else {
                refusedEpoch = max(refusedEpoch, epoch)
            }
            completion(accepted != nil)
            wake()
        }
    }

    func readIndex(completion: @escaping @Sendable (LogIndex?) -> Void) {
        guard process != nil else { return }
        node.after(20) { [self] in
            let tag = node.nextTag()
            reads[tag] = completion
            node.step(.read(tag: tag))
        }
    }

    func readIndex() async -> LogIndex? { preconditionFailure("nothing waits in a simulation") }
    var logBytes: Int { 0 }
    func upgradeLog(to version: ClusterVersion) {}
}

extension LedgerMachine: LedgerDatabase {
    var appliedIndex: LogIndex { store.applied }
    var state: LedgerStoreState { awayUntil > cluster.now ? .connecting(attempts: 1, reason: nil) : .ready }

    func lookUp(_ question: LookUp, completion: @escaping @Sendable (Result<LookUp.Answer, any Error>) -> Void) {
        cluster.count(Counted.lookUp)
        answer(question, until: cluster.now + second) { result in
            completion(result)
            self.wake()
        }
    }

    /// The state moves on while the question and the answer are on their ways.
    private func answer(
        _ question: LookUp, until deadline: Microseconds,
        _ completion: @escaping (Result<LookUp.Answer, any Error>) -> Void
    ) {
        node.after(node.random.skewed(typical: world.shape.lookUpDelay)) { [self] in
            guard state == .ready, cluster.now < deadline || store.applied >= question.atLeast else {
                return completion(.failure(Violation(description: "PostgreSQL is away or lags")))
            }
            guard store.applied >= question.atLeast else { return answer(question, until: deadline, completion) }
            let asksForDuplicates = !question.ids.isEmpty
            let found: LookUp.Answer = (
                asksForDuplicates ? store.lookUp(ids: question.ids, keys: []) : nil,
                question.payments.isEmpty ? nil : store.payments(question.payments)
            )
            node.after(node.random.skewed(typical: world.shape.lookUpDelay)) { completion(.success(found)) }
        }
    }
}
