package import API
import ArgumentParser
import HTTPSClient

struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Look at a cluster, and change it.",
        subcommands: [
            ClusterStatusCommand.self, ClusterAddCommand.self, ClusterRemoveCommand.self, ClusterReplaceCommand.self,
            ClusterTransferCommand.self, VerifyCommand.self, ClusterHistoryCommand.self,
            ClusterMaintenanceCommand.self, ClusterRepairCommand.self, ClusterUpgradeCommand.self,
            ClusterResumeCommand.self, ClusterReportCommand.self,
        ])
}

struct ClusterStatusCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Say whether the business is protected, and what to do about each problem.",
        discussion: """
            Asks every node. The verdict and the problems come first, then members, roles, indexes and PostgreSQL states.

            Exit code: 1 when there is no leader or a node is not ready. Otherwise 0 when the business is protected, and 4 \
            when it is not, as before the first payment.
            """)

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ClusterSummary { ClusterSummary(await cluster.observe()) }
}

/// The cluster as all its nodes describe it.
package struct ClusterSummary: CommandResult {
    package struct Member: Encodable {
        let url: String
        let node: UInt64?
        let life: String?
        let version: String?
        let role: String
        let maintenance: Bool
        let term, commitIndex, appliedIndex: UInt64?
        /// Entries that its PostgreSQL lacks of the highest commit index that any node reports.
        let lag: UInt64?
        let postgres: String
        let ready: Bool
        let error: String?
    }

    let verdict: ClusterVerdict.Kind
    let problems: [ClusterVerdict.Finding]
    let leader, term: UInt64?
    /// The version whose formats the cluster uses.
    let clusterVersion: String?
    /// As the leader reports it, or else another node; nil if no node answers.
    let membership: ClusterStatus.Membership?
    let members: [Member]
    /// What the table does not show.
    let notes: [String]
    private let verdictText: String
    /// Programs find these among the notes. People have them in the verdict.
    private let notesOfProblems: [String]

    private enum CodingKeys: CodingKey {
        case verdict, problems, leader, term, clusterVersion, membership, members, notes
    }

    package init(_ observations: [NodeObservation]) {
        let reports = observations.compactMap(\.status)
        let latest = reports.latest
        let judged = ClusterVerdict(observations)
        verdict = judged.kind
        problems = judged.findings
        verdictText = judged.text
        let commitIndex = reports.map(\.commitIndex).max() ?? 0
        leader = latest?.leader
        term = leader == nil ? nil : latest?.term
        membership = latest?.membership
        members = observations.map { Member($0, highestCommitIndex: commitIndex) }
        // A node that has applied nothing does not know the cluster's version yet.
        let used = reports.first { $0.foldedIndex > 0 }?.clusterVersion
        clusterVersion = used
        notesOfProblems = reports.flatMap { report in
            (report.problems ?? []).map { "Node \(report.node): \($0.detail)." }
        }
        let others = latest.map { Self.notes(reports, latest: $0) + Self.upgradeNotes(reports, clusterVersion: used) }
        // A node of the previous release names none.
        let changes = reports.compactMap(\.upgradeChanges).first ?? []
        notes = notesOfProblems + (others ?? []) + changes.map { "After the finish, \($0)." }
    }

    package var isFailure: Bool { leader == nil || members.contains { !$0.ready } }

    package var exitStatus: Int32 { isFailure ? 1 : verdict == .protected ? 0 : Self.unprotectedStatus }

    /// The lower codes have their meanings in all commands.
    private static let unprotectedStatus: Int32 = 4

    package var text: String {
        let table = TextTable.text(
            ["NODE", "ROLE", "TERM", "COMMIT", "APPLIED", "LAG", "POSTGRESQL", "READY", "URL"],
            members.map {
                [
                    $0.node, $0.role + ($0.maintenance ? ", maintenance" : ""), $0.term, $0.commitIndex,
                    $0.appliedIndex, $0.lag, $0.postgres, $0.ready ? "yes" : "no", $0.url,
                ]
            })
        var lines = [verdictText, "", table] + members.compactMap(\.error) + notes.dropFirst(notesOfProblems.count)
        if let membership { lines.append((membership.committed ? "" : "Not committed yet: ") + membership.text) }
        lines.append(leader.map { "Leader: node \($0), term \(term ?? 0)" } ?? "No leader known.")
        return lines.joined(separator: "\n")
    }

    /// About an upgrade that is under way.
    private static func upgradeNotes(_ reports: [ClusterStatus], clusterVersion: String?) -> [String] {
        guard let used = clusterVersion else { return [] }
        let versions = reports.map(\.version)
        guard let version = versions.first(where: { $0 != used }) else { return [] }
        guard versions.allSatisfy({ $0 == version }) else {
            let list = zip(reports, versions).map { "node \($0.node) runs \($1)" }.joined(separator: ", ")
            return ["An upgrade is under way: \(list). The cluster uses the formats of \(used)."]
        }
        return [
            "These nodes run \(version), and the cluster still uses the formats of \(used), so that they can go back. "
                + "`redoubt cluster upgrade finish` ends that."
        ]
    }

    /// About nodes that are no members, and members that do not answer or lack something.
    private static func notes(_ reports: [ClusterStatus], latest: ClusterStatus) -> [String] {
        var notes: [String] = []
        if let shard = latest.shard {
            let customers =
                shard.partitioner.map { "It refuses the customers that \($0) gives to the others" }
                ?? "Without kafka.partitioner it takes any customer"
            notes.append("The cluster is shard \(shard.number) of \(shard.count), counted from 0. \(customers).")
        }
        if latest.paused == true {
            notes.append("The cluster was restored. Webhooks and Kafka wait for `redoubt cluster resume`.")
        }
        for report in reports {
            guard let identity = report.identity, identity.state != .member else { continue }
            notes.append(
                "Node \(report.node) is \(identity.state.rawValue)" + (identity.reason.map { ": \($0)" } ?? ""))
        }
        for member in latest.members {
            if !reports.contains(where: { $0.node == member.id }) {
                notes.append(
                    "Node \(member.id), \(member.url ?? member.address), is a member and has not answered here"
                        + (member.reachable ? ", but node \(latest.node) reaches it" : ""))
            }
            if member.role == .learner || member.snapshot != nil {
                let text = MembershipGoal.catchingUp(member, commitIndex: latest.commitIndex).text
                notes.append(text.capitalisedFirst)
            }
        }
        return notes
    }
}

