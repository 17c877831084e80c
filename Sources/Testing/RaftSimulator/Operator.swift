internal import Basics
internal import Raft

/// The operator admits new lives of nodes, removes lost ones, and changes the voters. It requests nothing that the
/// cluster could not survive.
extension SimulatedCluster {
    static func contact(of node: NodeID) -> [UInt8] { Array("at \(node.number)".utf8) }

    /// Every set of voters that is in force or may still be, according to the logs of intact nodes.
    func ruling() -> Set<[NodeID]> {
        // A snapshot repeats a membership at a later index. On a lost disk, it must not hide the other copies.
        let memberships = nodes.filter(\.isIntact).flatMap(\.record.memberships)
        let committed = memberships.map(\.index).filter { $0 <= oracle.committedIndex }.max() ?? .zero
        let current = memberships.filter { $0.index >= committed }
        return Set(current.flatMap { [$0.membership.voters, $0.membership.outgoing] }).filter { !$0.isEmpty }
    }

    /// Whether the present lives of a majority are as `condition` says.
    func isMajority(of voters: some Collection<NodeID>, where condition: (Node) -> Bool) -> Bool {
        2 * voters.count { nodes[$0.position].id == $0 && condition(nodes[$0.position]) } > voters.count
    }

    /// Whether the cluster can survive the loss of this disk: a majority of every set of voters must stay intact.
    func mayLose(_ node: Node) -> Bool {
        node.isIntact && ruling().allSatisfy { isMajority(of: $0) { $0 !== node && $0.isIntact } }
    }

    func want(voters mask: UInt32, _ fault: Int) {
        let wanted = Set(nodes.indices.filter { mask >> UInt32($0) & 1 == 1 })
        guard !wanted.isEmpty else { return }
        wantedVoters = wanted
        for position in wanted.sorted() where nodes[position].state == .absent {
            beginLife(of: nodes[position], after: 1 + faultRandom.next(below: second))
        }
        pendingChange = fault
    }

    /// Compares the membership with the wanted one from time to time, and requests the next step.
    func administer() {
        guard isHostile else { return }
        after(plan.shape.electionTimeout / 2 + faultRandom.next(below: plan.shape.electionTimeout)) {
            self.administer()
        }
        guard let leader, let core = leader.core, core.status.established, core.isMembershipCommitted,
            !core.membership.isJoint
        else { return }
        guard let change = change(of: core.membership, progress: core.progress) else { return }
        lastTag += 1
        note("operator asks \(leader.id) for \(change.voters) + \(change.learners)")
        leader.step(.changeMembership(to: change, tag: lastTag))
        if let fault = pendingChange {
            exercised(fault: fault)
            pendingChange = nil
        }
    }

    /// New nodes become learners, learners that have caught up may vote, and lost or unwanted nodes are removed.
    private func change(of membership: Membership, progress: [MemberProgress]) -> TargetMembership? {
        let present = nodes.filter { $0.state != .absent }.map(\.id)
        let wanted = wantedVoters.sorted().map { nodes[$0].id }.filter {
            present.contains($0) && !lostMembers.contains($0)
        }
        var learners = Set(membership.learners.filter { wanted.contains($0) && nodes[$0.position].id == $0 })
        for node in wanted where !membership.contains(node) { learners.insert(node) }
        var voters = Set(membership.voters)
        for node in wanted where learners.contains(node) {
            guard let its = progress.first(where: { $0.id == node }), let last = progress.map(\.match).max(),
                its.match.rawValue + UInt64(plan.shape.raft.promotionLagEntries) >= last.rawValue
            else { continue }
            learners.remove(node)
            voters.insert(node)
        }
        // Some are demoted instead of removed.
        for node in membership.voters where !wanted.contains(node) {
            let rest = voters.subtracting([node])
            guard isMajority(of: rest, where: \.isIntact) else { continue }
            voters = rest
            if !lostMembers.contains(node), nodes[node.position].id == node, faultRandom.chance(percent: 20) {
                learners.insert(node)
            }
        }
        guard isMajority(of: voters, where: \.isIntact),
            voters != Set(membership.voters) || learners != Set(membership.learners)
        else { return nil }
        if voters.contains(where: { !membership.isVoter($0) }) { saw(.learnerPromoted) }
        if membership.voters.contains(where: { !voters.contains($0) }) { saw(.memberRemoved) }
        if membership.voters.contains(where: { lostMembers.contains($0) && !voters.contains($0) }) {
            saw(.memberReplaced)
        }
        let all = voters.union(learners)
        return TargetMembership(
            voters: Array(voters), learners: Array(learners),
            contacts: Dictionary(uniqueKeysWithValues: all.map { ($0, Self.contact(of: $0)) }))
    }
}
