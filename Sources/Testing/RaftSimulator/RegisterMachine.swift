internal import Basics
internal import Raft
internal import RaftLog

/// The registers of one node, and the requests of its clients.
final class RegisterMachine: StateMachine {
    /// Registers from a snapshot may be ahead of the position.
    private typealias Content = (position: FoldPosition, registers: Registers)

    private unowned(unsafe) let node: Node
    private var present: Content
    private var durable: Content

    // Of the present run.
    private var isApplyScheduled = false
    private var batch: [ClientCall] = []
    /// The calls whose entries the core is being given.
    private var proposed: [ClientCall] = []
    private var pendingWrites: [LogIndex: (term: Term, call: ClientCall)] = [:]
    private var openReads: [UInt64: ClientCall] = [:]
    private var waitingReads: [(index: LogIndex, call: ClientCall)] = []

    init(of node: Node, founding: Membership) {
        self.node = node
        present = (FoldPosition(membership: founding), Registers(keys: node.cluster.plan.shape.keys))
        durable = present
    }

    private var cluster: SimulatedCluster { node.cluster }
    var saved: FoldPosition { durable.position }
    var durableIndex: LogIndex { saved.index }

    func start() {
        present = durable
        if cluster.plan.defect == .skipsEntries { present.registers.skip(to: node.reportedCommit) }
        isApplyScheduled = false
        cluster.oracle.restored(node.record, index: present.registers.index, digest: present.registers.digest)
    }

    func stop() {
        batch.removeAll()
        pendingWrites.removeAll()
        openReads.removeAll()
        waitingReads.removeAll()
    }

    func save() { durable = present }

    func backlog(through index: LogIndex) -> String? {
        guard present.position.index == index, present.registers.index == index else {
            return "has applied \(present.position.index) of \(index)"
        }
        return openReads.isEmpty && waitingReads.isEmpty ? nil : "owes a read its answer"
    }

    // MARK: Requests

    func request(_ call: ClientCall) {
        switch call.command.operation {
        case .read:
            if cluster.plan.defect == .readsLocally { return answer(call) }
            let tag = node.nextTag()
            openReads[tag] = call
            node.step(.read(tag: tag))
        case .put, .compareAndSet:
            // An applied request is committed, so a repetition can be answered at once.
            if let outcome = present.registers.outcome(of: call.command.request) {
                cluster.saw(.repeatedRequestDropped)
                return call.answer(.done(outcome))
            }
            if batch.isEmpty {
                node.after(node.random.next(below: cluster.plan.shape.batchDelay + 1)) { self.proposeBatch() }
            }
            batch.append(call)
        }
    }

    /// Proposes the writes that have come since the last batch.
    private func proposeBatch() {
        let calls = batch
        batch.removeAll()
        guard let core = node.core, !calls.isEmpty else { return }
        let isLeader = core.status.role == .leader && core.status.established
        // Sometimes the core itself is asked, which must refuse.
        guard isLeader || node.random.chance(percent: 5) else {
            for call in calls { call.answer(.refused(leader: core.status.leader)) }
            return
        }
        let payloads = calls.map { $0.command.encode(padding: $0.padding) }
        // The core must refuse what was prepared in an earlier term.
        let isLate = core.term > .zero && node.random.chance(percent: 1)
        let term = isLate ? Term(core.term.rawValue - 1) : core.term
        proposed = calls
        node.step(.propose(byteCounts: payloads.map(\.count), term: term), payloads: payloads)
        proposed = []
    }

    func hear(_ effect: Effect) {
        switch effect {
        case .commit: scheduleApply()
        case .proposalAccepted(let first, let count, let term):
            for (offset, call) in proposed.prefix(count).enumerated() {
                cluster.saw(.proposal)
                pendingWrites[first.advanced(by: offset)] = (term, call)
                if cluster.plan.defect == .answersUncommitted { call.answer(.done(.written)) }
            }
        case .proposalRefused:
            for call in proposed { call.answer(.refused(leader: node.core?.status.leader)) }
        case .readReady(let tag, let index):
            guard let call = readEnds(tag) else { return }
            cluster.saw(.read)
            if node.core!.status.role != .leader { cluster.saw(.forwardedRead) }
            waitingReads.append((index, call))
            answerReads()
        case .readRefused(let tag):
            guard let call = readEnds(tag) else { return }
            cluster.saw(.readRefused)
            call.answer(.refused(leader: node.core?.status.leader))
        default: break
        }
    }

    private func readEnds(_ tag: UInt64) -> ClientCall? {
        let call = openReads.removeValue(forKey: tag)
        if call == nil { cluster.fail("\(node.id) answers read \(tag) twice, or after a restart") }
        return call
    }

    private func answerReads() {
        waitingReads.removeAll { index, call in
            guard index <= present.registers.index || cluster.plan.defect == .readsTooEarly else { return false }
            answer(call)
            return true
        }
    }

    private func answer(_ read: ClientCall) { read.answer(.done(.value(present.registers[read.command.key]))) }

    // MARK: Applying

    private func scheduleApply() {
        guard !isApplyScheduled, present.position.index < node.reportedCommit else { return }
        isApplyScheduled = true
        node.after(node.drawApplyDelay()) { self.apply() }
    }

    func apply() {
        isApplyScheduled = false
        guard present.position.index < node.reportedCommit,
            let entries = try? node.entries(
                from: present.position.index.next, through: node.reportedCommit, maxBytes: 16 << 10)
        else { return }
        for entry in entries {
            apply(entry)
            guard cluster.isSound else { return }
        }
        answerReads()
        scheduleApply()
    }

    private func apply(_ entry: LogEntry) {
        (present.position.index, present.position.term) = (entry.index, entry.term)
        if entry.kind == .membership, let membership = Membership(decoding: entry.payload) {
            present.position.membership = (entry.index, membership)
        }
        // Registers from a snapshot may contain this entry already.
        guard entry.index > present.registers.index else { return }
        let command = entry.kind == .command ? try? RegisterCommand(decoding: entry.payload) : nil
        let result = present.registers.apply(
            command, at: entry.index, remembersRequests: cluster.plan.defect != .forgetsRequests)
        cluster.oracle.applied(
            node.record, index: entry.index, digest: present.registers.digest, request: command?.request,
            isNew: result?.isNew ?? false)
        if let result, !result.isNew { cluster.saw(.repeatedRequestDropped) }
        guard let pending = pendingWrites.removeValue(forKey: entry.index) else { return }
        // An entry of another leader is no answer: the client repeats its request.
        if pending.term == entry.term, let result { pending.call.answer(.done(result.outcome)) }
    }

    // MARK: Snapshots

    func snapshot() -> [UInt8]? { (cluster.plan.shape.snapshotsRunAhead ? present : durable).registers.snapshot() }

    func install(_ snapshot: [UInt8], _ outline: SnapshotOutline) -> Bool {
        guard let registers = Registers(snapshot: snapshot) else { return false }
        // The present registers may be newer, from an earlier snapshot that was ahead of its index.
        if registers.index >= present.registers.index { present.registers = registers }
        present.position = FoldPosition(index: outline.index, term: outline.term, membership: outline.membership)
        durable = present
        cluster.oracle.restored(node.record, index: present.registers.index, digest: present.registers.digest)
        answerReads()
        return true
    }
}
