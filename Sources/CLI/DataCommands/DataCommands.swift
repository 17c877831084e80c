package import ArgumentParser

/// The commands that read and write files of payments.
package let dataCommands: [any ParsableCommand.Type] = [
    ImportCommand.self, ExportCommand.self, ReplayCommand.self, SimulateCommand.self,
]
