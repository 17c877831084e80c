package import ArgumentParser

/// A command that sends requests to the cluster and prints the result.
package protocol AdministrationCommand: AsyncParsableCommand {
    associatedtype Answer: CommandResult
    var administration: AdministrationOptions { get }
    func answer(from cluster: ClusterClient) async throws -> Answer
}

extension AdministrationCommand {
    package func run() async throws {
        try await administration.run(answer)
    }
}

package struct AdministrationOptions: ParsableArguments {
    @OptionGroup package var cluster: ClusterOptions
    @OptionGroup package var format: OutputFormat

    package init() {}

    /// Prints what `work` returns. An `AdministrationFailure` goes to standard error and sets the exit code.
    package func run(_ work: (ClusterClient) async throws -> some CommandResult) async throws {
        do {
            try format.print(try await work(try cluster.client()))
        } catch let awaited as AwaitedApproval {
            try format.print(awaited)
            throw ExitCode(AwaitedApproval.exitStatus)
        } catch let finished as FinishedTrial {
            try format.print(finished.trial)
        } catch let failure as AdministrationFailure {
            StandardError.line("\(failure)")
            throw ExitCode(failure.exitStatus)
        }
    }
}
