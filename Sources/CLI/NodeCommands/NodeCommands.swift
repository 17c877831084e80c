package import ArgumentParser

/// The commands that work with the files of a node on this machine.
package let nodeCommands: [any ParsableCommand.Type] = [
    DemoCommand.self, SetupCommand.self, NodeCommand.self, BackupCommand.self, RestoreCommand.self,
    RecoverCommand.self, TrainCommand.self, EvaluateCommand.self, LearnCommand.self,
]
