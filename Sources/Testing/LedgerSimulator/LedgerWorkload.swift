internal import Basics
internal import Coordinator
internal import Ledger
internal import Raft
package import RaftLog
package import RaftSimulator

extension Subject {
    /// The sequencer and the replicated state under every kind of request, checked against `LedgerModel`.
    package static let ledger = Subject(plan: PlanGenerator.heavyPlan, counted: Counted.all) { LedgerWorkload($0) }

    /// The same, and gives each run's committed entries to a test.
    package static func ledger(log: @escaping @Sendable ([LogEntry]) -> Void) -> Subject {
        Subject(plan: PlanGenerator.heavyPlan, counted: Counted.all) { LedgerWorkload($0, onEnd: log) }
    }
}

/// The sizes and speeds of one simulated ledger, drawn from its seed. Memories are tiny, so that they turn often.
struct LedgerShape {
    let memories: LedgerConfiguration
    var limits = Sequencer.Limits()
    var forwarding = LeaderForwarder.Limits()
    let firstVersion: ClusterVersion
    let lookUpDelay: Microseconds
    /// How many times slower than the ledger PostgreSQL is.
    let storeSlowness: Int
    /// These two are about the state's store and the checkpoints.
    let writeDelay: Microseconds
    let failingWritesPercent: Int

    static func drawMemories(_ random: inout SeededRandom) -> LedgerConfiguration {
        LedgerConfiguration(
            transactionIDs: random.pick([4, 10, 24, 60, 2_000]), idempotencyKeys: random.pick([2, 6, 16, 200]),
            users: random.pick([4, 32, 32]), merchants: random.pick([2, 16]), labels: random.pick([2, 6, 20, 200]))
    }

    init(_ random: inout SeededRandom) {
        memories = Self.drawMemories(&random)
        // An entry must fit into a segment of the simulated log.
        limits.recordsPerEntry = random.pick([3, 24, 24])
        forwarding.recordsPerBatch = random.pick([3, 24, 24])
        limits.recordsOfSecondEntry = random.pick([1, 1, 4])
        limits.recordsWorthPreparing = 2
        limits.recordsPrepared = 24
        limits.recordsUnapplied = random.pick([memories.transactionIDs / 4, 1_000])
        limits.proposalsWaiting = random.pick([6, 4_096, 4_096])
        limits.gatherMilliseconds = random.pick([2, 2, 40])
        limits.recentBytes = random.pick([0, 4 << 10, 1 << 20])
        limits.bytesPerCheckpoint = random.pick([2, 8, 32]) << 10
        if random.chance(percent: 15) { limits.encodedBytesPerEntry = 3 << 10 }
        firstVersion = random.pick([.previous, .latest])
        lookUpDelay = random.pick([300, 3_000, 40_000])
        storeSlowness = random.pick([1, 1, 20])
        writeDelay = random.pick([300, 3_000, 30_000])
        failingWritesPercent = random.pick([0, 5, 40])
    }
}

/// A ledger on each node of a simulated cluster, its clients, and all that they have seen.
final class LedgerWorkload: SimulatedWorkload {
    /// An entry of the log, whether it is committed or not.
    struct Slot: Hashable {
        let index: LogIndex
        let term: Term
    }

    unowned(unsafe) let cluster: SimulatedCluster
    let shape: LedgerShape
    let time: SimulatedTime
    let history = SimulatedHistory()
    /// By the positions of their nodes.
    private(set) var machines: [LedgerMachine] = []
    var snapshots: [(bytes: [UInt8], store: MemoryStore)] = []
    private var clients: LedgerClients!
    private let onEnd: ([LogEntry]) -> Void

    init(_ cluster: SimulatedCluster, onEnd: @escaping ([LogEntry]) -> Void = { _ in }) {
        self.cluster = cluster
        self.onEnd = onEnd
        var random = SeededRandom(seed: cluster.plan.seed, stream: 5)
        shape = LedgerShape(&random)
        time = SimulatedTime(cluster, &random)
        clients = LedgerClients(in: self, &random)
    }

    func machine(of node: Node, founding: Membership) -> any StateMachine {
        let machine = LedgerMachine(of: node, in: self, founding: founding)
        if node.position < machines.count {
            machines[node.position] = machine
        } else {
            machines.append(machine)
        }
        return machine
    }

    func begin() {
        cluster.note("\(shape)")
        for operation in cluster.plan.operations {
            cluster.at(operation.time) { if self.cluster.isHostile { self.clients.perform(operation) } }
        }
    }

    func probe() {
        time.correctAll()
        for machine in machines { machine.awayUntil = 0 }
        clients.probe()
    }

    var unserved: String? { clients.isServed ? nil : "the last payment" }

    func judge(_ result: inout SimulationResult) {
        result.calls = clients.calls
        guard result.failure == nil else { return }
        do {
            try history.check(shape.memories, count: cluster.count)
            onEnd(history.log)
        } catch {
            result.failure = "\(error)"
            cluster.note("VIOLATION: \(error)")
        }
    }
}
