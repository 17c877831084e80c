import ArgumentParser
import ClientCommands
import Detection
import Foundation
import NodeCommands

struct BenchDetectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "detect",
        abstract: "Measure detection on one core: profiles, rules, forest, transformer, fusion.",
        discussion: """
            Generates payments, fills profiles with the first half, and scores the second half: in batches of 256, then \
            one at a time. Each payment passes all engines and changes its profiles, as on a leader. The isolation \
            forest is also measured alone, beside scikit-learn's on the same rows if python3 has it.
            """)

    @Option(
        name: .long,
        help: ArgumentHelp("Payments to measure with; as many fill the profiles.", valueName: "number"))
    var payments = 50_000

    @Option(name: .long, help: ArgumentHelp("Number of customers.", valueName: "number"))
    var users = 2_000

    @Option(name: .long, help: ArgumentHelp("The random seed of the payments.", valueName: "number"))
    var seed: UInt64 = 1

    @Option(name: .long, help: ArgumentHelp("How long each measurement takes at least.", valueName: "seconds"))
    var seconds = 3.0

    @Option(
        name: .long,
        help: ArgumentHelp("A model, as `redoubt train` writes it. Default: one for these payments.", valueName: "file")
    )
    var model: String?

    @Flag(
        name: .long,
        help: "Also measure with 12 own fields and 8 counters, and one counter with 20 keys for each payment.")
    var counters = false

    @OptionGroup var format: OutputFormat

    func validate() throws {
        try check("--payments", payments, in: 1_000...10_000_000)
        try check("--users", users, in: 10...1_000_000)
        try check("--seconds", seconds, in: 0...600)
    }

    func run() throws {
        warnIfUnoptimised()
        let model = try model.map { try DetectionModel(decoding: Array(Data(contentsOf: URL(fileURLWithPath: $0)))) }
        let bench = DetectionBench(payments: payments, users: users, seed: seed, seconds: seconds, model: model)
        try format.print(bench.run(withCounters: counters, report: StandardError.line))
    }
}
