import API
import ArgumentParser
import Basics
import ClientCommands
import Generator
import Training

struct SimulateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Generate payments, as CSV or straight into a cluster.",
        discussion: """
            The users have habits, devices, journeys and slowly changing spending; the merchants are in nine \
            countries. Frauds show in the order and pace of payments: test payments and then a burst, an account \
            taken over, impossible travel, compromised merchants, runs of new merchants, changing currencies, chains \
            of transfers. Equal options give equal payments.

            The CSV has the columns that `replay`, `train` and `evaluate` read: is_fraud is the truth, labelled_at the \
            time when it is reported. With --cluster the payments are posted as `replay` posts them, and then the \
            labels that have arrived by the end of the last day.

              redoubt simulate --days 90 --users 5000 --output payments.csv
              redoubt simulate --days 7 --cluster
              redoubt simulate --days 10 --attack card_testing --attack ring --cluster

            Each --attack happens once a day from day \(Attack.firstDay + 1) on. With --cluster, payments and labels \
            are then posted in the order of time, and the result says how many payments were stopped.

            \(Attack.allCases.map { "  \($0.rawValue): \($0.summary)" }.joined(separator: "\n"))
            """)

    @Option(name: .long, help: "The random seed.")
    var seed: UInt64 = 1

    @Option(name: .long, help: "Customers; each pays about once a day.")
    var users = 2_000

    @Option(name: .long, help: "Merchants. Default: one for eight customers.")
    var merchants: Int?

    @Option(name: .long, help: "Days of payments.")
    var days = 30

    @Option(
        name: .long, help: ArgumentHelp("The first day. Default: so that the last day is yesterday.", valueName: "day"))
    var start: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Episodes of fraud for each thousand customers a day.", valueName: "number"))
    var episodes = 2.2

    @Option(name: .long, help: ArgumentHelp("Add an attack of a kind listed above. Repeatable.", valueName: "kind"))
    var attack: [String] = []

    @Option(name: .long, help: ArgumentHelp("Where the CSV goes. Default: standard output.", valueName: "file.csv"))
    var output: String?

    @Flag(name: .customLong("cluster"), help: "Post to the cluster instead of writing CSV.")
    var postsToCluster = false

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var madeUp: MadeUpPayments

    @OptionGroup var posting: PostingOptions
    @OptionGroup var format: OutputFormat

    func validate() throws {
        try check("--users", users, in: 10...10_000_000)
        guard merchants ?? 100 >= 100 else { throw ValidationError("--merchants must be 100 or more.") }
        try check("--days", days, in: 1...3650)
        try check("--episodes", episodes, in: 0...1000)
        if let unknown = attack.first(where: { Attack(rawValue: $0) == nil }) {
            let kinds = Attack.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("--attack '\(unknown)' is not one of \(kinds).")
        }
        guard attack.isEmpty || days > Attack.firstDay else {
            throw ValidationError("--attack needs --days \(Attack.firstDay + 1) or more: customers need a history.")
        }
        guard start.map({ CalendarDay($0) != nil }) ?? true else {
            throw ValidationError("--start must be a day like 2026-01-31.")
        }
        guard !(postsToCluster && output != nil) else {
            throw ValidationError("--output and --cluster exclude each other.")
        }
        let today = CalendarDay(atMicroseconds: wallClockMicroseconds())
        if postsToCluster, let first = start.flatMap({ CalendarDay($0) }), first.advanced(by: days - 1) > today {
            throw ValidationError("With --cluster the last day must not be after today.")
        }
    }

    func run() async throws {
        let today = CalendarDay(atMicroseconds: wallClockMicroseconds())
        let first = start.flatMap { CalendarDay($0) } ?? today.advanced(by: -days)
        var options = GeneratorOptions(
            seed: seed, users: users, merchants: merchants, startMicroseconds: first.startMicroseconds,
            episodesPerThousandUsers: episodes)
        options.attacks = Attack.allCases.filter { attack.contains($0.rawValue) }
        if postsToCluster {
            try await post(options)
        } else {
            try writeCSV(options)
        }
    }

    private func writeCSV(_ options: GeneratorOptions) throws {
        var file = try LineFile(path: output)
        var progress = ProgressLine(isQuiet: output == nil)
        var generator = PaymentGenerator(options: options)
        let hasAddresses = !options.attacks.isEmpty
        try file.write(hasAddresses ? PaymentCSV.headerWithAddress : PaymentCSV.header)
        for day in 0..<days {
            for payment in generator.nextDay() {
                try file.write(PaymentCSV.line(payment, withAddress: hasAddresses) { RFC3339.text($0) })
            }
            progress.show(fraction: Double(day + 1) / Double(days), "day \(day + 1) of \(days)")
        }
        try file.close()
        progress.finish()
    }

    private func post(_ options: GeneratorOptions) async throws {
        // Labels need another role than payments.
        let (ingest, analyst) = (try cluster.ingestClient(), try cluster.client())
        try await madeUp.refuseUsedCluster(cluster)
        guard options.attacks.isEmpty else {
            var attacks = SimulatedAttacks(options, days: days, ingest: ingest, analyst: analyst, posting)
            let report = try await attacks.perform()
            return try format.print(report)
        }
        let payments = SimulatedPayments(options: options, days: days)
        let posted = try await ReplayRun(ingest, posting, payments, path: "/transactions/batch").perform()
        var labelled: ReplayResult?
        if !posted.isFailure {
            labelled = try await ReplayRun(analyst, posting, SimulatedLabels(of: payments), path: "/labels").perform()
        }
        try format.print(SimulationResult(transactions: posted, labels: labelled))
    }
}

private struct SimulationResult: CommandResult {
    let transactions: ReplayResult
    let labels: ReplayResult?

    var isFailure: Bool { transactions.isFailure || labels?.isFailure == true }

    var text: String {
        transactions.text + (labels.map { "\nlabels: \($0.acknowledged) of \($0.sent) acknowledged" } ?? "")
    }
}
