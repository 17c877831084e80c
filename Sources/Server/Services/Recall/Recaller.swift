import Basics
package import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging

/// The leader's part of the `Recall`.
package struct Recaller {
    private let coordinator: Coordinator
    private let rowsPerSecond: Int
    /// What was logged last.
    private var loggedTenth: Int?
    private var loggedError: String?
    private var nextAttempt = ContinuousClock.now

    package init(_ coordinator: Coordinator, rowsPerSecond: Int) {
        self.coordinator = coordinator
        self.rowsPerSecond = rowsPerSecond
    }

    /// Takes one step, and rests for its share of time. False if there is nothing to do now. It logs its errors instead
    /// of throwing them, because retention shares its loop and must go on.
    package mutating func step() async -> Bool {
        guard coordinator.sequencer.notices.term != nil, let recall = coordinator.known(\.recall), nextAttempt <= .now
        else { return false }
        if exchange(&loggedTenth, with: recall.percent / 10) != recall.percent / 10 {
            coordinator.logger.notice(
                "forgotten customers are being recalled",
                metadata: ["percent": "\(recall.percent)", "customers": "\(recall.customers)"])
        }
        let start = ContinuousClock.now
        do {
            let rows = try await propose(after: recall)
            loggedError = nil
            try await coordinator.store.backgroundShare.giveWay(
                since: start, period: .milliseconds(max(5, 1_000 * rows / rowsPerSecond)))
            return true
        } catch {
            if exchange(&loggedError, with: "\(error)") != "\(error)", !Task.isCancelled {
                coordinator.logger.warning("the recall of forgotten customers waits", metadata: ["reason": "\(error)"])
            }
            nextAttempt = .now + .seconds(1) + (.now - start)
            return false
        }
    }

    /// Returns the number of rows that it has read. The next step repeats a refused one.
    private func propose(after recall: Recall) async throws -> Int {
        guard let blank = try await coordinator.read({ state, _ in RecallStep(after: state) }) else { return 0 }
        // A row that a damaged table lacks would stay forgotten.
        try coordinator.checkTables()
        let limit = max(rowsPerSecond / 10, 1)
        let found = try await coordinator.store.recall(blank, limit: limit, sealer: coordinator.sealer) { users in
            try await coordinator.read { state, _ in
                (RecallStep(after: state), state.profiles.paymentCounts(of: users))
            }
        }
        guard let (step, rows) = found else { return 0 }
        try await coordinator.change(step)
        if step.next == nil, try await coordinator.control(.local).recall == nil {
            let customers = recall.customers + UInt64(step.customers.count)
            coordinator.logger.notice("all forgotten customers are recalled", metadata: ["customers": "\(customers)"])
        }
        return rows
    }
}
