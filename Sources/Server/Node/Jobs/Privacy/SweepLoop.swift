import Logging
import Services

/// Deletes the payments that retention has expired and encrypts the others with a new key, while this node leads.
struct SweepLoop: NodePart {
    let core: NodeCore

    func run() async {
        var sweeper = Sweeper(coordinator, rowsPerSecond: configuration.limits.sweepRowsPerSecond)
        await repeating("resealing and retention wait") { while try await sweeper.step() {} }
    }

    /// The same for the state's records.
    func sweepRecords() async {
        var sweeper = RecordSweeper(coordinator)
        await repeating("the sweep of the state waits") { try await sweeper.step() }
    }
}
