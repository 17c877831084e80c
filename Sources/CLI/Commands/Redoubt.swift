package import ArgumentParser
import BenchCommands
import ClientCommands
import DataCommands
import KafkaCommands
import Node
import NodeCommands
import TrainingCommands

package struct Redoubt: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "redoubt",
        abstract: "A fraud-detection store that does not stop.",
        discussion: """
            Commands that talk to a cluster read its addresses and tokens from the environment. For the local cluster:

              source .redoubt/env
            """,
        version: ThisProgram.description,
        groupedSubcommands: [
            CommandGroup(name: "Everyday", subcommands: everydayCommands),
            CommandGroup(name: "Data", subcommands: dataCommands + importCommands),
            CommandGroup(name: "Detection", subcommands: detectionCommands + trainingCommands),
            CommandGroup(name: "Installation", subcommands: nodeCommands),
            CommandGroup(name: "Backup and recovery", subcommands: recoveryCommands + checkCommands),
            CommandGroup(name: "Security and privacy", subcommands: securityCommands),
            CommandGroup(name: "Testing", subcommands: [KafkaCommand.self, BenchCommand.self]),
        ])

    package init() {}

    /// Like `main`, with plain words for files and output that can't be written.
    package static func start() async {
        ParentNode.follow()
        StandardOutput.checkAtExit()
        do {
            var command = try await asyncParseAsRoot(nil)
            try RepeatedOptions.check(Array(CommandLine.arguments.dropFirst()), of: type(of: command))
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
        } catch {
            if let failure = CommandFailure(fileError: error) { exit(withError: failure) }
            exit(withError: error)
        }
    }
}
