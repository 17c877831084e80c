package import ArgumentParser

/// The commands that look after a cluster through its API.
package let clientCommands: [any ParsableCommand.Type] = [
    ClusterCommand.self, VerifyCommand.self, ConsoleCommand.self, LabelCommand.self, RulesCommand.self,
    CountersCommand.self, ListsCommand.self, BudgetCommand.self, ModelCommand.self, ApprovalsCommand.self,
    TokenCommand.self,
    KeysCommand.self, RetentionCommand.self, UsersCommand.self, AuditCommand.self,
]
