package import API
package import ArgumentParser
import Basics

package struct ClusterTransferCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Hand the leadership over.",
        discussion: """
            Exit code: 0 when the new leader is established, 1 when it was refused, 2 when the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions

    @Option(
        name: .long, help: ArgumentHelp("The new leader. Default: the most up-to-date voter.", valueName: "number"))
    package var to: UInt64?

    package init() {}

    package func validate() throws { try checkMember(to) }

    package func answer(from cluster: ClusterClient) async throws -> TransferReceipt {
        try await cluster.send(.transfer(to: to))
    }
}

package struct ClusterHistoryCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "Show what happened to the cluster, newest first.",
        discussion: "Each node reports what it has seen itself.")

    @OptionGroup package var administration: AdministrationOptions

    @Option(name: .long, help: ArgumentHelp("How many events, 1 to 1000.", valueName: "number"))
    package var limit = 20

    @Option(name: .long, help: ArgumentHelp("Which node. Default: the first that answers.", valueName: "number"))
    package var node: UInt64?

    package init() {}

    package func validate() throws {
        try check("--limit", limit, in: 1...1000)
        try checkMember(node)
    }

    package func answer(from cluster: ClusterClient) async throws -> ClusterHistory {
        try await cluster.send(.history(limit: limit), to: try await cluster.endpoint(of: node))
    }
}

package struct ClusterMaintenanceCommand: AdministrationCommand {
    package enum Switch: String, ExpressibleByArgument, CaseIterable {
        case on
        case off
    }

    package static let configuration = CommandConfiguration(
        commandName: "maintenance",
        abstract: "Put a node into maintenance, or take it out of it.",
        discussion: """
            In maintenance a node votes and replicates, and leads only if no other node can; if it leads, it hands over first. Then it \
            can be stopped without a pause for clients.

              redoubt cluster maintenance 2 on

            Exit code: 0 when it is done, 1 when it was refused, 2 when the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("Which node.", valueName: "number"))
    package var node: UInt64

    @Argument(help: ArgumentHelp("on or off.", valueName: "state"))
    package var state: Switch

    package init() {}

    package func validate() throws { try checkMember(node) }

    package func answer(from cluster: ClusterClient) async throws -> MaintenanceReceipt {
        try await cluster.send(.maintenance(state == .on), to: try await cluster.endpoint(of: node))
    }
}

struct ClusterUpgradeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade",
        abstract: "Finish an upgrade.",
        subcommands: [ClusterUpgradeFinishCommand.self])
}

package struct ClusterUpgradeFinishCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "finish",
        abstract: "Have the cluster use the formats of the version that all nodes run.",
        discussion: """
            Until then each node can go back to the version before. Afterwards that version refuses to start. \
            `redoubt cluster status` names the rules that will decide differently.

            Exit code: 0 when it is done, 1 when it was refused, 2 when the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> UpgradeReceipt {
        // A leader with the older program would answer that nothing is left to finish.
        let reports = await cluster.reports()
        func rank(_ report: ClusterStatus) -> Int {
            ClusterVersion.allCases.firstIndex { "\($0)" == report.version } ?? .max
        }
        if let old = reports.min(by: { rank($0) < rank($1) }),
            reports.contains(where: { rank($0) > rank(old) })
        {
            throw AdministrationFailure.refused(
                node: "node \(old.node)", status: 409, code: "upgrade-under-way",
                text: "it runs \(old.version): upgrade it first")
        }
        return try await cluster.send(.finishUpgrade)
    }
}

// MARK: - Results

extension TransferReceipt: CommandResult {
    package var text: String {
        from == to
            ? "Node \(to) leads already, in term \(term)."
            : "Node \(to) leads in term \(term), in place of node \(from); the cluster stood still for "
                + "\(pauseMs.rounded(places: 1)) ms."
    }
}

extension UpgradeReceipt: CommandResult {
    package var text: String {
        guard let index else { return "The cluster uses the formats of \(to) already." }
        let result =
            "The cluster uses the formats of \(to) from entry \(index) on. Version \(from) now refuses to start."
        return ([result] + (changes ?? []).map { "From now on, \($0)." }).joined(separator: "\n")
    }
}

extension MaintenanceReceipt: CommandResult {
    package var text: String {
        (maintenance ? "In maintenance: it does not lead." : "Not in maintenance: it may lead.")
            + (leader.map { " Leader: node \($0)." } ?? " No leader is known.")
    }
}

extension ClusterHistory: CommandResult {
    package var text: String {
        guard !events.isEmpty else { return "Nothing has happened yet." }
        return TextTable.text(
            ["TIME", "KIND", "TERM", "INDEX", "WHAT"],
            events.map { [$0.time, $0.kind.rawValue, $0.term, $0.index, $0.detail] })
    }
}

struct ClusterResumeCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "Let a restored cluster use its webhooks and Kafka.",
        discussion:
            "Stop the old cluster first: both would take the payments of the topic, and both would send their alerts.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ResumeReceipt { try await cluster.send(.resume) }
}

extension ResumeReceipt: CommandResult {
    package var text: String { changed ? "Webhooks and Kafka go on from the restored entry." : "Nothing was paused." }
}
