import API
import Basics
import Coordinator
import Deliveries
import Gateway
import Identity
import KafkaIngest
import Ledger
import LedgerStore
import PeerTransport
import Raft
import Replica
import Services
import StateTransfer

/// Connects the gateway to this node.
struct NodeBackend: GatewayBackend, NodePart {
    /// If this node were elected, the cluster would wait until it has applied what it lacks.
    private static let heirLagEntries: UInt64 = 50

    let core: NodeCore
    let recorder: AuditRecorder
    let identity: BootClaimDriver.Outcome
    let administrator: ClusterAdministrator
    let departure: Departure
    let readinessWatch: ReadinessWatch
    /// Nil without Kafka.
    let streams: NodeStreams?
    let sending: NodeDeliveries
    /// Nil without a target.
    let scheduler: BackupScheduler?
    let space: DiskSpace
    let stateWatch: StateWatch
    let storingWatch: StoringWatch
    let shardWatch: ShardWatch
    let leaderJobs: LeaderJobs
    let checkoutTokens = CheckoutTokens()

    var clusterProblems: ClusterProblems { ClusterProblems(core: core, storing: storingWatch, scheduler: scheduler) }

    var mayLackStreamedPayments: Bool { streams?.worker.report.backlog?.problem != nil }

    func makeServices() -> LedgerServices {
        LedgerServices(
            coordinator, entrance: PaymentEntrance(coordinator, shard: { [core] in core.shard }, topic: postToTopic),
            access: core.access, backtests: core.backtests, suggestions: core.suggestions)
    }

