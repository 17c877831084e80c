package import API
import ArgumentParser
import HTTPSClient

struct ClusterRepairCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Replace the rows in which a node's PostgreSQL differs from the majority.",
        discussion: """
            The node compares all its tables with those of the others, and copies the pieces that differ. It keeps its \
            vote meanwhile. The repair goes on if this command is interrupted.

              redoubt cluster repair 2
              redoubt cluster repair 2 --from 2      accepts the last survivor as it is

            Exit code: 0 when the node is equal, 1 when it was refused or has failed, 2 when the outcome is not known.
            """)

    @OptionGroup var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("The node that differs.", valueName: "number"))
    var node: UInt64

    @Option(name: .long, help: ArgumentHelp("Copy this node's rows, whatever the majority has.", valueName: "number"))
    var from: UInt64?

    func validate() throws {
        try checkMember(node)
        try from.map(checkMember)
    }

    func answer(from cluster: ClusterClient) async throws -> RepairStatus {
        let endpoint = try await cluster.endpoint(of: node)
        var repair: RepairStatus = try await cluster.send(.repair(from: from), to: endpoint)
        var shown = ContinuousClock.now
        while repair.state == .running {
            try await Task.sleep(for: .milliseconds(250))
            let status: ClusterStatus = try await cluster.send(.get("/cluster"), to: endpoint)
            if let current = status.repair {
                repair = current
            } else {
                repair.end(failure: "the node has started again")
            }
            guard .now - shown >= .seconds(10) else { continue }
            shown = .now
            StandardError.line("At the table \(repair.table ?? "-"). \(repair.counts)")
        }
        return repair
    }
}

extension RepairStatus: CommandResult {
    fileprivate var counts: String { "Pieces compared: \(comparedPieces), replaced: \(replacedPieces)." }

    package var isFailure: Bool { failure != nil }

    package var text: String {
        let result = failure.map { "The repair has failed: \($0). " } ?? "The repair is done. "
        let loss = missingPayments.map { " Stored payments that are missing now: \($0). A backup may still have them." }
        return result + counts + (loss ?? "")
    }
}
