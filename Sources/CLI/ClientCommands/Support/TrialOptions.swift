import API
import ArgumentParser

/// The options of a command whose change the node tries on the latest payments, and refuses if it is drastic.
struct TrialOptions: ParsableArguments {
    @Flag(name: .long, help: "Say how many of the latest payments the change would stop, and change nothing.")
    var dryRun = false

    @Flag(name: .long, help: "Confirm the change, however drastic it is. It is not tried on the latest payments then.")
    var yes = false

    func validate() throws {
        guard !(dryRun && yes) else { throw ValidationError("Give --dry-run or --yes, not both.") }
    }

    /// Makes the change. With `--dry-run` it throws the trial instead.
    ///
    /// - Parameter isRepeatable: false for a change that would take effect twice.
    func send(
        _ request: AdministrationRequest, to cluster: ClusterClient, isRepeatable: Bool = true,
        patienceSeconds: Int = 10
    ) async throws -> ChangeReceipt {
        if dryRun { throw FinishedTrial(trial: try await cluster.send(request.asTrial)) }
        let request = request.confirmed(if: yes)
        let receipt: ChangeReceipt =
            try await isRepeatable ? cluster.send(request, patienceSeconds: patienceSeconds) : cluster.sendOnce(request)
        for sentence in receipt.trial?.sentences ?? [] { StandardError.line(sentence) }
        return receipt
    }
}

/// Ends a command that was to change nothing.
struct FinishedTrial: Error {
    let trial: ChangeTrial
}

extension ChangeTrial: CommandResult {
    package var text: String { (sentences + warnings.map(\.sentence)).joined(separator: "\n") }
}

extension RuleWarning {
    fileprivate var sentence: String { "Warning: \(detail)." }
}

extension ChangeReceipt {
    /// Each on a new line.
    var warningLines: String { (warnings ?? []).map { "\n" + $0.sentence }.joined() }
}
