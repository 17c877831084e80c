package import ArgumentParser
import BenchCommands
import CVersion
import ClientCommands
import DataCommands
import KafkaCommands
import NodeCommands

package struct Redoubt: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "redoubt",
        abstract: "A fraud-detection store that does not stop.",
        discussion: """
            Commands that talk to a cluster read its addresses and tokens from the environment. For the local cluster:

              source .redoubt/env
            """,
        version: String(String(cString: redoubt_version()).prefix { !$0.isNewline }),
        subcommands: nodeCommands + clientCommands + dataCommands + [KafkaCommand.self, BenchCommand.self])

    package init() {}
}
