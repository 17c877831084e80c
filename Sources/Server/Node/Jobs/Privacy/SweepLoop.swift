import Logging
import Services

/// Deletes the payments that retention has expired and encrypts the others with a new key, while this node leads.
/// After an upgrade it also recalls forgotten customers.
struct SweepLoop: NodePart {
    let core: NodeCore

    func run() async {
        var sweeper = Sweeper(coordinator, rowsPerSecond: configuration.limits.sweepRowsPerSecond)
        var recaller = Recaller(coordinator, rowsPerSecond: configuration.limits.sweepRowsPerSecond)
        await repeating("resealing and retention wait") {
            // They take turns, because a deletion voids what the recall has read.
            while [await recaller.step(), try await sweeper.step()].contains(true) {}
        }
    }

    /// The same for the state's records.
    func sweepRecords() async {
        var sweeper = RecordSweeper(coordinator)
        await repeating("the sweep of the state waits") { try await sweeper.step() }
    }
}
