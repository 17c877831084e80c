package import ArgumentParser

/// The commands that train models and measure them.
package let trainingCommands: [any ParsableCommand.Type] = [
    TrainCommand.self, EvaluateCommand.self, LearnCommand.self, FeaturesCommand.self,
]
