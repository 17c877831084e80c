internal import Basics
internal import Raft

/// One attempt of a client's request at one node.
struct ClientCall {
    let client: Client
    /// The same for all attempts, so that the answer to an earlier one counts.
    let command: RegisterCommand
    let padding: Int

    func answer(_ reply: ClientReply) {
        client.cluster.after(client.cluster.clientRandom.within(100...2_000)) { client.hear(reply, to: self) }
    }
}

enum ClientReply {
    case done(Outcome)
    /// This attempt never takes effect.
    case refused(leader: NodeID?)
}

/// A client makes one request at a time, and repeats it with the same id at one node after the other until it is
/// answered or given up.
final class Client {
    private static let attemptsPerRequest = 12

    private let position: Int
    private unowned(unsafe) let workload: RegisterWorkload
    private var session: UInt32
    private var lastNumber: UInt32 = 0
    /// The one that the client takes for the leader.
    var node: Int
    /// Operations that it has not begun.
    var waiting: ArraySlice<PlannedOperation> = []
    /// `place` is that of the call in the history.
    private var current: (call: ClientCall, attempts: Int, place: Int)?
    /// Rises with every attempt, so that an old timer does nothing.
    private var attempt = 0
    /// The last value that the client saw in each register, for its compare-and-sets.
    private var seen: [UInt64]

    init(position: Int, workload: RegisterWorkload) {
        self.position = position
        self.workload = workload
        let cluster = workload.cluster
        session = workload.nextSession()
        node = position % cluster.nodes.count
        seen = Array(repeating: 0, count: cluster.plan.shape.keys)
    }

    fileprivate var cluster: SimulatedCluster { workload.cluster }
    var isServed: Bool { current == nil && waiting.isEmpty }

    func wake() {
        guard let next = waiting.first else { return }
        cluster.at(max(cluster.now + 1, next.time)) { self.begin() }
    }

    func begin() {
        guard current == nil, let planned = waiting.popFirst() else { return }
        workload.lastValue += 1
        let operation: Operation =
            switch planned.kind {
            case .put: .put(workload.lastValue)
            case .compareAndSet: .compareAndSet(expected: seen[Int(planned.key)], new: workload.lastValue)
            case .read: .read
            }
        lastNumber += 1
        let command = RegisterCommand(
            request: RequestID(client: session, number: lastNumber), key: planned.key, operation: operation)
        current = (ClientCall(client: self, command: command, padding: planned.padding), 0, workload.history.count)
        workload.history.append(
            HistoryEntry(
                client: session, key: planned.key, operation: operation, invoked: cluster.now, returned: nil,
                outcome: nil))
        cluster.note("c\(position) asks \(workload.history.last!)")
        ask()
    }

    private func ask() {
        guard let (call, attempts, _) = current else { return }
        if attempts >= Self.attemptsPerRequest, cluster.isHostile { return giveUp() }
        if attempts > 0 { cluster.saw(.requestRetried) }
        current!.attempts += 1
        attempt += 1
        let node = cluster.nodes[node]
        cluster.at(cluster.now + cluster.clientRandom.within(100...2_000), in: node) {
            if node.isRunning { self.workload.machines[node.position]?.request(call) }
        }
        let timeout = cluster.plan.shape.electionTimeout
        askAgain(after: timeout + cluster.clientRandom.next(below: 2 * timeout), elsewhere: true)
    }

    /// Unless the client makes another attempt before, or has its answer.
    private func askAgain(after delay: Microseconds, elsewhere: Bool) {
        let attempt = attempt
        cluster.after(delay) {
            guard self.current != nil, self.attempt == attempt else { return }
            if elsewhere { self.node = self.anyNode() }
            self.ask()
        }
    }

    private func anyNode() -> Int {
        cluster.isHostile
            ? cluster.clientRandom.next(below: cluster.nodes.count) : cluster.clientRandom.pick(cluster.core)
    }

    /// The client will never know the outcome. It continues with a new session, because the request may still take
    /// effect.
    private func giveUp() {
        cluster.saw(.outcomeUnknown)
        cluster.note("c\(position) gives up")
        current = nil
        session = workload.nextSession()
        lastNumber = 0
        node = anyNode()
        wake()
    }

    fileprivate func hear(_ reply: ClientReply, to call: ClientCall) {
        guard let current, current.call.command.request == call.command.request else { return }
        switch reply {
        case .refused(let leader):
            attempt += 1
            // Without a pause the client would ask thousands of times while there is no leader.
            let pause = cluster.clientRandom.within(1_000...(cluster.plan.shape.electionTimeout / 2))
            node = leader.map(\.position) ?? anyNode()
            if cluster.clientRandom.chance(percent: 20) { node = anyNode() }
            askAgain(after: pause, elsewhere: false)
        case .done(let outcome):
            workload.history[current.place].returned = cluster.now
            workload.history[current.place].outcome = outcome
            cluster.note("c\(position) hears \(workload.history[current.place])")
            switch (call.command.operation, outcome) {
            case (.put(let value), _), (.compareAndSet(_, let value), .swapped(true)), (.read, .value(let value)):
                seen[Int(call.command.key)] = value
            default: break
            }
            self.current = nil
            wake()
        }
    }
}
