package import Raft

/// What a simulation runs on consensus: a state machine for each node, and the clients that use them.
package protocol SimulatedWorkload: AnyObject {
    /// For a node with an empty disk.
    func machine(of node: Node, founding: Membership) -> any StateMachine
    /// The clients begin with the plan's operations.
    func begin()
    /// Peace has begun. The clients make a few last calls, which must be served.
    func probe()
    /// Who still waits; nil if all clients are served.
    var unserved: String? { get }
    /// Checks what the clients saw, after the end.
    func judge(_ result: inout SimulationResult)
}

/// The state machine of one node. Like the node's disk, it outlives a process.
package protocol StateMachine: AnyObject {
    /// Where it continues after a restart.
    var saved: FoldPosition { get }
    /// It needs the log after this entry.
    var durableIndex: LogIndex { get }
    /// A process begins with what was saved.
    func start()
    /// The process ends, and its memory is lost.
    func stop()
    /// Commits, changes of the status, and what became of proposals and reads.
    func hear(_ effect: Effect)
    /// Applies what is committed, even if a fault has slowed it down.
    func apply()
    /// Makes durable what it can.
    func save()
    /// The state of `saved`, or a later one; nil if it has none now.
    func snapshot() -> [UInt8]?
    /// False if the snapshot is damaged.
    func install(_ snapshot: [UInt8], _ outline: SnapshotOutline) -> Bool
    /// What it has yet to do if the log ends at this index; nil if nothing.
    func backlog(through index: LogIndex) -> String?
}

/// The last entry that is applied to a state.
package struct FoldPosition {
    package var index: LogIndex
    package var term: Term
    /// The newest one of the applied entries, of a snapshot, or of the founding.
    package var membership: (index: LogIndex, membership: Membership)

    package init(index: LogIndex = .zero, term: Term = .zero, membership: Membership) {
        self.index = index
        self.term = term
        self.membership = (index, membership)
    }
}

/// A kind of simulation.
package struct Subject: Sendable {
    package let plan: @Sendable (_ seed: UInt64) -> Plan
    let workload: @Sendable (SimulatedCluster) -> any SimulatedWorkload
    /// What its workload must have counted in any large batch. Nil: every fault and event of consensus must happen.
    let counted: [String]?

    package init(
        plan: @escaping @Sendable (UInt64) -> Plan, counted: [String]?,
        workload: @escaping @Sendable (SimulatedCluster) -> any SimulatedWorkload
    ) {
        self.plan = plan
        self.counted = counted
        self.workload = workload
    }

    /// Consensus and its log, under registers whose history must be linearizable.
    package static let consensus = Subject(plan: { PlanGenerator.plan(seed: $0) }, counted: nil) {
        RegisterWorkload($0)
    }
}
