import ArgumentParser
import ClientCommands
import Glibc
import Node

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

    @Flag(
        name: .long,
        help:
            "Check the configuration and the files that it names, and start nothing. Root reads them as the data directory's owner."
    )
    var check = false

    func run() async throws {
        guard !check else {
            try await NodeService.check(configurationPath: config)
            print("\(config) is valid.")
            return
        }
        try await NodeService.run(configurationPath: config)
        // The store may still be merging files that no start will read. Libraries' exit handlers must not run beside that.
        _exit(EXIT_SUCCESS)
    }
}
