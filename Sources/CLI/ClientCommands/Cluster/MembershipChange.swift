package import API
import HTTPSClient

/// Changes the members and waits until that is finished.
struct MembershipChange {
    /// "added"
    let verb: String
    let goal: MembershipGoal
    let request: AdministrationRequest
    let waiting: MembershipWaitOptions
    /// The cluster may pause for a moment. The pause is measured.
    var isDisturbing = false
    /// The number may be a member already: a node with an empty disk asks to be admitted without this command.
    var acceptsMember = false
    /// The life of the member that is replaced. A member of the same number in another life is the new node.
    var formerLife: String?

    func perform(_ cluster: ClusterClient) async throws -> MembershipChangeResult {
        let began = ContinuousClock.now
        let others = isDisturbing ? await others(cluster) : []
        let probe = isDisturbing && !waiting.noWait ? await PauseProbe(cluster, endpoints: others) : nil
        var receipt: MembershipReceipt
        do {
            // The changed node is asked last: once it is removed it does not learn the outcome.
            receipt = try await begin(cluster.asking(first: others))
            if !waiting.noWait {
                try await goal.wait(cluster, timeoutSeconds: waiting.timeout)
                receipt = await presentMembers(cluster) ?? receipt
            }
        } catch {
            _ = await probe?.stop()
            throw error
        }
        return MembershipChangeResult(
            number: goal.number, verb: verb, receipt: receipt, seconds: (ContinuousClock.now - began).seconds,
            pauseMs: await probe?.stop())
    }

    private func begin(_ cluster: ClusterClient) async throws -> MembershipReceipt {
        do {
            return try await cluster.send(request, patienceSeconds: min(waiting.timeout, 30))
        } catch let failure as AdministrationFailure {
            guard acceptsMember, case .refused(_, _, let code, _) = failure else { throw failure }
            if code == "member-alive" {
                let members = await cluster.reports().latest?.members ?? []
                guard let formerLife, members.haveLife(of: goal.number, besides: formerLife) else { throw failure }
            } else if code != "already-member" {
                throw failure
            }
            return await presentMembers(cluster)
                ?? MembershipReceipt(index: 0, voters: [], learners: [], isFinal: false)
        }
    }

    /// The nodes that answer, without the changed one, whose own pause does not count as one of the cluster.
    private func others(_ cluster: ClusterClient) async -> [HTTPSEndpoint] {
        await cluster.observe(timeoutSeconds: 2).filter { $0.status.map { $0.node != goal.number } ?? false }
            .map(\.endpoint)
    }

    private func presentMembers(_ cluster: ClusterClient) async -> MembershipReceipt? {
        await cluster.reports().latest.map { status in
            let membership = status.membership
            return MembershipReceipt(
                index: membership.index, voters: membership.voters, learners: membership.learners,
                isFinal: membership.isSettled && (goal.state != .voter || !membership.learners.contains(goal.number)))
        }
    }
}

extension [ClusterStatus.Member] {
    /// Whether the number is a member in another life than this one.
    package func haveLife(of number: UInt64, besides former: String) -> Bool {
        contains { $0.id == number && $0.life != former }
    }
}

extension ClusterStatus.Membership {
    fileprivate var isSettled: Bool { outgoing.isEmpty && committed }
}

/// The result of `cluster add`, `remove` and `replace`.
package struct MembershipChangeResult: CommandResult {
    let number: UInt64
    let change: String
    let index: UInt64
    let voters, learners: [UInt64]
    let final: Bool
    let seconds: Double
    let pauseMs: Double?

    package init(number: UInt64, verb: String, receipt: MembershipReceipt, seconds: Double, pauseMs: Double?) {
        self.number = number
        change = verb
        index = receipt.index
        voters = receipt.voters
        learners = receipt.learners
        self.final = receipt.isFinal
        self.seconds = seconds.rounded(places: 3)
        self.pauseMs = pauseMs
    }

    package var text: String {
        let members = ClusterStatus.Membership(
            voters: voters, outgoing: [], learners: learners, index: index, committed: true)
        var lines = [
            final
                ? "Node \(number) is \(change), after \(seconds.rounded(places: 1)) s."
                : "Node \(number) is being \(change); `redoubt cluster status` shows how far it is.",
            members.text,
        ]
        if let pauseMs { lines.append("The longest that a read had to wait meanwhile: \(pauseMs) ms.") }
        return lines.joined(separator: "\n")
    }
}

