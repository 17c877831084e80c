extension ProgressLine {
    /// Asks for the status of a node's work until it has ended, and shows how far it is.
    ///
    /// - Parameters:
    ///   - unfinished: the message after `timeout` seconds.
    ///   - progress: nil once the work has ended.
    static func follow<Status>(
        _ first: Status, timeout: WorkTimeout, unfinished: String, progress: (Status) -> (Double, String)?,
        ask: () async throws -> Status
    ) async throws -> Status {
        var deadline = ContinuousClock.now + .seconds(timeout.seconds)
        var reached = 0.0
        var (status, line) = (first, ProgressLine())
        defer { line.finish() }
        while let (fraction, text) = progress(status) {
            if timeout.isRenewed, fraction > reached { deadline = .now + .seconds(timeout.seconds) }
            reached = fraction
            guard ContinuousClock.now < deadline else { throw AdministrationFailure.unfinished(unfinished) }
            line.show(fraction: fraction, text)
            try await Task.sleep(for: .milliseconds(200))
            status = try await ask()
        }
        return status
    }
}
