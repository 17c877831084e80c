package import ArgumentParser

/// The commands that read and write files of payments.
package let dataCommands: [any ParsableCommand.Type] = [
    ReplayCommand.self, SimulateCommand.self, ImportCommand.self, ExportCommand.self,
]