    /// Nil without `kafka.posts: topic`.
    private func postToTopic(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt? {
        // Until a restored cluster is resumed, the topic may be the old cluster's.
        guard let producer = streams?.producer, !(coordinator.backups.isPaused ?? configuration.joins) else {
            return nil
        }
        try coordinator.checkWrites()
        return try await producer.submit(submission)
    }

    var health: NodeHealth {
        let overview = replica.overview.current
        let status = overview.status
        return NodeHealth(
            isLeader: status.role == .leader && status.established, reasonNotReady: reasonNotReady(overview))
    }

    var isStopping: Bool { departure.isUnderWay }

    private func reasonNotReady(_ overview: ReplicaOverview.Content) -> String? {
        let waiting = readinessWatch.look()
        if departure.isUnderWay { return "this node is stopping" }
        if administrator.maintenance { return "this node is in maintenance" }
        if let problem = problems(overview).first(where: \.takesOutOfService) { return problem.detail }
        if let text = store.progress.installation { return "this node receives a snapshot: \(text)" }
        let state = store.state
        if overview.membership.contains(node), state != .ready {
            return "PostgreSQL: \((Self.words(for: state).detail ?? "not connected").trimmingPrefix("PostgreSQL: "))"
        }
        if let waiting { return waiting }
        return overview.membership.isVoter(node) ? nil : "this node has no vote yet"
    }

    /// Health checks don't ask for these, because none takes the node out of service.
    private var otherProblems: [ClusterStatus.Problem] {
        let tokens = checkoutTokens.problems(
            nowSeconds: coordinator.clock.now / 1_000_000, payments: coordinator.known(\.transactionCount),
            isRevoked: core.access.isRevoked)
        let all: [[ClusterStatus.Problem]] = [
            coordinator.intakeWatch.problems, streams?.problems ?? [], sending.problems, shardWatch.problems, tokens,
            space.problems,
            core.failingJobs.problems(with: leaderJobs.failures), [scheduler?.targetWatch.problem].compactMap(\.self),
        ]
        return all.flatMap(\.self)
    }

    /// What an operator must repair.
    private func problems(_ overview: ReplicaOverview.Content) -> [ClusterStatus.Problem] {
        var found: [ClusterStatus.Problem] = []
        if overview.disk == .full { found.append(.init(.logDisk, "the log's disk is full", takesOutOfService: true)) }
        if let detail = core.stateProblem { found.append(.init(.state, detail, takesOutOfService: true)) }
        let progress = store.progress
        if let misfit = progress.misfit {
            found.append(.init(.database, misfit, takesOutOfService: true, nextStep: DatabaseFit.nextStep))
        }
        let obstacle =
            progress.obstacle ?? (progress.state != .ready && space.isDatabaseFull ? "PostgreSQL's disk is full" : nil)
        if let obstacle { found.append(.init(.database, obstacle, takesOutOfService: true)) }
        let standing = coordinator.clock.standing
        if let detail = standing.problem {
            found.append(.init(.clock, detail, takesOutOfService: standing.isOff))
        }
        if let detail = progress.lockWait { found.append(.init(.lock, detail)) }
        if standing == .agreed, let time = coordinator.futureLogTime {
            let detail =
                "the cluster's clock was ahead: entries are dated \(RFC3339.text(time)), and nothing expires until then"
            found.append(.init(.logTime, detail))
        }
        return found + stateWatch.problems + scrubber.problems
    }

    /// A node has started when it is ready, or when only an operator's choice keeps it from being ready: maintenance, or
    /// being a learner for good. Otherwise a restart of such a node would never end.
    func report(to serviceManager: ServiceManager) {
        let overview = replica.overview.current
        guard let reason = reasonNotReady(overview) else { return serviceManager.report("ready", hasStarted: true) }
        let hasItsPlace = overview.membership.isVoter(node) || overview.membership.contact(of: node)?.intent == .stay
        let isUpToDate = store.state == .ready && readinessWatch.look() == nil
        serviceManager.report(reason, hasStarted: hasItsPlace && isUpToDate && !departure.isUnderWay)
    }

    /// Whether the leader may hand over to this node.
    var isHeir: Bool {
        guard health.isReady, let committed = replica.overview.current.clusterCommit else { return false }
        return committed.rawValue <= coordinator.stateIndex.rawValue + Self.heirLagEntries
    }

    func perform(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        try await administrator.perform(operation)
    }

    func history(limit: Int) async throws(BackendError) -> ClusterHistory { try core.history.newest(limit) }

    var alertStream: AlertStream {
        get throws(BackendError) {
            try coordinator.checkReads()
            try coordinator.checkTables()
            return sending.stream
        }
    }

    var status: ClusterStatus {
        let overview = replica.overview.current
        let progress = store.progress
        let (state, detail) = Self.words(for: progress.state)
        let membership = overview.membership
        var result = ClusterStatus(
            version: "\(ClusterVersion.latest)", clusterVersion: "\(coordinator.clusterVersion)",
            clusterID: configuration.clusterID, node: configuration.nodeID.number, identity: identityStatus(overview),
            maintenance: administrator.maintenance, leader: overview.status.leader?.number,
            term: overview.status.term.rawValue, firstIndex: overview.first.rawValue,
            lastIndex: overview.last.rawValue, commitIndex: overview.commit.rawValue,
            foldedIndex: coordinator.stateIndex.rawValue, appliedIndex: progress.applied.rawValue,
            flushedIndex: progress.flushed.rawValue, logBytes: overview.logBytes,
            postgres: ClusterStatus.Postgres(state: state, detail: detail ?? progress.migration?.description),
            membership: ClusterStatus.Membership(
                voters: membership.voters.map(\.number).sorted(), outgoing: membership.outgoing.map(\.number).sorted(),
                learners: membership.learners.map(\.number).sorted(), index: overview.membershipIndex.rawValue,
                committed: overview.isMembershipCommitted),
            members: membership.members.sorted { $0.number < $1.number }.map { member($0, overview) })
        result.paused = coordinator.backups.isPaused == true ? true : nil
        let problems = problems(overview) + otherProblems
        result.problems = problems.isEmpty ? nil : problems
        result.clusterProblems = clusterProblems.all
        if !ThisProgram.isOptimised { result.unoptimised = true }
        result.upgradeChanges = administrator.upgrade.changes
        result.repair = core.transfer.repair.status
        let shard = core.shard
        if shard != .whole {
            result.shard = ShardStatus(
                number: shard.number, count: shard.count, partitioner: shard.partitioner?.rawValue)
        }
        return result
    }

    private func identityStatus(_ overview: ReplicaOverview.Content) -> ClusterStatus.Identity {
        let own = identity.identity
        let isMember = overview.membership.contains(own.node)
        let state: ClusterStatus.Identity.State =
            isMember ? .member : own.node.life != 0 || configuration.joins ? .joining : .removed
        return ClusterStatus.Identity(
            number: own.node.number, life: own.node.life, boot: own.record.boot, state: state,
            reason: identity.newLifeReason)
    }

    private func member(_ id: NodeID, _ overview: ReplicaOverview.Content) -> ClusterStatus.Member {
        let isSelf = id == node
        let progress = overview.members.first { $0.id == id }
        let match = isSelf ? overview.last : progress?.match
        let contact = overview.membership.contact(of: id)
        let role: ClusterStatus.Member.Role =
            overview.status.leader == id ? .leader : overview.membership.isVoter(id) ? .voter : .learner
        return ClusterStatus.Member(
            id: id.number, life: id.life, role: role,
            address: contact.map { "\($0.address)" } ?? "",
            url: contact.flatMap { $0.url.isEmpty ? nil : $0.url },
            reachable: isSelf || overview.reachable.contains(id), matchIndex: match?.rawValue,
            lag: match.map { overview.commit > $0 ? UInt64(overview.commit.distance(from: $0)) : 0 },
            state: isSelf ? nil : progress.flatMap { ClusterStatus.Member.State($0.state) },
            snapshot: progress.flatMap {
                $0.snapshotBytes == 0
                    ? nil
                    : ClusterStatus.Member.SnapshotProgress(
                        sentBytes: $0.snapshotStoredBytes, totalBytes: $0.snapshotBytes,
                        detail: core.transfer.pace.progress(at: id))
            })
    }

    private static func words(for state: LedgerStoreState) -> (ClusterStatus.Postgres.State, detail: String?) {
        switch state {
        case .ready: (.connected, nil)
        case .connecting(_, let reason): (.reconnecting, reason ?? "connecting")
        case .installing(let index): (.reconnecting, "installing a snapshot through entry \(index)")
        case .lost(_, let reason): (.reconnecting, reason)
        case .failed(let error): (.unknown, "\(error)")
        case .closed: (.unknown, "closed")
        }
    }
}

extension ClusterStatus.Member.State {
    fileprivate init?(_ state: MemberProgress.State) {
        switch state {
        case .leader: return nil
        case .probe: self = .probe
        case .replicate: self = .replicate
        case .snapshot: self = .snapshot
        }
    }
}
