import ArgumentParser
import Chaos
import Foundation

/// `redoubt-chaos failover`.
struct FailoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover", abstract: "Measures how long payments pause when the leader is lost.",
        discussion: """
            Takes the leader away again and again, while a payment is posted every 5 ms at the other nodes. The pause is \
            the longest time without an acknowledgement after the fault has begun. Exit code: 0 if every kind is within \
            its limit and no post failed.
            """)

    @Option(name: .long, help: "The number of rounds of each kind.")
    var rounds = 50

    @Option(name: .long, help: "One kind. May be repeated. Default: all.")
    var only: [FailoverKind] = []

    @Option(name: .long, help: "Decides the random choices of the faults.")
    var seed: UInt64 = 1

    @Option(name: .long, help: "The directory for failover.json and failover.html.")
    var output = "chaos-runs"

    @Flag(name: .long, help: "Print one JSON array.")
    var json = false

    @OptionGroup var cluster: TestClusterOptions

    func validate() throws {
        guard (1...10_000).contains(rounds) else { throw ValidationError("--rounds must be 1 to 10000.") }
    }

    func run() async throws {
        let settings = try cluster.settings()
        var kinds = only.isEmpty ? FailoverKind.allCases : only
        if settings.kind == .loopback {
            let left = kinds.filter(\.needsNetwork)
            guard only.isEmpty || left.isEmpty else {
                throw ValidationError("With --loopback there is no \(left.map(\.rawValue).joined(separator: ", ")).")
            }
            kinds.removeAll(where: \.needsNetwork)
        }
        let isQuiet = json
        let run = FailoverRun(kinds, rounds: rounds, settings: settings, seed: seed) { line in
            if !isQuiet { say(line) }
        }
        let samples = try await run.perform()
        try FailoverReport.write(samples, to: absolute(output))
        if json { say(String(decoding: try JSONEncoder().encode(samples), as: UTF8.self)) }
        if !samples.allSatisfy(\.isPass) { throw ExitCode.failure }
    }
}

extension FailoverKind: ExpressibleByArgument {}
