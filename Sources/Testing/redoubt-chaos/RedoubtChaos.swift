import ArgumentParser
import Chaos
import Foundation

/// `redoubt-chaos`: real nodes, real faults.
@main
struct RedoubtChaos: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "redoubt-chaos",
        abstract: "Causes faults in real clusters, and checks what clients saw.",
        discussion: """
            Each run starts three nodes with their PostgreSQL servers on this machine. Clients pay, label and read while faults \
            come and go, and checkers judge the history. docs/internals/faults.md has the details.
            """,
        subcommands: [
            RunCommand.self, FailoverCommand.self, EnduranceCommand.self, UpgradeCommand.self, ListCommand.self,
            JudgeCommand.self,
            CleanCommand.self, RelayCommand.self,
        ])
}

/// `redoubt-chaos list`.
struct ListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "Lists the scenarios.")

    func run() {
        for scenario in ScenarioCatalogue.all {
            let name = scenario.name.padding(toLength: 24, withPad: " ", startingAt: 0)
            print("\(name) \(scenario.isQuick ? "quick " : "      ") \(scenario.summary)")
        }
    }
}

/// `redoubt-chaos judge`.
struct JudgeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "judge", abstract: "Runs the checkers on an existing history.")

    @Argument(help: "A history.jsonl; docs/internals/faults.md describes it.")
    var file: String

    func run() throws {
        guard let data = FileManager.default.contents(atPath: file) else {
            throw ValidationError("\(file) can't be read.")
        }
        let verdict = RunVerdict(try RunHistory(jsonLines: data))
        for result in verdict.results {
            print("\(result.verdict.rawValue)  \(result.name): \(result.details.joined(separator: "\n    "))")
        }
        print(verdict.line)
        if !verdict.isPass { throw ExitCode.failure }
    }
}

/// `redoubt-chaos clean`.
struct CleanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clean", abstract: "Removes what a killed run has left.", discussion: "The next run does so too.")

    @Flag(name: .long, help: "Also remove the keys and the empty database that runs begin with.")
    var everything = false

    @OptionGroup var cluster: TestClusterOptions

    func run() async throws {
        try await ClusterHome(try cluster.settings()).clean(templateToo: everything)
    }
}

/// `redoubt-chaos relay`, which scenarios with relays start beside their nodes.
struct RelayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relay", abstract: "Passes connections on to one address, late, slowly, or not for long.",
        discussion: "Scenarios start it. It runs until it is ended.", shouldDisplay: false)

    @Option(name: .long, help: "An IPv4 address and a port.")
    var listen: RelayAddress

    @Option(name: .long, help: "An IPv4 address and a port.")
    var target: RelayAddress

    @Option(name: .long, help: "The JSON file with its settings, which it follows.")
    var control: String

    @Option(name: .long, help: "The JSON file that it writes its status to.")
    var status: String

    func run() throws {
        try Relay(at: listen, to: target, files: RelayFiles(control: control, status: status)).run()
    }
}

extension RelayAddress: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument) }
}

/// Prints a line at once, so that a long run can be followed through a pipe.
func say(_ line: String) {
    print(line)
    fflush(nil)
}

/// The same path from the root.
func absolute(_ path: String) -> String {
    path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
}
