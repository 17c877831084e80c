import API
import Coordinator
package import Raft
package import Replica

/// The nodes that ask to be admitted. Each repeats its application while it waits.
package struct JoinRequests {
    /// An application expires this long after its last repetition.
    static let patience: Duration = .seconds(5)

    /// The state of an application that an operator's request waits for.
    package enum Standing: Equatable, Sendable {
        /// Another life than the replaced one is a member already.
        case isMember
        /// The node has applied.
        case asks(NodeID)
        /// No node with this number has applied, or a change is under way that may admit it.
        case notYet
    }

    private struct Application {
        var node: NodeID
        var contact: MemberContact
        var heard: ContinuousClock.Instant
    }

    /// By node number.
    private var applications: [UInt64: Application] = [:]

    package init() {}

    /// - Returns: whether this is the first application.
    package mutating func heard(
        _ node: NodeID, contact: MemberContact, now: ContinuousClock.Instant
    ) -> Bool {
        let isNew = applications[node.number]?.node != node
        applications[node.number] = Application(node: node, contact: contact, heard: now)
        return isNew
    }

    package func contact(ofNumber number: UInt64) -> MemberContact? { applications[number]?.contact }

    /// Removes the applications of members and those that have expired.
    package mutating func tidy(members: Membership, now: ContinuousClock.Instant) {
        applications = applications.filter { _, one in
            !members.contains(one.node) && now - one.heard <= Self.patience
        }
    }

    /// - Parameters:
    ///   - afterLife: the life that is to be replaced, if any. A newer life of the number may be admitted meanwhile
    ///     without the request.
    ///   - isChanging: whether a change of the members is under way.
    package func standing(
        ofNumber number: UInt64, afterLife: NodeID?, in membership: Membership, isChanging: Bool,
        now: ContinuousClock.Instant
    ) -> Standing {
        if let afterLife, membership.hasLife(of: number, besides: afterLife) { return .isMember }
        guard !isChanging, let one = applications[number], now - one.heard < Self.patience else { return .notYet }
        return .asks(one.node)
    }
}

/// A learner that is to get a vote, and the member that it replaces.
package struct Promotion: Equatable, Sendable {
    package let learner: NodeID
    private let contact: MemberContact

    /// The pending promotions of this membership, in the order of its members.
    package static func all(of membership: Membership) -> [Promotion] {
        membership.learners.compactMap { learner in
            guard let contact = membership.contact(of: learner), contact.intent != .stay else { return nil }
            return Promotion(learner: learner, contact: contact)
        }
    }

    /// Performs the first promotion that is not refused. A refused one, usually because its learner lags, does not
    /// delay the others.
    package static func first<Refusal: Error>(
        of membership: Membership, make: (Promotion) async throws(Refusal) -> LogIndex,
        refused: (Promotion, Refusal) -> Void
    ) async -> (Promotion, LogIndex)? {
        for promotion in all(of: membership) {
            do throws(Refusal) {
                return (promotion, try await make(promotion))
            } catch {
                refused(promotion, error)
            }
        }
        return nil
    }

    /// The membership with the learner in place of the member that it replaces: an earlier life of its own number, or
    /// another number.
    package func change(of membership: Membership) -> TargetMembership {
        let replaced: UInt64 = if case .replace(let number) = contact.intent { number } else { learner.number }
        return TargetMembership(
            voters: membership.voters.filter { $0.number != replaced } + [learner],
            learners: membership.learners.filter { $0 != learner && $0.number != replaced },
            contacts: [learner: contact.with(.stay).encode()])
    }
}

