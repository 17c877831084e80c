package import ArgumentParser
import CVersion
import Node

package struct Redoubt: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "redoubt",
        abstract: "A fraud-detection store that does not stop.",
        discussion: """
            Commands that talk to a cluster read its addresses and tokens from the environment. For the local cluster:

              source .redoubt/env
            """,
        version: String(String(cString: redoubt_version()).prefix { !$0.isNewline }),
        subcommands: [
            DemoCommand.self, SetupCommand.self,
            NodeCommand.self, TokenCommand.self, ClusterCommand.self, VerifyCommand.self, ReplayCommand.self,
            LabelCommand.self, RulesCommand.self, ListsCommand.self, BudgetCommand.self, ModelCommand.self,
            ApprovalsCommand.self,
            SimulateCommand.self, TrainCommand.self, EvaluateCommand.self, LearnCommand.self, BenchCommand.self,
            ImportCommand.self, ExportCommand.self,
            KeysCommand.self, RetentionCommand.self, UsersCommand.self,
            KafkaCommand.self, BackupCommand.self, RestoreCommand.self, RecoverCommand.self, ConsoleCommand.self,
            AuditCommand.self,
        ])

    package init() {}
}

struct NodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node",
        abstract: "Run one node of a cluster.",
        discussion: """
            Runs in the foreground and logs to standard error. SIGTERM and SIGINT stop it in good order; kill -9 is \
            safe at any time.
            """)

    @Option(name: .long, help: ArgumentHelp("The node's configuration, a YAML file.", valueName: "file"))
    var config: String

    @Flag(name: .long, help: "Check the configuration and the files that it names, and start nothing.")
    var check = false

    func run() async throws {
        guard !check else {
            try await NodeService.check(configurationPath: config)
            print("\(config) is valid.")
            return
        }
        try await NodeService.run(configurationPath: config)
    }
}
