package import API
package import ArgumentParser
import Basics
import Detection

struct RulesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rules",
        abstract: "Read, change and try the rules.",
        subcommands: [
            RulesGetCommand.self, RulesPutCommand.self, RulesValidateCommand.self, RulesHistoryCommand.self,
            RulesRollbackCommand.self, RulesBacktestCommand.self, RulesSuggestCommand.self,
        ])

    /// The YAML of a file, in which the cluster accepts at most 256 KiB.
    static func yaml(_ path: String) throws -> String {
        let yaml = try InputFile.text(path, try InputFile.bytes(path, maxBytes: 1 << 20), as: TypedText.yaml)
        guard yaml.contains(where: { !$0.isWhitespace }) else { throw CommandFailure("\(path) is empty.") }
        return yaml
    }
}

struct RulesGetCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "get",
        abstract: "Print the rules.",
        discussion: """
            Prints the YAML alone, so that it can go into a file. Warnings go to standard error. The first line of the \
            active rules names their version, so that putting the file back undoes no later change.

              redoubt rules get > rules.yaml
            """)

    @OptionGroup var administration: AdministrationOptions

    @Option(name: .long, help: ArgumentHelp("An earlier version. Default: the active one.", valueName: "number"))
    var version: UInt64?

    func answer(from cluster: ClusterClient) async throws -> RuleVersion {
        let rules: RuleVersion = try await cluster.send(.rules(version: version))
        if !administration.format.json {
            for warning in rules.warnings ?? [] { StandardError.line(warning.text) }
        }
        return rules
    }
}

package struct RulesPutCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "put",
        abstract: "Replace the rules.",
        discussion: """
            The text is checked before anything changes; errors are reported with line and column. With --expecting \
            the change is made only if that version is still the active one.

              redoubt rules put rules.yaml --comment "amount limit for JPY" --expecting 3

            Exit code: 0 when they are in effect, 1 when they were refused, 2 when the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions

    @Argument(help: ArgumentHelp("YAML; - is standard input.", valueName: "file"))
    package var file: String

    @Option(name: .long, help: ArgumentHelp("The reason for the change.", valueName: "text"))
    package var comment: String?

    @Option(name: .long, help: ArgumentHelp("The version that must be active.", valueName: "number"))
    package var expecting: UInt64?

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let request = AdministrationRequest.putRules(
            try RulesCommand.yaml(file), comment: comment, expecting: expecting)
        return ChangeResult(rules: try await trial.send(request, to: cluster))
    }
}

struct RulesValidateCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "validate",
        abstract: "Check rules without changing anything.",
        discussion: "Exit code: 0 when the rules are valid, 1 when not. Errors have line, column and reason.")

    @OptionGroup var administration: AdministrationOptions

    @Argument(help: ArgumentHelp("YAML; - is standard input.", valueName: "file"))
    var file: String

    func answer(from cluster: ClusterClient) async throws -> RuleValidation {
        try await cluster.send(.validateRules(try RulesCommand.yaml(file)))
    }
}

struct RulesHistoryCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "Show the versions of the rules, newest first.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> RuleHistory { try await cluster.send(.ruleHistory) }
}

package struct RulesRollbackCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "rollback",
        abstract: "Go back to an earlier version of the rules.",
        discussion: """
            The earlier text becomes a new version. Exit code: 0 when it is in effect, 1 when it was refused, 2 when \
            the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions

    @Option(
        name: .long, help: ArgumentHelp("Which version. Default: the one before the active one.", valueName: "number"))
    package var to: UInt64?

    package init() {}

    package func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let request = try AdministrationRequest.rollBackRules(to: to)
        return ChangeResult(rules: try await trial.send(request, to: cluster, isRepeatable: false))
    }
}

// MARK: - Results

extension RuleWarning {
    fileprivate var text: String { "Warning, line \(line): \(detail)." }
}

/// The lines that follow the first one of a result.
private func findings(_ warnings: [RuleWarning]?, removed: [String]?, as title: String) -> String {
    var lines = (warnings ?? []).map(\.text)
    if let removed, !removed.isEmpty { lines.append("\(title): \(removed.joined(separator: ", ")).") }
    return lines.map { "\n" + $0 }.joined()
}

extension ChangeResult {
    fileprivate init(rules change: ChangeReceipt) {
        let more = findings(change.warnings, removed: change.removedRules, as: "Removed rules")
        self.init(
            change, "Version \(change.version) of the rules is in effect." + more,
            unchanged: "Nothing changed: version \(change.version) of the rules has this text already." + more)
    }
}

extension RuleVersion: CommandResult {
    /// The YAML alone. Printing adds the last line break again, so that a saved file is the same text.
    package var text: String {
        let scalars = RuleCopy(of: rules ?? "", version: active ? version : nil).written.unicodeScalars
        return String(scalars.last == "\n" ? scalars.dropLast() : scalars[...])
    }
}

extension RuleValidation: CommandResult {
    package var text: String {
        "These rules can be used: \(rules) in all, \(live) live, \(shadow) in shadow mode."
            + findings(warnings, removed: removedRules, as: "They would remove")
    }
}

extension RuleHistory: CommandResult {
    package var text: String {
        TextTable.text(
            ["VERSION", "TIME", "AUTHOR", "INDEX", "COMMENT"],
            versions.map { version in
                let restored = version.restores.map { "as version \($0) again" }
                let comment = [restored, version.comment].compactMap { $0 }.filter { !$0.isEmpty }
                return [
                    "\(version.version)" + (version.active ? " (active)" : ""), version.createdAt, version.author,
                    version.logIndex, comment.joined(separator: ": "),
                ]
            })
    }
}
