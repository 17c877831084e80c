package import ArgumentParser

/// The commands that make and run nodes on this machine.
package let nodeCommands: [any ParsableCommand.Type] = [DemoCommand.self, SetupCommand.self, NodeCommand.self]

/// The commands that prepare for the loss of nodes, and follow it.
package let recoveryCommands: [any ParsableCommand.Type] = [
    BackupCommand.self, RestoreCommand.self, RecoverCommand.self,
]
