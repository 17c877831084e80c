import API
import ArgumentParser
import HTTPSClient

struct ApprovalsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "approvals",
        abstract: "Four eyes: let a second person approve changes of rules, lists, models and the budget.",
        discussion: "With four eyes on, a command that asks for such a change prints a request's id and ends with 3.",
        subcommands: [
            ApprovalsListCommand.self, ApprovalsShowCommand.self, ApprovalsApproveCommand.self,
            ApprovalsRejectCommand.self, ApprovalsWithdrawCommand.self, ApprovalsEmergencyCommand.self,
            ApprovalsOnCommand.self, ApprovalsOffCommand.self,
        ], defaultSubcommand: ApprovalsListCommand.self)
}

struct ApprovalsListCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show whether four eyes are on, and the requests, the pending ones first.")

    @OptionGroup var administration: AdministrationOptions

    @Option(name: .long, help: "Only these: pending, approved, emergency, rejected, withdrawn, expired or dropped.")
    var state: String?

    @Option(name: .long, help: ArgumentHelp("How many requests, 1 to 1000.", valueName: "number"))
    var limit = 100

    func validate() throws { try check("--limit", limit, in: 1...1000) }

    func answer(from cluster: ClusterClient) async throws -> ApprovalCollection {
        let query = AdministrationRequest.query([("limit", "\(limit)"), ("state", state)])
        return try await cluster.send(.get("/approvals" + query))
    }
}

struct ApprovalsShowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a request with all that it changes.")

    @OptionGroup var administration: AdministrationOptions

    @Argument(help: "The request.")
    var id: UInt64

    func answer(from cluster: ClusterClient) async throws -> ApprovalRequest {
        try await cluster.send(.get("/approvals/\(id)"))
    }
}

struct ApprovalOptions: ParsableArguments {
    @Argument(help: "The request.")
    var id: UInt64

    @Option(name: .long, help: ArgumentHelp("Why. It stays in the history of requests.", valueName: "text"))
    var reason: String?

    func send(_ action: String, to cluster: ClusterClient) async throws -> ApprovalRequest {
        try await cluster.send(try AdministrationRequest("POST", "/approvals/\(id)/\(action)", ["reason": reason]))
    }
}

struct ApprovalsApproveCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "approve", abstract: "Make the change that somebody else has asked for.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var request: ApprovalOptions

    func answer(from cluster: ClusterClient) async throws -> ApprovalRequest {
        try await request.send("approve", to: cluster)
    }
}

struct ApprovalsRejectCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "reject", abstract: "Close a request without its change.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var request: ApprovalOptions

    func answer(from cluster: ClusterClient) async throws -> ApprovalRequest {
        try await request.send("reject", to: cluster)
    }
}

struct ApprovalsWithdrawCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "withdraw", abstract: "Take your own request back.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var request: ApprovalOptions

    func answer(from cluster: ClusterClient) async throws -> ApprovalRequest {
        try await request.send("withdraw", to: cluster)
    }
}

struct ApprovalsEmergencyCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "emergency",
        abstract: "Make a requested change without a second person.",
        discussion: "It takes the role operator and a reason, stays in the history, and raises an alert in Prometheus.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var request: ApprovalOptions

    func validate() throws {
        guard request.reason != nil else { throw ValidationError("Say with --reason why this is an emergency.") }
    }

    func answer(from cluster: ClusterClient) async throws -> ApprovalRequest {
        try await request.send("emergency", to: cluster)
    }
}

struct ApprovalsOnCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "on", abstract: "Turn four eyes on.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let receipt: AccessReceipt = try await cluster.send(.approvalSetting(isRequired: true))
        return ChangeResult(receipt, "Four eyes are on.")
    }
}

struct ApprovalsOffCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "off", abstract: "Ask for the end of four eyes, which a second person has to approve.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let receipt: AccessReceipt = try await cluster.send(.approvalSetting(isRequired: false))
        return ChangeResult(receipt, "Four eyes are off.")
    }
}

extension AdministrationRequest {
    fileprivate static func approvalSetting(isRequired: Bool) throws -> Self {
        try Self("PUT", "/approvals/setting", ["required": isRequired])
    }
}

