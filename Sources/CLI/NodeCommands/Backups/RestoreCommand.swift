import API
import ArgumentParser
package import Backup
import Basics
import ClientCommands
import Node

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make the first node of a new cluster from a backup.",
        discussion: """
            --config names the new node: a new cluster_id, an empty data directory, an empty database, and the old \
            cluster's sealing key. No file of the backup changes, and the old cluster may still run. After an interruption, \
            run the command again.

            Exit code: 0 when the node is restored and its digest proven, 1 otherwise.
            """)

    @OptionGroup var source: ArchiveOptions
    @OptionGroup var goal: GoalOption
    @OptionGroup var format: OutputFormat

    func run() async throws {
        guard let node = try source.node() else { throw ValidationError("Pass --config with the new node's file.") }
        let report = try await onOwnThread("restore") {
            let archive = try source.archive(node, isNew: true, timeline: goal.timeline?.id)
            return try NodeRestore.run(node, from: archive, to: try goal.goal()) { StandardError.line($0) }
        }
        try format.print(report)
        guard !format.json else { return }
        print(
            """
            Now:
              1. Start this node. It takes payments at once.
              2. Start the others, empty and with `cluster: { join: true }`, and admit them: redoubt cluster add
              3. When the old cluster has stopped, turn webhooks and Kafka on: redoubt cluster resume
            """)
    }
}

extension RestoreReport: CommandResult {
    package var text: String {
        let proof =
            "The digest at entry \(provenIndex) equals the old cluster's."
            + (provenIndex == index
                ? "" : " The \(index - provenIndex) entries after it have an unbroken chain of hashes.")
        return
            (warnings.map { "Warning: \($0)" } + later + [
                "Restored cluster \(cluster) at entry \(index) of \(time): \(transactions) payments.",
                "Digest: \(digest)",
                proof,
                confirmedBy.map { "Node \($0) has confirmed the full backup." }
                    ?? "No second node has confirmed the full backup.",
            ] + (erasures == 0 ? [] : ["Later erasures, which were repeated: \(erasures)."])).joined(separator: "\n")
    }
}
