package import ArgumentParser

/// The commands that a team uses most.
package let everydayCommands: [any ParsableCommand.Type] = [
    ConsoleCommand.self, RulesCommand.self, ListsCommand.self, LabelCommand.self, AllowCommand.self, ReportCommand.self,
    ClusterCommand.self,
]

/// The commands that tune what becomes an alert.
package let detectionCommands: [any ParsableCommand.Type] = [
    ModelCommand.self, BudgetCommand.self, ObserveCommand.self, CountersCommand.self, RatesCommand.self,
    PlaceholdersCommand.self,
]

/// The commands that belong beside `import`.
package let importCommands: [any ParsableCommand.Type] = [ImportsCommand.self]

/// The commands that check a cluster's content.
package let checkCommands: [any ParsableCommand.Type] = [VerifyCommand.self]

/// The commands that control access and personal data.
package let securityCommands: [any ParsableCommand.Type] = [
    TokenCommand.self, ApprovalsCommand.self, AuditCommand.self, KeysCommand.self, RetentionCommand.self,
    UsersCommand.self,
]