extension ClusterSummary.Member {
    fileprivate init(_ observation: NodeObservation, highestCommitIndex: UInt64) {
        let status = observation.status
        url = observation.endpoint.description
        node = status?.node
        life = status?.identity?.life
        version = status?.version
        role =
            status.map { status in
                status.members.first { $0.id == status.node }?.role.rawValue ?? "no member"
            } ?? "unreachable"
        maintenance = status?.maintenance ?? false
        term = status?.term
        commitIndex = status?.commitIndex
        appliedIndex = status?.appliedIndex
        lag = status.map { highestCommitIndex - min($0.appliedIndex, highestCommitIndex) }
        postgres = status?.postgres.state.rawValue ?? "-"
        ready = observation.isReady
        switch observation.report {
        case .success(let status): error = status.postgres.detail.map { "Node \(status.node), PostgreSQL: \($0)" }
        case .failure(let failure): error = failure.description
        }
    }
}

extension ClusterStatus.Membership {
    /// The members in one line.
    package var text: String {
        func list(_ numbers: [UInt64]) -> String {
            numbers.isEmpty ? "none" : numbers.map { "\($0)" }.joined(separator: ", ")
        }
        var parts = ["Voters \(list(voters))"]
        if !outgoing.isEmpty { parts.append("leaving \(list(outgoing))") }
        if !learners.isEmpty { parts.append("learners \(list(learners))") }
        return parts.joined(separator: "; ") + (index > 0 ? ", by entry \(index)." : ".")
    }
}