// MARK: - Results

/// Ends any command whose change waits for a second person.
struct AwaitedApproval: Error, CommandResult {
    static let exitStatus: Int32 = 3

    let change: PendingChange

    /// Nil for other answers.
    init?(_ response: HTTPSResponse) {
        guard response.status == 202, let change = try? response.decoded(as: PendingChange.self) else { return nil }
        self.change = change
    }

    func encode(to encoder: any Encoder) throws { try change.encode(to: encoder) }

    var text: String {
        "Not in effect yet: request \(change.approval) waits for a second person, who runs "
            + "`redoubt approvals show \(change.approval)` and `redoubt approvals approve \(change.approval)`."
    }
}

extension ApprovalCollection: CommandResult {
    package var text: String {
        let setting = "Four eyes are \(required ? "on" : "off")."
        guard !requests.isEmpty else { return "\(setting) No request found." }
        let rows = requests.map { request -> [(any CustomStringConvertible)?] in
            let state = request.state + (request.stale == nil ? "" : " (stale)")
            return [
                request.id, state, request.requestedAt, request.requestedBy.visible, request.closedBy?.visible,
                request.summary, request.reason?.visible,
            ]
        }
        return setting + "\n" + TextTable.text(["ID", "STATE", "ASKED", "BY", "CLOSED BY", "CHANGE", "REASON"], rows)
    }
}

extension ApprovalRequest: CommandResult {
    package var text: String {
        var lines = ["Request \(id): \(summary)", "asked by \(requestedBy) at \(requestedAt)"]
        if let expiresAt { lines.append("pending until \(expiresAt)") }
        if let closedAt {
            let effect = ["approved", "emergency"].contains(state) ? "the change is made" : "nothing was changed"
            lines.append("\(state)\(closedBy.map { " by \($0)" } ?? "") at \(closedAt): \(effect)")
        }
        let facts: [(name: String, value: String?)] = [
            ("stale", stale), ("reason", reason), ("comment", details?.comment), ("kind", details?.kind),
            ("description", details?.description), ("reason of the entries", details?.reason),
            ("end of the entries", details?.until),
        ]
        for (name, value) in facts {
            if let value, !value.isEmpty { lines.append("\(name): \(value)") }
        }
        lines += trial?.text.split(separator: "\n").map(String.init) ?? []
        if let trialFailure { lines.append("The trial on the latest payments has failed: \(trialFailure)") }
        if let new = details?.rules, let old = details?.activeRules { lines += Self.differences(old, new) }
        lines += (details?.removed ?? []).map { "- \($0)" }
        lines += (details?.entries ?? []).map { "+ \($0)" }
        return lines.map(\.visible).joined(separator: "\n")
    }

    /// The lines that go and come, each with its number and three lines around it.
    private static func differences(_ before: String, _ after: String) -> [String] {
        let old = before.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let new = after.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var (removed, inserted) = (Set<Int>(), Set<Int>())
        for change in new.difference(from: old) {
            switch change {
            case .remove(let offset, _, _): removed.insert(offset)
            case .insert(let offset, _, _): inserted.insert(offset)
            }
        }
        var lines: [String] = []
        var (left, right) = (0, 0)
        while left < old.count || right < new.count {
            if removed.contains(left) {
                lines.append("- \(left + 1): \(old[left])")
                left += 1
            } else {
                lines.append("\(inserted.contains(right) ? "+" : " ") \(right + 1): \(new[right])")
                if !inserted.contains(right) { left += 1 }
                right += 1
            }
        }
        return lines.indices.filter { place in
            lines[max(0, place - 3)..<min(lines.count, place + 4)].contains { !$0.hasPrefix(" ") }
        }.map { lines[$0] }
    }
}

extension String {
    /// With control characters spelled out: the author of a request must not be able to hide a part of it.
    fileprivate var visible: String {
        unicodeScalars.map { scalar in
            [.control, .format].contains(scalar.properties.generalCategory)
                ? scalar.escaped(asASCII: true) : String(scalar)
        }.joined()
    }
}
