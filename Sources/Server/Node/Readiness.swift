import Basics
import Coordinator
import LedgerStore
package import Raft
import Replica
import Synchronization

/// Judges whether a node is up to date and hears a leader, so that it should get requests.
///
/// A node that starts, has stood still, or was without a leader or its PostgreSQL, first has to hold everything that was
/// committed at that moment. After such a round it is as far behind as the round took, so more follow while they are long
/// and get shorter. From then on it may lag a little. Short troubles don't count: the node carries requests across them.
package struct Readiness: Sendable {
    /// Trouble that lasts longer counts.
    static let patience: Duration = .seconds(2)
    /// The longest time between two observations of a node that runs.
    static let period: Duration = .seconds(1)

    package struct Observation: Sendable {
        /// Why no leader is heard; nil if one is.
        package var silence: String?
        /// What is committed in the cluster, as far as this node was told.
        package var committed: LogIndex?
        /// What this node has applied to its state and to its PostgreSQL.
        package var held: LogIndex
        /// All nodes do that at the same entry and lag together, so it must not take them out of service.
        package var isDroppingPartition = false
        package var isDatabaseAway = false
        package var timeSinceLast = Duration.zero

        package init(silence: String? = nil, committed: LogIndex?, held: LogIndex) {
            self.silence = silence
            self.committed = committed
            self.held = held
        }

        fileprivate var lag: Int {
            guard let committed, committed > held else { return 0 }
            return committed.distance(from: held)
        }
    }

    private struct Round {
        let goal: LogIndex
        let began: ContinuousClock.Instant
        /// How long the round before took.
        var previous: Duration?
    }

    private enum Phase {
        /// The node has stood still. What it knows, and the first messages that it reads, are from before.
        case waking(until: ContinuousClock.Instant)
        /// Nil: a round begins when a leader is heard next.
        case catchingUp(Round?)
        case upToDate(troubledSince: ContinuousClock.Instant?)
    }

    private var phase = Phase.catchingUp(nil)

    package init() {}

    /// What the node waits for, and how far it is; nil if it is ready. To be called regularly.
    package mutating func reasonNotReady(
        _ observation: Observation, now: ContinuousClock.Instant
    ) -> String? {
        let isBehind = observation.lag > LedgerStoreProgress.lagMaximum
        let outage = observation.silence ?? (observation.isDatabaseAway ? "PostgreSQL stores no entries" : nil)
        if observation.timeSinceLast > Self.period + Self.patience { phase = .waking(until: now + Self.period) }
        switch phase {
        case .waking(let end):
            if now >= end { phase = .catchingUp(nil) }
            return outage ?? "this node has stood still, and may be behind"
        case .catchingUp(let round):
            if let outage {
                // An earlier goal would leave out what is committed meanwhile.
                phase = .catchingUp(nil)
                return outage
            }
            guard let committed = observation.committed else { return "no leader has sent its commit index yet" }
            let round = round ?? Round(goal: committed, began: now)
            let taken = now - round.began
            let hasReachedGoal = observation.held >= round.goal
            // Under a load that all nodes lag behind, waiting for a short round would never end.
            let isGaining = observation.lag > 0 && taken > Self.patience && round.previous.map { taken < $0 } != false
            guard hasReachedGoal, !isBehind, !isGaining else {
                phase = .catchingUp(hasReachedGoal ? Round(goal: committed, began: now, previous: taken) : round)
                return "this node catches up: it has \(observation.held) of \(committed) entries"
            }
            phase = .upToDate(troubledSince: nil)
            return nil
        case .upToDate(let troubledSince):
            let lagging =
                isBehind && !observation.isDroppingPartition ? "this node is \(observation.lag) entries behind" : nil
            guard let trouble = outage ?? lagging else {
                phase = .upToDate(troubledSince: nil)
                return nil
            }
            let since = troubledSince ?? now
            phase = .upToDate(troubledSince: since)
            guard now - since >= Self.patience else { return nil }
            phase = .catchingUp(nil)
            return trouble
        }
    }
}

/// Follows how far this node is, and lets it answer reads once it has held all that the cluster held.
final class ReadinessWatch: NodePart {
    let core: NodeCore
    private let membershipManager: MembershipManager
    private let state: Mutex<State>

    private struct State {
        var readiness = Readiness()
        var isIncomplete: Bool
        var lastLook: ContinuousClock.Instant?
    }

    init(_ core: NodeCore, membershipManager: MembershipManager) {
        self.core = core
        self.membershipManager = membershipManager
        state = Mutex(State(isIncomplete: core.directory.isIncomplete))
    }

    /// It waits for nothing but the clock, so a gap between two looks means that the process has stood still.
    func run() async {
        while await sleepUntilNext(Readiness.period) { _ = look() }
    }

    /// Why this node is not up to date, in words; nil if it is.
    func look() -> String? {
        let overview = replica.overview.current
        let isRemoved = membershipManager.isRemoved
        guard overview.membership.contains(node), !isRemoved else {
            let reason =
                !isRemoved && (node.life != 0 || configuration.joins)
                ? "this node is no member: it waits until the cluster admits it"
                : "this node was removed from the cluster"
            coordinator.setStanding(.outsider(reason))
            return reason
        }
        if let problem = core.lostState?.problem {
            coordinator.setStanding(.outsider(problem))
            return problem
        }
        let held = min(coordinator.stateIndex, store.appliedIndex)
        let silence =
            overview.status.leader == nil
            ? "no leader is known" : overview.isInTouch ? nil : "the leader has not been heard from lately"
        // A new cluster's tables get their schema with its founding.
        let committed = coordinator.isFounded ? overview.clusterCommit : nil
        var observation = Readiness.Observation(silence: silence, committed: committed, held: held)
        let progress = store.progress
        observation.isDroppingPartition = progress.isDroppingPartition
        observation.isDatabaseAway = progress.state != .ready || progress.obstacle != nil
        return state.withLock { state in
            let now = ContinuousClock.now
            observation.timeSinceLast = now - (state.lastLook ?? now)
            state.lastLook = now
            var reason = state.readiness.reasonNotReady(observation, now: now)
            if let snapshot = overview.incomingSnapshot {
                reason =
                    "this node receives a snapshot: it has \(overview.incomingSnapshotBytes) of \(snapshot.byteCount) bytes"
            }
            // If the file stays, the next start only has to catch up once more.
            if state.isIncomplete, reason == nil {
                state.isIncomplete = false
                try? directory.setIncomplete(false)
            }
            if state.isIncomplete, let reason {
                coordinator.setStanding(.newcomer(reason))
            } else {
                coordinator.setStanding(.member)
            }
            return reason
        }
    }
}
