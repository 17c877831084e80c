import API
import ArgumentParser
import Foundation

/// Every command that changes what decides tries its change on the latest payments first.
///
/// A person at a terminal is asked before a drastic change. A script can't be asked, so it gets a warning and its change.
struct TrialOptions: ParsableArguments {
    @Flag(name: .long, help: "Say how many of the latest payments the change would stop, and change nothing.")
    var dryRun = false

    @Flag(name: .long, help: "Make the change without trying it on the latest payments first.")
    var yes = false

    func validate() throws {
        guard !(dryRun && yes) else { throw ValidationError("Give --dry-run or --yes, not both.") }
    }

    /// Returns if the change is to be made. With `--dry-run` it throws the result.
    func confirm(_ request: AdministrationRequest, at cluster: ClusterClient) async throws {
        guard !yes else { return }
        if dryRun { throw FinishedTrial(trial: try await cluster.send(request.asTrial)) }
        let trial = try await cluster.reportTrial(of: request)
        for doubt in trial?.doubts ?? [] { StandardError.line(doubt) }
        guard Terminal.canAsk, trial?.needsConfirmation ?? true else { return }
        for warning in trial?.warnings ?? [] { StandardError.line(warning.sentence) }
        guard Terminal.confirms("Make this change?") else {
            StandardError.line("Nothing was changed.")
            throw ExitCode(1)
        }
    }
}

/// Ends a command that was to change nothing.
struct FinishedTrial: Error {
    let trial: ChangeTrial
}

extension ClusterClient {
    /// Says what the change would do, or why that is not known. Throws only what the change itself would be refused with.
    func reportTrial(of request: AdministrationRequest) async throws -> ChangeTrial? {
        do {
            let trial: ChangeTrial = try await send(request.asTrial, patienceSeconds: 2)
            StandardError.line(trial.summary)
            return trial
        } catch let failure as AdministrationFailure {
            var reason = failure.reason
            switch failure {
            case .refused(_, _, _, let text) where text.contains("dry_run"): reason = "the node's version has no trials"
            case .refused(_, let status, _, _) where status < 500 && !failure.isTemporary: throw failure
            case .untrusted: throw failure
            case .unreachable, .unknown: reason = "no node answers"
            default: break
            }
            StandardError.line("Warning: the change could not be tried on the latest payments: \(reason).")
            return nil
        }
    }
}

extension ChangeTrial: CommandResult {
    fileprivate var needsConfirmation: Bool { !doubts.isEmpty || !warnings.isEmpty }

    /// What only the trial can say. The change's receipt repeats the other warnings.
    fileprivate var doubts: [String] {
        var lines = drastic ? ["Warning: this is a drastic change."] : []
        if !notTried.isEmpty {
            lines.append(
                "Warning: the trial has too little history for \(notTried.joined(separator: ", ")), so its numbers may "
                    + "be far off. redoubt rules backtest counts exactly.")
        }
        return lines
    }

    fileprivate var summary: String {
        guard payments > 0 else { return "There are no payments yet to try the change on." }
        return "In a trial on the latest \(payments) payments, the change stops \(withChange.stopped) and blocks "
            + "\(withChange.blocked) of those. Without it the trial stops \(today.stopped) and blocks \(today.blocked)."
    }

    package var text: String {
        ([summary] + doubts + warnings.map(\.sentence)).joined(separator: "\n")
    }
}

extension RuleWarning {
    fileprivate var sentence: String { "Warning: \(detail)." }
}

extension ChangeReceipt {
    /// Each on a new line.
    var warningLines: String { (warnings ?? []).map { "\n" + $0.sentence }.joined() }
}
