package import API
import ArgumentParser
import HTTPSClient

struct ImportsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "imports", abstract: "List the imports, or undo one.",
        subcommands: [ImportsListCommand.self, ImportsUndoCommand.self], defaultSubcommand: ImportsListCommand.self)
}

struct ImportsListCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show the imports that can be undone, newest first.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ImportCollection { try await cluster.allImports() }
}

struct ImportsUndoCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo",
        abstract: "Delete an import's payments and labels, and what they taught profiles and counters.",
        discussion: """
            It says what it will delete, and goes on only with --yes. Payments under a legal hold stay, and so do \
            those that another import has brought too. Then the leader \
            replays all other stored payments, which takes as long as a backtest. Live payments go on meanwhile, and \
            imports are refused. It takes the role operator.

              redoubt imports undo payments-csv-20260301-093000 --yes

            Exit code: 0 when it is undone (with --no-wait: begun), 1 when nothing was changed, 2 when the outcome is \
            not known, 3 when it waits for a second person.
            """)

    @Argument(help: "As `redoubt imports list` shows it.")
    var name: String

    @Flag(name: .long, help: "Delete what it has named.")
    var yes = false

    @Flag(name: .long, help: "Return once the cluster has taken the request.")
    var noWait = false

    @OptionGroup var administration: AdministrationOptions

    func validate() throws {
        guard !name.isEmpty else { throw ValidationError("Name an import. `redoubt imports list` shows them.") }
    }

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let path = "/imports/\(HTTPSRequest.escaped(name))"
        let summary: ImportSummary = try await cluster.send(.get(path))
        StandardError.line(summary.undoPlan)
        guard yes else {
            StandardError.line("Nothing was changed. To delete them, repeat the command with --yes.")
            throw ExitCode(1)
        }
        let receipt: ChangeReceipt = try await cluster.send(.delete(path + "?through=\(summary.logIndex)"))
        guard !noWait else {
            return ChangeResult(receipt, "The undo has begun. `redoubt imports list` shows how far it is.")
        }
        try await waitForEnd(cluster)
        let held = summary.heldPayments ?? 0
        let shared = summary.sharedPayments ?? 0
        let kept =
            (held > 0 ? ["\(held) payments under a legal hold"] : [])
            + (shared > 0 ? ["\(shared) payments of other imports"] : [])
        let rest = kept.isEmpty ? "" : ", except for " + kept.joined(separator: " and ")
        return ChangeResult(receipt, "The import \(name) is undone\(rest).")
    }

    private func waitForEnd(_ cluster: ClusterClient) async throws {
        var shown: String?
        while true {
            let list: ImportCollection = try await cluster.send(.imports(limit: 1, cursor: nil), patienceSeconds: 120)
            guard let stage = list.undo?.text else { return }
            if exchange(&shown, with: stage) != stage { StandardError.line(stage) }
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}

extension ClusterClient {
    fileprivate func allImports() async throws -> ImportCollection {
        var all = ImportCollection()
        repeat {
            let page: ImportCollection = try await send(.imports(limit: 1_000, cursor: all.nextCursor))
            all = ImportCollection(imports: all.imports + page.imports, undo: page.undo, nextCursor: page.nextCursor)
        } while all.nextCursor != nil
        return all
    }
}

extension AdministrationRequest {
    fileprivate static func imports(limit: Int, cursor: String?) -> Self {
        get("/imports" + query([("limit", "\(limit)"), ("cursor", cursor)]))
    }
}

extension ImportSummary {
    fileprivate var undoPlan: String {
        let held = heldPayments ?? 0
        let shared = sharedPayments ?? 0
        var lines = [
            "The import \(name) of \(importedAt.prefix(10)) has brought \(payments) payments and \(labels) labels."
        ]
        if let from, let to { lines.append("Its payments occurred from \(from.prefix(10)) to \(to.prefix(10)).") }
        lines.append(
            "An undo deletes up to \(payments - max(held, shared)) payments, with their later labels and outcomes, and the labels that "
                + "the import gave to other payments.")
        if shared > 0 {
            lines.append(
                "It keeps \(shared) payments that these imports have brought too: \((sharedWith ?? []).joined(separator: ", "))."
            )
        }
        if held > 0 { lines.append("It keeps \(held) payments for legal holds, and the labels of those customers.") }
        lines.append(
            "Profiles and counters are then made again from the payments that are still stored. "
                + "Decisions and trained models stay as they are.")
        if labels > 0 {
            lines.append(
                "A later label that was left out, because one of this import was newer, does not come back: "
                    + "send it again.")
        }
        return lines.joined(separator: "\n")
    }
}

extension ImportCollection.Undo {
    fileprivate var text: String {
        guard !deleting.isEmpty else { return "An undo is under way: rebuilding the profiles." }
        guard !paused else {
            return "An undo waits: the restored cluster deletes nothing until `redoubt cluster resume`."
        }
        return "An undo is under way: deleting \(deleting.joined(separator: ", "))."
    }
}

extension ImportCollection: CommandResult {
    package var text: String {
        let table = TextTable.text(
            ["NAME", "IMPORTED", "PAYMENTS", "LABELS", "FROM", "TO"],
            imports.map { [$0.name, $0.importedAt, $0.payments, $0.labels, $0.from?.prefix(10), $0.to?.prefix(10)] })
        return [imports.isEmpty ? "There is no import that can be undone." : table, undo?.text].compactMap(\.self)
            .joined(separator: "\n")
    }
}
