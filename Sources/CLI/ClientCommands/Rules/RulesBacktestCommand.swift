import API
package import ArgumentParser

package struct RulesBacktestCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "backtest",
        abstract: "Try rules on the stored history.",
        discussion: """
            A node replays the history and decides by other rules; nothing that is stored changes. Without a file the \
            active rules are tried. --version takes an earlier version, or as-they-were: at each payment the rules \
            that were in effect then, which repeats every decision.

            It counts the known frauds, known good and unlabelled payments that the rules would have stopped (approved \
            then, not now), released (the reverse) or switched (stopped in another way).

              redoubt rules backtest rules.yaml --from 2026-11-01T00:00:00Z

            Exit code: 0 when it is finished, 1 when it was refused, failed or was cancelled, 2 when it is not \
            finished in time.
            """)

    @OptionGroup package var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("YAML; - is standard input.", valueName: "file"))
    package var file: String?

    @Option(name: .long, help: ArgumentHelp("A version's number, or as-they-were.", valueName: "version"))
    package var version: String?

    @Option(name: .long, help: ArgumentHelp("Payments accepted from then on, RFC 3339.", valueName: "time"))
    package var from: String?

    @Option(name: .long, help: ArgumentHelp("Payments accepted before then, RFC 3339.", valueName: "time"))
    package var to: String?

    @Option(name: .long, help: ArgumentHelp("Which node. Default: one that does not lead.", valueName: "number"))
    package var node: UInt64?

    @Option(name: .long, help: ArgumentHelp("How long to wait.", valueName: "seconds"))
    package var timeout = WorkTimeout(defaultSeconds: 600)

    @Flag(name: .long, help: "Return as soon as it has begun.")
    package var noWait = false

    @Option(name: .long, help: ArgumentHelp("Show a backtest of this id instead; needs --node.", valueName: "id"))
    package var show: String?

    @Option(name: .long, help: ArgumentHelp("End a backtest of this id instead; needs --node.", valueName: "id"))
    package var cancel: String?

    @Option(name: .long, help: ArgumentHelp("Print only the payments of a row, such as stopped.", valueName: "group"))
    package var payments: String?

    package init() {}

    package func validate() throws {
        try checkMember(node)
        try check("--timeout", timeout.seconds, in: 1...86_400)
        guard file == nil || version == nil else { throw ValidationError("Give a file or --version, not both.") }
        guard payments == nil || (cancel == nil && !noWait) else {
            throw ValidationError("--payments needs a finished backtest: leave out --cancel and --no-wait.")
        }
        guard (show == nil && cancel == nil) || node != nil else {
            throw ValidationError("Each node knows only its own backtests: name the node with --node.")
        }
    }

    package func run() async throws {
        var isGood = true
        let yaml = try file.map(RulesCommand.yaml)
        try await administration.run { cluster -> BacktestResult in
            let endpoint = try await cluster.endpoint(of: node, prefersFollower: true)
            func send(_ request: AdministrationRequest) async throws -> BacktestStatus {
                try await cluster.send(request, to: endpoint)
            }
            func result(_ status: BacktestStatus) async throws -> BacktestResult {
                try await BacktestResult(status, group: payments, isForPeople: !administration.format.json) {
                    try await cluster.send(.backtestPayments(status.id, group: $0), to: endpoint)
                }
            }
            if let show { return try await result(send(.backtest(show))) }
            if let cancel { return try await result(send(.cancelBacktest(cancel))) }
            let begun = try await send(.backtest(yaml: yaml, version: version, from: from, to: to))
            guard !noWait else { return try await result(begun) }
            let status = try await ProgressLine.follow(
                begun, timeout: timeout,
                unfinished: "The backtest \(begun.id) on \(endpoint) has not ended within \(timeout.seconds) s.",
                progress: { $0.state == .running ? ($0.progress, "\($0.processed) of \($0.total) payments") : nil },
                ask: { try await send(.backtest(begun.id)) })
            isGood = status.state == .finished
            return try await result(status)
        }
        if !isGood { throw ExitCode(1) }
    }
}

extension BacktestStatus: CommandResult {

    package var text: String {
        let headline =
            switch state {
            case .running: "The backtest \(id) is under way: \(processed) of \(total) payments."
            case .finished: "The backtest \(id) is finished: \(processed) payments."
            case .cancelled: "The backtest \(id) was cancelled after \(processed) of \(total) payments."
            case .failed: "The backtest \(id) failed after \(processed) of \(total) payments: \(reason ?? "no reason")"
            }
        guard let report else { return headline }
        let changes =
            report.changed == 0
            ? "All \(report.payments) payments are decided as they were."
            : "\(report.changed) of \(report.payments) payments are decided otherwise."
        var paragraphs = [headline, changes] + Self.tables(report) + report.impact.paragraphs
        if !report.notTried.isEmpty {
            paragraphs.append((["What this backtest could not try:"] + report.notTried).joined(separator: "\n  "))
        }
        return paragraphs.joined(separator: "\n\n")
    }

    private static func tables(_ report: Report) -> [String] {
        let hasChallenges = report.overlap.contains { stored, now in
            now.contains { $0.value > 0 && [stored, $0.key].contains("challenge") }
        }
        let decisions = ["approve", "challenge", "review", "block"].filter { hasChallenges || $0 != "challenge" }
        let names = decisions.map { $0.uppercased() }
        func cells(_ payments: [String: UInt64]?) -> [String] { decisions.map { "\(payments?[$0] ?? 0)" } }
        let overlap = TextTable.text(
            ["STORED"] + names.map { "NOW \($0)" }, decisions.map { [$0] + cells(report.overlap[$0]) })
        let hits = TextTable.text(
            ["RULE", "MODE", "HITS"],
            report.rules.filter { $0.hits > 0 }.sorted { $0.hits > $1.hits }.map { [$0.id, $0.mode, $0.hits] })
        // A longer period goes by months. The JSON has every day.
        let isByMonth = report.days.count > 14
        let periods = Dictionary(grouping: report.days) { String($0.day.prefix(isByMonth ? 7 : 10)) }
        let days = TextTable.text(
            [isByMonth ? "MONTH" : "DAY", "PAYMENTS"] + names + ["RULE HITS"],
            periods.sorted { $0.key < $1.key }.map { period, days -> [String] in
                let payments: UInt64 = days.map(\.payments).reduce(0, +)
                let byDecision = Dictionary(
                    days.flatMap { $0.decisions.map { ($0.key, $0.value) } }, uniquingKeysWith: +)
                let hits: UInt64 = days.flatMap(\.hits.values).reduce(0, +)
                return [period, "\(payments)"] + cells(byDecision) + ["\(hits)"]
            })
        return [overlap, hits] + (report.days.isEmpty ? [] : [days])
    }
}
