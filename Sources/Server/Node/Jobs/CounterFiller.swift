import Logging
import Services

/// Fills new counters from the stored payments, while this node leads.
struct CounterFiller: NodePart {
    let core: NodeCore

    func run() async {
        await repeating("new counters wait for the stored payments") {
            while try await coordinator.counters.fill(rowsPerSecond: configuration.limits.sweepRowsPerSecond) {}
        }
    }
}
