internal import Raft

/// Clients write and read registers, and what they saw must be linearizable.
final class RegisterWorkload: SimulatedWorkload {
    unowned(unsafe) let cluster: SimulatedCluster
    /// By the positions of their nodes.
    private(set) var machines: [Int: RegisterMachine] = [:]
    private var clients: [Client] = []
    private var sessions: UInt32 = 0
    var lastValue: UInt64 = 0
    var history: [HistoryEntry] = []

    init(_ cluster: SimulatedCluster) { self.cluster = cluster }

    func machine(of node: Node, founding: Membership) -> any StateMachine {
        let machine = RegisterMachine(of: node, founding: founding)
        machines[node.position] = machine
        return machine
    }

    func nextSession() -> UInt32 {
        sessions += 1
        return sessions - 1
    }

    func begin() {
        clients = (0..<cluster.plan.shape.clients).map { Client(position: $0, workload: self) }
        for operation in cluster.plan.operations { clients[operation.client].waiting.append(operation) }
        for client in clients { client.wake() }
    }

    /// One more write and read of every register.
    func probe() {
        for client in clients { client.waiting = [] }
        for key in 0..<cluster.plan.shape.keys {
            let index = key % clients.count
            for kind in [PlannedOperation.Kind.put, .read] {
                clients[index].waiting.append(
                    PlannedOperation(time: cluster.now, client: index, key: UInt8(key), kind: kind, padding: 0))
            }
        }
        for (index, client) in clients.enumerated() {
            // Otherwise clients of a node outside the core would first have to time out.
            client.node = cluster.core[index % cluster.core.count]
            cluster.after(1) { client.begin() }
        }
    }

    var unserved: String? { clients.firstIndex { !$0.isServed }.map { "c\($0)" } }

    func judge(_ result: inout SimulationResult) {
        result.calls = history.count
        guard result.failure == nil else { return }
        switch RegisterHistory.check(history) {
        case .linearizable: break
        case .undecided: result.undecided = 1
        case .violated(let key, let calls):
            result.failure = "linearizability: the calls on register \(key) have no order"
            for call in calls { cluster.note("\(call)") }
        }
    }
}
