internal import Basics
internal import Raft

/// The end of the hostile time: a connected majority is healed, and must recover while the rest may stay dead.
extension SimulatedCluster {
    /// The longest time, in election timeouts, from the end of the faults to a cluster that has caught up and serves.
    static let patience = 40

    func makePeace() {
        isHostile = false
        peaceBegan = now
        network.heal()
        chooseCore()
        note("PEACE for \(core.map { nodes[$0].id.description }.joined(separator: " "))")
        for node in nodes {
            node.stalledUntil = 0
            node.slowApplyUntil = 0
            node.disk.isFull = false
            node.disk.failsNextSync = false
            // No operator is needed for a leader: some nodes stay unfit to lead for good, and others become so.
            drawFitness(of: node)
            if core.contains(node.position) {
                resume(node)
                // A disk or a state machine that was stalled continues.
                let writing = node.writing
                after(millisecond, on: node) { if node.writing == writing { node.finishCommit() } }
                after(millisecond, on: node) { node.machine.apply() }
                if node.state == .down { node.start() }
            } else {
                leaveBehind(node)
            }
        }
        workload.probe()
        after(10 * millisecond) { self.checkRecovery() }
    }

    private func drawFitness(of node: Node) {
        guard node.isUnderMaintenance || faultRandom.chance(percent: 25) else { return }
        node.isUnderMaintenance = true
        if node.isRunning { node.step(.mayLead(false)) }
    }

    /// A random choice of the intact nodes, enough for a majority of every membership that may still be in force.
    private func chooseCore() {
        var choice = SeededRandom(seed: plan.peace.choice)
        core = nodes.filter(\.isIntact).map(\.position)
        guard isQuorate(core) else { return fail("harness: more disks are lost than the cluster can bear") }
        var candidates = core
        while !candidates.isEmpty {
            let position = candidates.remove(at: choice.next(below: candidates.count))
            guard choice.chance(percent: 100 - plan.peace.extraPercent) else { continue }
            let smaller = core.filter { $0 != position }
            if isQuorate(smaller) { core = smaller }
        }
    }

    private func isQuorate(_ positions: [Int]) -> Bool {
        ruling().allSatisfy { isMajority(of: $0) { positions.contains($0.position) } }
    }

    /// The other nodes are dead, or cut off in one or both directions.
    private func leaveBehind(_ node: Node) {
        let inside = core.reduce(UInt32(0)) { $0 | 1 << UInt32($1) }
        let alone = UInt32(1) << UInt32(node.position)
        var blocked = nodes.indices.map { _ in UInt32(0) }
        switch faultRandom.next(below: 4) {
        case 0:
            if node.isRunning { node.stop(.power) }
            node.state = .absent
        case 1:
            blocked = blocked.indices.map { $0 == node.position ? ~alone : alone }
        case 2:
            blocked[node.position] = inside & ~alone
        default:
            for position in blocked.indices where position != node.position { blocked[position] = alone }
        }
        network.begin(Network.ActiveCut(fault: .max, blocked: blocked))
        if node.state == .paused { resume(node) }
    }

    private func checkRecovery() {
        if let missing = missing() {
            let deadline = peaceBegan + Self.patience * plan.shape.electionTimeout + 5 * second
            guard now < deadline else { return fail("liveness: \(missing), \(now - peaceBegan) µs after peace began") }
            after(20 * millisecond) { self.checkRecovery() }
        } else {
            isDone = true
        }
    }

    /// What is still wrong.
    private func missing() -> String? {
        let inside = core.map { nodes[$0] }
        guard let leader = inside.compactMap(\.core).first(where: { $0.status.established }) else {
            return "no leader is established"
        }
        guard leader.isMembershipCommitted, !leader.membership.isJoint else {
            return "membership \(leader.membership) is not settled"
        }
        // A node that was removed or never admitted need not recover.
        let members = inside.filter { leader.membership.contains($0.id) }
        if let client = workload.unserved { return "\(client) is not served" }
        for node in members {
            guard let core = node.core else { return "\(node.id) does not run" }
            guard core.status.leader == leader.id else { return "\(node.id) does not follow \(leader.id)" }
            guard core.lastIndex == leader.lastIndex, core.commitIndex == leader.lastIndex else {
                return "\(node.id) has \(core.lastIndex), committed \(core.commitIndex), of \(leader.lastIndex)"
            }
            if let backlog = node.machine.backlog(through: leader.lastIndex) { return "\(node.id) \(backlog)" }
            guard node.openTransfers.isEmpty else { return "\(node.id) owes an answer to a transfer" }
        }
        return nil
    }
}
