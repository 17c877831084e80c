import ArgumentParser
import ClientCommands
import NodeCommands

struct BenchCheckoutCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "checkout",
        abstract: "Offer a business's checkouts at a fixed rate, and measure the answers.",
        discussion: """
            A checkout is a payment with a reference, a device, an IP address and ten own fields, posted with \
            `Prefer: wait`, and its outcome half a second after the decision. Requests go to all nodes when they are \
            due, whether or not earlier ones are answered, and latencies count from then. No request is repeated. \
            The payments stay in the cluster.

            A request is taken (2xx), refused (429), failed (any other answer, or none), or unsent (no connection \
            was free for a second). --json also has the figures of each second. Several rates run one after the other:

              redoubt bench checkout --rate 200 6000 200 --seconds 5 60 20

            errors counts failed and unsent requests. Exit code: 0 when there were none, 1 otherwise.
            """)

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var madeUp: MadeUpPayments

    @Option(name: .long, parsing: .upToNextOption, help: ArgumentHelp("Checkouts a second.", valueName: "number"))
    var rate = [200]

    @Option(name: .long, parsing: .upToNextOption, help: ArgumentHelp("How long each rate lasts.", valueName: "number"))
    var seconds = [10]

    @Option(name: .long, help: ArgumentHelp("Customers, who pay in random order.", valueName: "number"))
    var customers = 1_000_000

    @Option(name: .long, help: ArgumentHelp("Connections to all nodes together.", valueName: "number"))
    var connections = 384

    @Flag(name: .long, help: "Post payments of five fields, and no outcomes.")
    var bare = false

    @OptionGroup var format: OutputFormat

    func validate() throws {
        guard rate.count == seconds.count else { throw ValidationError("--seconds needs one value for each --rate.") }
        for value in rate { try check("--rate", value, in: 1...1_000_000) }
        for value in seconds { try check("--seconds", value, in: 1...3_600) }
        try check("The sum of --seconds", seconds.reduce(0, +), in: 1...3_600)
        try check("--customers", customers, in: 1...1_000_000_000)
        try check("--connections", connections, in: 1...10_000)
    }

    func run() async throws {
        warnIfUnoptimised(nodes: await (try cluster.client()).reports())
        try await madeUp.refuseUsedCluster(cluster)
        let phases = zip(rate, seconds).map(CheckoutSchedule.Phase.init)
        let load = CheckoutLoad(try cluster.ingestClient(), phases: phases, customers: customers, isBare: bare)
        try format.print(try await load.run(connections: connections))
    }
}
