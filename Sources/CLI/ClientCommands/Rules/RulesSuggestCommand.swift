import API
import ArgumentParser
import Foundation
import HTTPSClient

struct RulesSuggestCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suggest",
        abstract: "Propose rules against the frauds that got through.",
        discussion: """
            A node finds short rules on the earlier days of its history, and proposes those that hold up on the later \
            days. Nothing changes until you put one in shadow.

              redoubt rules suggest --from 2026-09-01T00:00:00Z
              redoubt rules suggest --shadow 'kind == payment and count_1h >= 4'

            Exit code: 0 when it is finished, also without a proposal, 1 when it was refused, failed or was \
            cancelled, 2 when it is not finished in time.
            """)

    @OptionGroup var administration: AdministrationOptions

    @Option(name: .long, help: ArgumentHelp("Payments accepted from then on, RFC 3339.", valueName: "time"))
    var from: String?

    @Option(name: .long, help: ArgumentHelp("Payments accepted before then, RFC 3339.", valueName: "time"))
    var to: String?

    @Option(name: .long, help: ArgumentHelp("Which node. Default: one that does not lead.", valueName: "number"))
    var node: UInt64?

    @Option(name: .long, help: ArgumentHelp("How long to wait.", valueName: "seconds"))
    var timeout = WorkTimeout(defaultSeconds: 600)

    @Flag(name: .long, help: "Show the node's latest search instead.")
    var show = false

    @Flag(name: .long, help: "End the node's search instead.")
    var cancel = false

    @Option(
        name: .long, help: ArgumentHelp("Add a proposal to the rules in shadow mode instead.", valueName: "condition"))
    var shadow: String?

    func validate() throws {
        try checkMember(node)
        try check("--timeout", timeout.seconds, in: 1...86_400)
        let ways: [Bool] = [from != nil || to != nil, show, cancel, shadow != nil]
        guard ways.count(where: { $0 }) <= 1 else {
            throw ValidationError("Give only one of a period, --show, --cancel and --shadow.")
        }
    }

    func run() async throws {
        if let shadow { return try await put(inShadow: shadow) }
        var isGood = true
        try await administration.run { cluster in
            let status = try await search(cluster)
            isGood = show || cancel || status.state == .finished
            return status
        }
        if !isGood { throw ExitCode(1) }
    }

    private func put(inShadow condition: String) async throws {
        let request = try AdministrationRequest("POST", "/rules/suggestions/shadow", ["when": condition])
        try await administration.run { cluster in
            let change: ChangeReceipt = try await cluster.sendOnce(request)
            return ChangeResult(
                change, "Version \(change.version) of the rules has the rule in shadow.",
                unchanged: "Nothing changed: version \(change.version) of the rules has this rule already.")
        }
    }

    private func search(_ cluster: ClusterClient) async throws -> SuggestionStatus {
        let path = "/rules/suggestions"
        let endpoint = try await cluster.endpoint(of: node, prefersFollower: true)
        func send(_ request: AdministrationRequest) async throws -> SuggestionStatus {
            try await cluster.send(request, to: endpoint)
        }
        if cancel { _ = try await send(.delete(path)) }
        let period = AdministrationRequest.query([("from", from), ("to", to)])
        let begun = try await send(show || cancel ? .get(path) : .post(path + period))
        return try await ProgressLine.follow(
            begun, timeout: timeout,
            unfinished: "The search on \(endpoint) has not ended within \(timeout.seconds) s. See it with --show.",
            progress: { $0.state == .running ? ($0.progress, "searching") : nil },
            ask: { try await send(.get(path)) })
    }
}

extension SuggestionStatus: CommandResult {
    package var text: String {
        switch state {
        case .idle: return "This node has not searched for rules since it started."
        case .running: return "The search is under way."
        case .cancelled: return "The search was cancelled."
        case .failed: return "The search failed: \(reason ?? "no reason")"
        case .finished: break
        }
        func percent(_ share: Double) -> String { String(format: "%.3g %%", 100 * share) }
        func days(_ period: Period) -> String {
            "\(period.firstDay) to \(period.lastDay) UTC: \(period.frauds) frauds in \(period.payments) approved payments."
        }
        func total(_ total: Total) -> String {
            let money = total.money.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
            return "\(total.payments)" + (money.isEmpty ? "" : " (\(money.joined(separator: ", ")))")
        }
        var parts: [String] = []
        if let earlier, let later { parts.append("Searched \(days(earlier))\nJudged on \(days(later))") }
        for proposal in proposals {
            parts.append(
                """
                \(proposal.when)
                  frauds         \(total(proposal.frauds)) of \(proposal.customers) customers
                  good payments  \(total(proposal.good))
                  precision      \(percent(proposal.precision)), by chance \(percent(later?.chance ?? 0))
                  alerts a day   \(String(format: "%.1f", proposal.alertsPerDay))
                """)
        }
        parts.append(reason ?? "Try one with: redoubt rules suggest --shadow 'CONDITION'")
        return parts.joined(separator: "\n\n")
    }
}