/// The state in which a change of the members is finished.
package struct MembershipGoal: Sendable, Equatable {
    package enum State: Sendable { case voter, learner, absent }

    package enum Progress: Sendable, Equatable {
        case reached
        /// The fraction is nil where it is not known.
        case waiting(String, fraction: Double?)
    }

    package let number: UInt64
    package let state: State

    package init(number: UInt64, state: State) {
        self.number = number
        self.state = state
    }

    package func progress(_ reports: [ClusterStatus]) -> Progress {
        guard let latest = reports.latest else { return .waiting("no node answers", fraction: nil) }
        guard latest.leader != nil else { return .waiting("no leader is known", fraction: nil) }
        let membership = latest.membership
        let lives = latest.members.filter { $0.id == number }
        // While one life of a number replaces another, both are listed. The one that catches up counts.
        let member = lives.first { $0.role == .learner } ?? lives.first
        let isReached =
            switch state {
            case .absent: member == nil
            case .learner: member != nil && membership.learners.contains(number)
            case .voter:
                member.map { $0.role != .learner } ?? false && membership.voters.contains(number)
                    && !membership.learners.contains(number)
            }
        if isReached, membership.isSettled { return .reached }
        if state == .absent { return .waiting("node \(number) is being removed", fraction: nil) }
        guard let member else { return .waiting("node \(number) is being admitted", fraction: nil) }
        let step = Self.catchingUp(member, commitIndex: latest.commitIndex)
        return .waiting(step.text, fraction: step.fraction)
    }

    /// How far a member is that lacks something.
    static func catchingUp(
        _ member: ClusterStatus.Member, commitIndex: UInt64
    ) -> (text: String, fraction: Double?) {
        if let detail = member.snapshot?.detail { return ("node \(member.id) gets a snapshot: \(detail)", nil) }
        if let snapshot = member.snapshot, snapshot.totalBytes > 0 {
            let megabytes = [snapshot.sentBytes, snapshot.totalBytes].map { (Double($0) / 1e6).rounded(places: 1) }
            return (
                "node \(member.id) gets a snapshot: \(megabytes[0]) of \(megabytes[1]) MB",
                Double(snapshot.sentBytes) / Double(snapshot.totalBytes)
            )
        }
        guard member.reachable else { return ("node \(member.id) cannot be reached: does it run?", nil) }
        guard let lag = member.lag, lag > 0 else { return ("node \(member.id) has caught up", nil) }
        // The log of a restored cluster begins at a very high index.
        guard lag < 1 << 40 else { return ("node \(member.id) waits for a snapshot", nil) }
        return (
            "node \(member.id) is \(lag) entries behind",
            commitIndex > lag ? Double(commitIndex - lag) / Double(commitIndex) : nil
        )
    }

    /// Throws `.unfinished` when the time is up.
    func wait(_ cluster: ClusterClient, timeoutSeconds: Int) async throws {
        let began = ContinuousClock.now
        let deadline = began + .seconds(timeoutSeconds)
        var line = ProgressLine()
        defer { line.finish() }
        while case .waiting(let text, let fraction) = progress(await cluster.reports()) {
            line.show(fraction: fraction, text)
            guard ContinuousClock.now < deadline else {
                throw AdministrationFailure.unfinished("After \(timeoutSeconds) s \(text).")
            }
            // Each look costs every node a TLS handshake, on the threads that answer payments.
            try await Task.sleep(for: min(.milliseconds(100) + (.now - began) / 10, .seconds(2)))
        }
    }
}