/// Chooses the successor of a leader whose PostgreSQL is away or makes no progress.
///
/// Such a leader still orders payments, but it can't look up the payments of labels, reviews and possible repetitions,
/// and it delivers no alerts. It keeps the leadership if no other node's PostgreSQL works either.
/// leading without one is better than not leading.
package struct Succession {
    /// How long PostgreSQL may be away. A restart takes less.
    static let patience: Duration = .seconds(2)
    /// How long a node's readiness report is valid.
    static let validity: Duration = .milliseconds(1_500)

    private var ready: [NodeID: ContinuousClock.Instant] = [:]
    private var awaySince: ContinuousClock.Instant?

    package init() {}

    /// Stores a member's readiness report.
    package mutating func heard(from node: NodeID, isReady: Bool, now: ContinuousClock.Instant) {
        ready[node] = isReady ? now : nil
    }

    func isReady(_ node: NodeID, now: ContinuousClock.Instant) -> Bool {
        ready[node].map { now - $0 <= Self.validity } ?? false
    }

    /// To be called regularly. Names a successor at most once every `patience`, so that a failed transfer is not
    /// repeated at once.
    ///
    /// - Parameter voters: the candidates; they may include this node.
    package mutating func successor(
        isPostgresServing: Bool, among voters: [NodeID], now: ContinuousClock.Instant
    ) -> NodeID? {
        guard !isPostgresServing else {
            awaySince = nil
            return nil
        }
        let since = awaySince ?? now
        awaySince = since
        guard now - since >= Self.patience else { return nil }
        let heir = voters.first { isReady($0, now: now) }
        if heir != nil { awaySince = now }
        return heir
    }
}

/// Checks whether this node's PostgreSQL works: it is connected and applies entries. It stops applying them while
/// another session locks a table, for example, and then lookups wait too.
package struct PostgresWatch {
    /// A large batch takes less.
    static let patience: Duration = .seconds(1)

    private var applied = LogIndex.zero
    private var movedAt: ContinuousClock.Instant?

    package init() {}

    /// To be called regularly.
    ///
    /// - Parameters:
    ///   - applied: the last entry in the database.
    ///   - lag: the number of committed entries that the database lacks.
    package mutating func isServing(
        isConnected: Bool, applied: LogIndex, lag: Int, now: ContinuousClock.Instant
    ) -> Bool {
        guard isConnected else {
            movedAt = nil
            return false
        }
        let hasMoved = lag == 0 || applied != self.applied
        let since = hasMoved ? now : movedAt ?? now
        self.applied = applied
        movedAt = since
        return now - since < Self.patience
    }
}

/// Maps the core's refusals to API errors.
extension BackendError {
    init(_ refused: ChangeRefused) {
        switch refused {
        case .stopped: self = .unavailable(reason: "this node is stopping", retryAfterSeconds: 1)
        case .refused(let refusal): self.init(refusal)
        }
    }

    init(_ refusal: MembershipRefusal) {
        switch refusal {
        case .notLeader: self = .unavailable(reason: "the leader has changed", retryAfterSeconds: 1)
        case .notEstablished: self = .unavailable(reason: "the leader has just been elected", retryAfterSeconds: 1)
        case .changeUnderWay: self = .conflict(code: .changeUnderWay, detail: "the change before it is not finished")
        case .notCaughtUp(let node):
            self = .conflict(code: .notCaughtUp, detail: "node \(node.number) lacks too much of the log")
        case .noVoters: self = .conflict(code: .lastVoter, detail: "nobody would be left who votes")
        case .tooManyMembers:
            self = .conflict(code: .tooManyMembers, detail: "a cluster has at most \(Membership.maxMembers) members")
        case .unchanged: self = .conflict(code: .alreadyMember, detail: "the members are these already")
        case .transferUnderWay:
            self = .conflict(code: .transferUnderWay, detail: "the leadership is being handed over")
        }
    }

    init(_ refusal: TransferRefusal) {
        switch refusal {
        case .notLeader: self = .unavailable(reason: "the leader has changed", retryAfterSeconds: 1)
        case .transferUnderWay:
            self = .conflict(code: .transferUnderWay, detail: "the leadership is being handed over")
        case .alreadyLeader: self = .conflict(code: .transferFailed, detail: "this node leads already")
        case .notVoter(let node): self = .conflict(code: .transferFailed, detail: "node \(node.number) does not vote")
        case .unreachable(let node):
            self = .conflict(code: .transferFailed, detail: "node \(node.number) was not heard of late")
        case .mayNotLead(let node):
            self = .conflict(code: .inMaintenance, detail: "node \(node.number) may not lead now")
        case .nobodyFit: self = .conflict(code: .transferFailed, detail: "no other voter is fit to lead")
        }
    }
}
