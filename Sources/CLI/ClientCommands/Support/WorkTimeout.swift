import ArgumentParser

/// The `--timeout` of a command that waits for background work, which takes many times as long on a busy cluster. The
/// default therefore counts from the last sign of work. A value that the user gives counts from the start.
package struct WorkTimeout: ExpressibleByArgument, Sendable {
    package let seconds: Int
    package let isRenewed: Bool

    init(defaultSeconds: Int) {
        seconds = defaultSeconds
        isRenewed = true
    }

    package init?(argument: String) {
        guard let seconds = Int(argument) else { return nil }
        self.seconds = seconds
        isRenewed = false
    }

    package var defaultValueDescription: String { "\(seconds)" }
}
