import ArgumentParser
import Chaos
import Foundation

/// `redoubt-chaos upgrade`.
struct UpgradeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Upgrades a cluster from a released version under load, and goes back.",
        discussion: """
            Each round takes the three nodes to today's version one by one, and back. No payment may fail or take more \
            than 150 ms, and the nodes must be equal after each step. In the first round a node of each version loses \
            its disk, and one is killed while it starts. Then the upgrade is finished, and the released version must \
            refuse to start. `chaos/released latest` builds a released program and prints its path.

            With --payments the released version first stores so many. The run then upgrades the nodes once, finishes, \
            and measures what clients notice while each node migrates its database in the background.

              redoubt-chaos upgrade --from "$(chaos/released latest)"

            Exit code: 0 if everything holds, else 1.
            """)

    @Option(name: .long, help: "The released redoubt program.")
    var from: String

    @Option(name: .long, help: "The number of rounds.")
    var rounds = 20

    @Flag(name: .long, help: "One round with few payments, in which nobody needs a snapshot.")
    var short = false

    @Flag(name: .long, help: "Let payments take any time. For a busy machine or an unoptimised program.")
    var untimed = false

    @Option(name: .long, help: "Measure the migration of so many payments instead.")
    var payments: Int?

    @OptionGroup var cluster: TestClusterOptions

    func validate() throws {
        guard (1...1_000).contains(rounds) else { throw ValidationError("--rounds must be 1 to 1000.") }
        guard payments ?? 50_000 >= 50_000 else { throw ValidationError("--payments must be at least 50000.") }
        guard FileManager.default.isExecutableFile(atPath: from) else {
            throw ValidationError("--from: \(from) is no program.")
        }
    }

    func run() async throws {
        let failures = try await UpgradeRun.perform(
            from: absolute(from), rounds: short ? 1 : rounds, needsSnapshots: !short, isTimed: !untimed,
            payments: payments, settings: try cluster.settings(), say: say)
        say(failures.isEmpty ? "PASS" : "FAIL: \(failures.joined(separator: "; "))")
        if !failures.isEmpty { throw ExitCode.failure }
    }
}
