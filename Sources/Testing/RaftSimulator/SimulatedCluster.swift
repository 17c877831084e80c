package import Basics
package import Raft

/// A cluster and everything around it, drawn from one seed: first a hostile time with faults, in which no invariant may
/// be violated, then peace for a connected majority, which must recover.
package final class SimulatedCluster {
    private struct ScheduledEvent {
        var time: Microseconds
        var node: Node?
        var action: () -> Void
    }

    package let plan: Plan
    package private(set) var now: Microseconds = 0
    /// The next event is the last one, and of two at one moment the older one.
    private var queue: [ScheduledEvent] = []
    package private(set) var nodes: [Node] = []
    var network: Network
    let oracle: Oracle
    private(set) var workload: (any SimulatedWorkload)!
    var coverage = Coverage()
    var trace: Trace?
    var steps = 0

    package internal(set) var isHostile = true
    /// In peace: the positions of the nodes that must recover.
    package internal(set) var core: [Int] = []
    var peaceBegan: Microseconds = 0
    var isDone = false
    /// Their disks are lost, or will be found damaged.
    var lostMembers: Set<NodeID> = []
    /// The positions of the nodes that should vote, according to the operator.
    var wantedVoters: Set<Int>
    var lastTag: UInt64 = 0
    /// The planned change that was not requested yet.
    var pendingChange: Int?
    /// By planned fault: whether it has had an effect.
    var wasExercised: [Bool]

    var faultRandom: SeededRandom
    package var clientRandom: SeededRandom
    private(set) var failure: String?
    /// The next snapshot gets a wrong bit.
    var rotsNextSnapshot = false
    /// A power failure that waits for a write.
    var pendingBlackout: (fault: Int, downFor: Microseconds)?
    /// The node whose core runs now, in case it traps.
    var present: Int?

    init(_ plan: Plan, of subject: Subject, tracing: Bool) {
        self.plan = plan
        trace = tracing ? Trace() : nil
        let size = plan.shape.size
        let founders = (1...plan.shape.voters).map { NodeID(number: UInt64($0)) }
        wantedVoters = Set(0..<plan.shape.voters)
        network = Network(shape: plan.shape, size: size, random: SeededRandom(seed: plan.seed, stream: 2))
        oracle = Oracle(ids: (1...size).map { NodeID(number: UInt64($0)) })
        wasExercised = Array(repeating: false, count: plan.faults.count)
        faultRandom = SeededRandom(seed: plan.seed, stream: 3)
        clientRandom = SeededRandom(seed: plan.seed, stream: 4)
        let founding = Membership(
            voters: founders,
            contacts: Dictionary(uniqueKeysWithValues: founders.map { ($0, SimulatedCluster.contact(of: $0)) }))
        workload = subject.workload(self)
        for position in 0..<size {
            nodes.append(
                Node(position: position, cluster: self, founding: position < plan.shape.voters ? founding : nil))
        }
    }

    /// The newest entry that any node has known to be committed.
    package var committedIndex: LogIndex { oracle.committedIndex }

    /// Whether a fault keeps what one node sends from the other.
    package func isCut(from: Node, to: Node) -> Bool { network.isCut(from: from.position, to: to.position) }

    // MARK: Time

    var isSound: Bool { failure == nil && oracle.violation == nil }
    /// The first thing that was wrong.
    var complaint: String? { failure ?? oracle.violation }

    package func after(_ delay: Microseconds, _ action: @escaping () -> Void) { at(now + delay, action) }

    /// For the process of a node: a paused one acts when it is resumed, and one that has ended does not act.
    func after(_ delay: Microseconds, on node: Node, _ action: @escaping () -> Void) {
        let run = node.run
        at(now + delay, in: node) { if node.run == run, node.isRunning { action() } }
    }

    /// - Parameter node: holds the action back while it is paused.
    package func at(_ time: Microseconds, in node: Node? = nil, _ action: @escaping () -> Void) {
        // Most events are due soon, so few are passed.
        var place = queue.count
        while place > 0, queue[place - 1].time <= time { place -= 1 }
        queue.insert(ScheduledEvent(time: time, node: node, action: action), at: place)
    }

    /// Runs to the end of peace, or to the first violation.
    func run() {
        for (index, planned) in plan.faults.enumerated() {
            coverage.plan(planned.kind)
            at(planned.time) { if self.isHostile { self.begin(fault: index) } }
        }
        for node in nodes {
            if node.position < plan.shape.voters { node.start() }
            scheduleSave(of: node, after: 1 + faultRandom.next(below: plan.shape.savePeriod))
        }
        workload.begin()
        after(plan.shape.electionTimeout) { self.administer() }
        at(plan.hostileTime) { self.makePeace() }
        while isSound, !isDone, let event = queue.popLast() {
            now = event.time
            if let node = event.node, node.state == .paused {
                node.backlog.append(event.action)
            } else {
                event.action()
            }
        }
        if let complaint { note("VIOLATION: \(complaint)") }
        // The actions refer to this cluster, which would otherwise never be freed.
        queue = []
        for node in nodes {
            node.backlog = []
            node.machine.stop()
        }
    }

    private func scheduleSave(of node: Node, after delay: Microseconds) {
        after(delay) {
            if node.state == .up { node.save() }
            self.scheduleSave(of: node, after: self.plan.shape.savePeriod)
        }
    }

    // MARK: Network

    /// - Parameter payloads: those of the message's entries, or a part of a snapshot.
    func transmit(_ message: Message, payloads: [[UInt8]]) {
        guard isSound else { return }
        let (from, to) = (message.from.position, message.to.position)
        let receiver = nodes[to]
        let run = receiver.run
        func arrive() {
            network.arrived(from: from, to: to)
            guard receiver.id == message.to, plan.shape.deliversToNextRun || receiver.run == run else { return }
            receiver.step(.receive(message), payloads: payloads)
        }
        let passage = network.send(from: from, to: to, at: now)
        if let fault = passage.clog { exercised(fault: fault) }
        if passage.overtakes { saw(.messageReordered) }
        switch passage.fate {
        case .arrives(let time, let again):
            at(time, in: receiver, arrive)
            if let again {
                saw(.messageDuplicated)
                exercised(.duplication)
                at(again, in: receiver, arrive)
            }
            if network.slowness > 0 { exercised(.slowNetwork) }
        case .lost:
            saw(.messageLost)
            if network.lossPercent > 0 { exercised(.loss) }
            note("lost: \(TraceText.of(message))")
        case .blocked(let fault):
            exercised(fault: fault)
            note("cut off: \(TraceText.of(message))")
        case .overflow: saw(.linkOverflow)
        }
    }

    // MARK: Reports

    func saw(_ event: CoverageEvent) { coverage.saw(event) }
    package func count(_ name: String) { coverage.counts[name, default: 0] += 1 }

    package func note(_ line: @autoclosure () -> String) { if trace != nil { trace!.add(line(), at: now) } }

    /// For failures that the oracle does not see.
    package func fail(_ what: String) { if failure == nil { failure = what } }
}
