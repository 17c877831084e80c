import ArgumentParser
import Chaos

/// `redoubt-chaos endurance`.
struct EnduranceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "endurance", abstract: "Measures long runs under load, while members come and go.",
        discussion: """
            Two clients post all the time, one 200 single payments a second, the other 2,000 a second in batches of 50. \
            Neither may see an error at a running node, nor have to repeat a request. All nodes must be equal after each \
            stage. The stages are:

              grow      from three nodes to five and back; the leader is removed too
              replace   a node is lost with its disk, first a follower, then the leader
              transfer  the leadership is handed over ten times
              stop      the leader is stopped in good order five times
              absent    a follower misses 1,000,000 payments, and returns by a snapshot
              volume    5,000,000 payments; memory and disk of each node

            All of them take about an hour on two cores, with --short ten minutes. Exit code: 0 if everything holds, else 1.
            """)

    @Option(name: .long, help: "One stage. May be repeated. Default: all.")
    var only: [EnduranceRun.Stage] = []

    @Flag(name: .long, help: "Fewer rounds and payments.")
    var short = false

    @Option(name: .long, help: "The directory for endurance.svg.")
    var output = "chaos-runs"

    @OptionGroup var cluster: TestClusterOptions

    func run() async throws {
        let failures = try await EnduranceRun.perform(
            only.isEmpty ? EnduranceRun.Stage.allCases : only, short ? .short : .full, settings: try cluster.settings(),
            directory: absolute(output), say: say)
        say(failures.isEmpty ? "PASS" : "FAIL: \(failures.joined(separator: "; "))")
        if !failures.isEmpty { throw ExitCode.failure }
    }
}

extension EnduranceRun.Stage: ExpressibleByArgument {}
