internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import Raft
internal import RaftSimulator
internal import Security

/// Sends the plan's operations to the nodes without waiting for earlier ones, and notes the answers.
///
/// Each seed has its own mix of kinds: with all of them all the time, some situations would never build up.
final class LedgerClients: @unchecked Sendable {
    static let users = (0..<6).map { "user-\($0)" }
    static let userKeys = users.map { Keys.blindIndex.index($0, in: .user) }
    static let lists = ["blocked_users", "trusted_users"]
    static let partitions = (0..<2).map { StreamPartition(topic: "payments", number: $0) }

    enum Kind: CaseIterable {
        case payments, repetition, stream, labels, review, `import`, erasure, retention, hold
        case rules, list, approval, revocation, webhook, audit, offset, keys, verification
        case wrongClock, passingTime, databaseAway

        var weight: Int {
            switch self {
            case .payments, .repetition, .stream, .labels: 8
            case .review, .import, .keys: 4
            case .retention, .list, .approval: 3
            default: 1
            }
        }
    }

    unowned(unsafe) let world: LedgerWorkload
    private let kinds: [Kind]
    /// The share of the hostile time, in percent, after which the operator wants each version.
    private let upgrades: [(version: ClusterVersion, percent: Int)]
    /// Of the operation that is being made. So removing one operation changes the others little.
    var random: SeededRandom
    /// As the last answer to an upgrade has said.
    private(set) var version = ClusterVersion.v0_1
    private var acknowledged = LogIndex.zero
    private(set) var calls = 0
    private(set) var isServed = false
    var memory = ClientMemory()
    private var lastNumber: UInt64 = 0

    init(in world: LedgerWorkload, _ random: inout SeededRandom) {
        self.world = world
        let chosen = Kind.allCases.filter { $0 == .payments || random.chance(percent: 65) }
        kinds = chosen.flatMap { repeatElement($0, count: $0.weight) }
        let last = random.pick([0, 0, 0, 30, 60])
        upgrades = [(.v0_2, random.within(0...last)), (.v0_3, last)]
        self.random = random
    }

    var cluster: SimulatedCluster { world.cluster }

    func nextNumber() -> UInt64 {
        lastNumber += 1
        world.history.sentAt[UInt128(lastNumber)] = cluster.now
        return lastNumber
    }

    func perform(_ operation: PlannedOperation) {
        random = SeededRandom(seed: cluster.plan.seed, stream: 1_000 + UInt64(operation.time))
        let running = world.machines.filter { $0.process != nil }
        guard !running.isEmpty else { return }
        let machine = running[operation.client % running.count]
        let due = upgrades.last { 100 * operation.time >= $0.percent * cluster.plan.hostileTime }?.version
        if let due, due > version, random.chance(percent: 50) {
            return send(.upgrade(author: "operator", to: due), to: machine) { _ in self.version = max(self.version, due)
            }
        }
        // Requests that come at one moment share an entry.
        for _ in 0..<random.pick([1, 1, 1, 2, 4]) { perform(random.pick(kinds), at: machine) }
    }

    private func perform(_ kind: Kind, at machine: LedgerMachine) {
        guard let node = machine.process else { return }
        switch kind {
        case .payments: pay(at: machine, node)
        case .repetition: send(.groups([repetition(node)]), to: machine)
        case .stream: stream(at: machine, node)
        case .labels: send(.labels((0..<random.within(1...3)).map { _ in label(of: anyID(), node) }), to: machine)
        case .review: send(.reviews([review(node)]), to: machine)
        case .import: if version >= .v0_2 { send(.past(past(node)), to: machine) }
        case .wrongClock:
            let size = random.pick([60_000_000, SimulatedTime.day, 400 * SimulatedTime.day])
            // Two nodes with the same wrong time, one right after the other, would be a majority.
            let error = size + Int64(nextNumber()) * 10_000_000
            world.time.setWrong(machine.node.position, by: random.chance(percent: 70) ? error : -error)
        case .passingTime: world.time.pass(Int64(random.within(1...100)) * SimulatedTime.day / random.pick([10, 100]))
        case .databaseAway: machine.awayUntil = cluster.now + random.skewed(typical: 500 * millisecond)
        default: if let change = change(kind, node) { send(change, to: machine) }
        }
    }

    /// A request whose outcome stays unknown is sometimes sent again, as a client would.
    func send(
        _ proposal: Proposal, to machine: LedgerMachine, then: @escaping @Sendable (ProposalOutcome) -> Void = { _ in }
    ) {
        calls += 1
        cluster.note("\(machine.node.id) is asked for \(proposal.summary)")
        let (floor, repeats) = (acknowledged, random.chance(percent: 50))
        machine.submit(proposal) { [self] result in
            guard machine.process != nil else { return }
            guard let (index, outcome) = try? result.get() else {
                guard repeats else { return }
                return cluster.after(50 * millisecond) { self.sendAgain(proposal, then: then) }
            }
            cluster.note("\(machine.node.id) answers \(proposal.summary) at \(index): \(outcome.summary)")
            acknowledged = max(acknowledged, index)
            world.history.answers[index, default: []].append(
                SimulatedHistory.Answer(proposal: proposal, outcome: outcome, index: index, floor: floor))
            then(outcome)
        }
    }

    private func sendAgain(_ proposal: Proposal, then: @escaping @Sendable (ProposalOutcome) -> Void) {
        let machine = random.pick(world.machines)
        guard cluster.isHostile, machine.process != nil else { return }
        send(proposal.markedAsRepetition(), to: machine, then: then)
    }

    /// One payment that needs a look-up if memory has forgotten anything, until it is served.
    func probe() {
        guard !isServed else { return }
        cluster.after(300 * millisecond) { self.probe() }
        let machine = world.machines[random.pick(cluster.core)]
        guard let node = machine.process, !machine.node.voters.isEmpty else { return }
        let group = ProposedGroup(records: [newPayment(node).record(node)], mayBeKnown: true)
        send(.groups([group]), to: machine) { _ in self.isServed = true }
    }
}
