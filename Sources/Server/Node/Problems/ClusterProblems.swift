import API
import Basics
import Coordinator
import Detection
import Ledger
import Raft
import Replica

/// What is wrong with the whole cluster. It comes from the replicated state, so every node that is up to date says the same.
struct ClusterProblems: NodePart {
    /// A pass of retention begins every hour, and may take as long.
    private static let toleratedRetentionLagSeconds: Int64 = 86_400

    let core: NodeCore
    let storing: StoringWatch
    /// Nil without a target.
    let scheduler: BackupScheduler?

    /// The worst come first.
    var all: [ClusterStatus.Problem] {
        let state = coordinator.known(\.self)
        var found = [storing.problem].compactMap(\.self) + membership
        if state.registry.observing.isOn {
            found.append(.init(.observing, "the cluster only observes, and approves every payment"))
        }
        found += [silence(in: state), model(in: state), backup(in: state)].compactMap(\.self)
        let lag = retentionLagSeconds
        if lag > Self.toleratedRetentionLagSeconds {
            found.append(.init(.retention, "retention is \(Words.duration(lag)) behind"))
        }
        if state.isPaused {
            found.append(.init(.paused, "the cluster was restored, and uses neither webhooks nor Kafka"))
        }
        return found
    }

    /// How long ago the payments expired that retention is deleting now.
    var retentionLagSeconds: Int64 {
        let (position, policy) = coordinator.known { ($0.bookmarks.retention, $0.privacy.retention) }
        guard let position, position.policy == policy, position.isDeleting else { return 0 }
        let cutoff = position.policy.cutoff(for: nil, at: coordinator.clock.now)
        return max(cutoff - position.occurredAtMicroseconds, 0) / 1_000_000
    }

    private var membership: [ClusterStatus.Problem] {
        let overview = replica.overview.current
        var found: [ClusterStatus.Problem] = []
        if overview.status.leader == nil { found.append(.init(.noLeader, "no node leads, so no payment is judged")) }
        if overview.membership.voters.count == 2 {
            found.append(.init(.twoVoters, "only two nodes vote, so the loss of either stops the cluster"))
        }
        let away = overview.membership.members.filter { $0 != node && !overview.reachable.contains($0) }
        return found + away.map(\.number).sorted().map { .init(.memberAway, "node \($0) can't be reached") }
    }

    private func silence(in state: ControlState) -> ClusterStatus.Problem? {
        guard let activity = state.activity else { return nil }
        let silence = PaymentSilence(activity, nowMicroseconds: coordinator.futureLogTime ?? coordinator.clock.now)
        guard silence.hasPayments else {
            let detail = state.transactionCount == 0 ? "no payment has come yet" : "no live payment has come in 90 days"
            return .init(
                .noPayments, detail, nextStep: "Connect your checkout: go-live.md in the manual has the steps.")
        }
        return silence.unusualSeconds.map {
            .init(.noPayments, "payments have stopped: none has come for \(Words.duration($0))")
        }
    }

    private func model(in state: ControlState) -> ClusterStatus.Problem? {
        // A node that has applied nothing does not know.
        guard state.isCurrent, state.registry.activeModel == nil else { return nil }
        return .init(.noModel, "no model is active, so the rules decide alone")
    }

    private func backup(in state: ControlState) -> ClusterStatus.Problem? {
        guard let scheduler else {
            let detail = state.backups.log == nil ? "nothing is backed up" : "node \(node.number) has no backup target"
            return .init(.noBackup, detail)
        }
        return scheduler.problem
    }
}
