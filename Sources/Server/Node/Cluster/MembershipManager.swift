import API
import Basics
import Coordinator
import Gateway
import Ledger
import LedgerStore
import Logging
import PeerTransport
package import Raft
import Replica
import Synchronization

/// Manages the members of the cluster. On the leader it admits nodes that begin a new life, gives votes to learners
/// that have caught up, hands the leadership to a node that can serve better, and performs operators' requests.
///
/// Its state is either in the replicated membership or sent regularly by the nodes that wait, so the next leader can
/// continue.
actor MembershipManager: NodePart {
    /// How long a request waits for its node, or for its change to be committed.
    private static let requestTime: Duration = .seconds(4)

    nonisolated let core: NodeCore
    private var applicants = JoinRequests()
    /// The numbers of nodes that operators' requests are about to admit.
    private var expected: Set<UInt64> = []
    private var isChanging = false
    private var watch = PostgresWatch()
    /// The state at the last tick.
    private var isPostgresServing = false
    private var succession = Succession()
    private var addresses = MemberAddresses()
    /// The newest membership that other members know, and that this node is not in.
    private let removal = Mutex(LogIndex.zero)

    init(_ core: NodeCore) { self.core = core }

    private var overview: ReplicaOverview.Content { replica.overview.current }
    private var leads: Bool { overview.status.role == .leader && overview.status.established }

    /// At the leader: the other voters that are up to date, and whose PostgreSQL works.
    var readyFollowers: [NodeID] { overview.membership.voters.filter { succession.isReady($0, now: .now) } }

    // MARK: - Removal

    /// Whether this node was removed. It does not get the entry that removes it.
    nonisolated var isRemoved: Bool {
        let overview = replica.overview.current
        return overview.membership.contains(node) && removal.withLock { $0 } > overview.membershipIndex
    }

    nonisolated func noteRemoval(by index: LogIndex) { removal.withLock { $0 = max($0, index) } }

    // MARK: - Applications

    /// Called when a node asks to be admitted, or a member has moved.
    ///
    /// - Parameter version: the `ClusterVersion` that it knows.
    func applied(_ applicant: NodeID, address: String, url: String, version: UInt8, timeline: String?) async {
        guard let address = PeerAddress(address) else { return }
        let contact = MemberContact(address: address, url: url)
        guard contact.isBounded else { return }
        guard !overview.membership.contains(applicant) else {
            addresses.named(contact, by: applicant, now: .now)
            return await replica.suggest(address, for: applicant)
        }
        // Version and timeline are known once the earlier terms are applied. The node asks again.
        guard leadsWithCurrentState else { return }
        let needed = coordinator.clusterVersion
        guard version >= needed.rawValue else {
            let reason =
                "the cluster was upgraded to version \(needed): start this node with that version or a later one"
            replica.send(ClusterMessage.answer(reason: reason).frame(), to: applicant)
            return
        }
        // It would get its vote, and end as soon as it sees the cluster's timeline.
        if let timeline, timeline != coordinator.known(\.timeline)?.root.description {
            let reason =
                "its database is of an earlier cluster with the same id: keep it, and create another for this node"
            return replica.send(ClusterMessage.answer(reason: reason).frame(), to: applicant)
        }
        if applicants.heard(applicant, contact: contact, now: .now) {
            logger.info("a node asks to be admitted", metadata: ["peer": "\(applicant)", "address": "\(address)"])
        }
        if let reason = await readmit(applicant) {
            replica.send(ClusterMessage.answer(reason: reason).frame(), to: applicant)
        }
    }

    /// Admits a new life of an existing member unless the old life is still reachable. Returns the reason for a
    /// refusal, or nil if there is nothing to answer.
    private func readmit(_ newcomer: NodeID) async -> String? {
        let membership = overview.membership
        guard let old = membership.member(number: newcomer.number) else {
            return expected.contains(newcomer.number)
                ? nil : "node \(newcomer.number) is no member: an operator has to add it"
        }
        guard !overview.reachable.contains(old) else {
            return "node \(newcomer.number) is there already, in another life (\(old))"
        }
        guard let contact = applicants.contact(ofNumber: newcomer.number) else { return nil }
        let intent: MemberContact.Intent
        if membership.isVoter(old) {
            intent = .vote
        } else {
            intent = membership.contact(of: old)?.intent ?? .stay
        }
        do throws(BackendError) {
            _ = try await change { membership in
                TargetMembership(
                    voters: membership.voters, learners: membership.learners.filter { $0 != old } + [newcomer],
                    contacts: [newcomer: contact.with(intent).encode()])
            }
            logger.info("a member begins a new life", metadata: ["peer": "\(newcomer)", "before": "\(old)"])
            return nil
        } catch {
            return "not now: \(error)"
        }
    }

    // MARK: - Time

    /// To be called at least once a second.
    func tick() async {
        applicants.tidy(members: overview.membership, now: .now)
        let progress = store.progress
        isPostgresServing = watch.isServing(
            isConnected: progress.state == .ready && progress.obstacle == nil, applied: progress.applied,
            lag: progress.lag, now: .now)
        guard leads else {
            // A node that leads again gives its PostgreSQL the full time to connect.
            succession = Succession()
            return
        }
        guard !isChanging else { return }
        await promote()
        await noteAddresses()
        await makeRoom()
    }

    /// Asks to be admitted while this node is no member, says where it is if it has moved, and reports to the leader
    /// whether this node could take over. To be called at least once a second.
    func announce(isReady: Bool) async {
        let overview = overview
        let asks = !overview.membership.contains(node) && (node.life != 0 || configuration.joins)
        let database = store.progress
        // The first attempt to connect shows whose database it is.
        if asks, database.state == .connecting(attempts: 0, reason: nil) { return }
        if asks || overview.membership.hasMoved(node, to: configuration.ownContact) {
            // Sent to all reachable nodes. Only a leader admits one, and every member dials one that has moved.
            await replica.broadcast(configuration.application(timeline: database.rootTimeline).frame())
        }
        guard let leader = overview.status.leader else {
            // Other members answer a node that was removed.
            return await replica.broadcast(
                ClusterMessage.readiness(false, version: ClusterVersion.latest.rawValue).frame())
        }
        if leader != node {
            let relocated = overview.relocated.map { ("\($0.key.rawValue)", "\($0.value)") }
            let message = ClusterMessage.readiness(
                isPostgresServing && isReady, version: ClusterVersion.latest.rawValue,
                relocated: relocated.isEmpty ? nil : Dictionary(uniqueKeysWithValues: relocated),
                hasBackupTarget: configuration.backup != nil)
            replica.send(message.frame(), to: leader)
            if core.lostData != nil { replica.send(ClusterMessage.stateIsLost.frame(), to: leader) }
        }
    }

    func heard(from node: NodeID, isReady: Bool, relocated: [String: String]) async {
        let overview = overview
        guard overview.membership.contains(node) else {
            guard overview.isMembershipCommitted else { return }
            let answer = ClusterMessage.answer(
                reason: "node \(node.number) is no member", membershipIndex: overview.membershipIndex.rawValue)
            return replica.send(answer.frame(), to: node)
        }
        succession.heard(from: node, isReady: isReady, now: .now)
        var found: [NodeID: PeerAddress] = [:]
        for (id, address) in relocated {
            if let member = UInt64(id).flatMap(NodeID.init(validating:)) { found[member] = PeerAddress(address) }
        }
        addresses.found(found, by: node, now: .now)
        for (member, address) in found { await replica.suggest(address, for: member) }
    }

    /// At the leader: lets the node give up its log and its vote, unless the cluster may need them.
    func heardOfLostState(at lost: NodeID) {
        let overview = overview
        guard leads, overview.isMembershipCommitted, !overview.membership.isJoint else { return }
        guard isPostgresServing, core.stateProblem == nil, coordinator.damage == nil else { return }
        let well = readyFollowers.count { $0 != lost && $0 != node } + 1
        guard 2 * well > overview.membership.voters.count else { return }
        replica.send(ClusterMessage.mayBeginNewLife.frame(), to: lost)
    }

    /// Puts the addresses of members that have moved into the membership.
    private func noteAddresses() async {
        let overview = overview
        guard overview.isMembershipCommitted, !overview.membership.isJoint else { return }
        addresses.named(configuration.ownContact, by: node, now: .now)
        addresses.found(overview.relocated, by: node, now: .now)
        let moved = addresses.changes(of: overview.membership, now: .now)
        guard !moved.isEmpty else { return }
        do throws(BackendError) {
            _ = try await change { membership in
                TargetMembership(
                    voters: membership.voters, learners: membership.learners, contacts: moved.mapValues { $0.encode() })
            }
            for (member, contact) in moved {
                logger.notice(
                    "a member has moved", metadata: ["peer": "\(member)", "address": "\(contact.address)"])
            }
        } catch {
            logger.debug("new addresses are not noted yet", metadata: ["reason": "\(error)"])
        }
    }

    private func makeRoom() async {
        let heir = succession.successor(
            isPostgresServing: isPostgresServing, among: overview.membership.voters, now: .now)
        guard let heir else { return }
        let outcome = await replica.transferLeadership(to: heir)
        logger.notice(
            "PostgreSQL is away or makes no progress: handing over",
            metadata: ["to": "\(heir)", "outcome": "\(outcome.text)"])
    }

    /// Gives the next learner its vote. The core refuses learners that are not ready.
    private func promote() async {
        let overview = overview
        guard overview.isMembershipCommitted, !overview.membership.isJoint else { return }
        let promoted = await Promotion.first(of: overview.membership) { promotion throws(BackendError) in
            try await change { promotion.change(of: $0) }
        } refused: { promotion, error in
            logger.debug("not promoted yet", metadata: ["peer": "\(promotion.learner)", "reason": "\(error)"])
        }
        guard let (promotion, index) = promoted else { return }
        logger.info(
            "a learner has caught up and gets a vote",
            metadata: ["peer": "\(promotion.learner)", "index": "\(index)"])
    }

    // MARK: - Requests of operators, at the leader

    func perform(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        switch operation {
        case .add(let addition):
            guard overview.membership.member(number: addition.number) == nil else {
                throw .conflict(code: .alreadyMember, detail: "node \(addition.number) is a member")
            }
            return .membership(try await admit(addition, intent: addition.promote ? .vote : .stay))
        case .replace(let number, let addition):
            return .membership(try await replace(number, by: addition))
        case .remove(let number):
            return .membership(try await remove(number))
        case .transfer(let number):
            return .transfer(try await transfer(to: number))
        case .finishUpgrade, .maintenance, .repair:
            throw .internal("\(operation) does not change the members")
        }
    }

    private func replace(
        _ number: UInt64, by addition: MemberAddition
    ) async throws(BackendError) -> MembershipReceipt {
        let membership = overview.membership
        let old = try membership.requiredMember(number: number)
        guard !overview.reachable.contains(old), old != node else {
            throw .conflict(code: .memberAlive, detail: "node \(number) can be reached")
        }
        if addition.number != number, membership.member(number: addition.number) != nil {
            throw .conflict(code: .alreadyMember, detail: "node \(addition.number) is a member")
        }
        return try await admit(addition, intent: .replace(number: number), afterLife: old)
    }

    /// - Parameter afterLife: the life that is replaced. The leader may admit a newer life of the same number
    ///   meanwhile.
    private func admit(
        _ addition: MemberAddition, intent: MemberContact.Intent, afterLife: NodeID? = nil
    ) async throws(BackendError) -> MembershipReceipt {
        guard let address = PeerAddress(addition.peerAddress) else {
            throw .internal("the gateway let the address \(addition.peerAddress) pass")
        }
        expected.insert(addition.number)
        defer { expected.remove(addition.number) }
        guard let newcomer = try await applicant(addition.number, afterLife: afterLife) else {
            return try await receipt(of: overview.membershipIndex)
        }
        let contact = MemberContact(address: address, url: addition.url, intent: intent)
        let index = try await change { membership in
            TargetMembership(
                voters: membership.voters,
                learners: membership.learners.filter { $0.number != newcomer.number } + [newcomer],
                contacts: [newcomer: contact.encode()])
        }
        return try await receipt(of: index)
    }

    /// Waits for a node with this number to apply. Nil if another life than `afterLife` is a member already.
    private func applicant(_ number: UInt64, afterLife: NodeID?) async throws(BackendError) -> NodeID? {
        let deadline = ContinuousClock.now + Self.requestTime
        while ContinuousClock.now < deadline {
            let standing = applicants.standing(
                ofNumber: number, afterLife: afterLife, in: overview.membership, isChanging: isChanging, now: .now)
            switch standing {
            case .isMember: return nil
            case .asks(let node): return node
            case .notYet: await pause()
            }
        }
        throw .conflict(code: .nodeNotWaiting, detail: "no node \(number) asks to be admitted")
    }

    private func remove(_ number: UInt64) async throws(BackendError) -> MembershipReceipt {
        let overview = overview
        _ = try overview.membership.requiredMember(number: number)
        let voters = overview.membership.voters.filter { $0.number != number }
        guard !voters.isEmpty else {
            throw .conflict(code: .lastVoter, detail: "node \(number) is the only one that votes")
        }
        let alive = voters.filter { $0 == node || overview.reachable.contains($0) }
        guard alive.count > voters.count / 2 else {
            throw .conflict(
                code: .quorumAtRisk,
                detail: "of the \(voters.count) that would vote, \(alive.count) can be reached")
        }
        let index = try await change { membership in
            TargetMembership(
                voters: membership.voters.filter { $0.number != number },
                learners: membership.learners.filter { $0.number != number })
        }
        return try await receipt(of: index)
    }

    private func transfer(to number: UInt64?) async throws(BackendError) -> TransferReceipt {
        var target: NodeID?
        if let number { target = try overview.membership.requiredMember(number: number) }
        let start = ContinuousClock.now
        let outcome = await replica.transferLeadership(to: target)
        let pause = ContinuousClock.now - start
        switch outcome {
        case .done, .refused(.alreadyLeader):
            let status = overview.status
            return TransferReceipt(
                from: node.number, to: status.leader?.number ?? number ?? 0, term: status.term.rawValue,
                pauseMs: Double(pause / .microseconds(1)) / 1_000)
        case .refused(let refusal): throw BackendError(refusal)
        case .timedOut:
            throw .conflict(code: .transferFailed, detail: "nobody else led within an election timeout")
        }
    }

    // MARK: - Changes

    /// Makes one change of the membership and returns the index of its entry.
    private func change(
        _ target: @Sendable (Membership) -> TargetMembership
    ) async throws(BackendError) -> LogIndex {
        guard !isChanging else { throw .conflict(code: .changeUnderWay, detail: "another change is being made") }
        isChanging = true
        defer { isChanging = false }
        do throws(ChangeRefused) {
            return try await replica.changeMembership(to: target(overview.membership))
        } catch {
            throw BackendError(error)
        }
    }

    /// Waits until the change is committed and its joint phase, if any, is over.
    private func receipt(of index: LogIndex) async throws(BackendError) -> MembershipReceipt {
        let deadline = ContinuousClock.now + Self.requestTime
        while ContinuousClock.now < deadline {
            let overview = overview
            if overview.membershipIndex >= index, overview.isMembershipCommitted, !overview.membership.isJoint {
                return MembershipReceipt(overview, index: index)
            }
            await pause()
        }
        guard overview.commit >= index else { throw .deadlineExceeded }
        return MembershipReceipt(overview, index: index)
    }

    private func pause() async { try? await Task.sleep(for: .milliseconds(5)) }
}

extension MembershipReceipt {
    init(_ overview: ReplicaOverview.Content, index: LogIndex) {
        let membership = overview.membership
        let awaitsVotes = membership.learners.contains { membership.contact(of: $0)?.intent ?? .stay != .stay }
        self.init(
            index: index.rawValue, voters: membership.voters.map(\.number), learners: membership.learners.map(\.number),
            isFinal: overview.isMembershipCommitted && !membership.isJoint && !awaitsVotes)
    }
}

extension Membership {
    fileprivate func requiredMember(number: UInt64) throws(BackendError) -> NodeID {
        if let found = member(number: number) { return found }
        throw .conflict(code: .memberUnknown, detail: "no member has the number \(number)")
    }

    /// Whether another life of this number is a member.
    package func hasLife(of number: UInt64, besides old: NodeID) -> Bool {
        members.contains { $0.number == number && $0 != old }
    }

    func contact(of member: NodeID) -> MemberContact? { contacts[member].flatMap(MemberContact.init(decoding:)) }
}
