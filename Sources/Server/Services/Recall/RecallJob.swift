import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging

/// The leader's part of the `Recall`, which has the position.
struct RecallJob: LeaderJob {
    static let name = "recall"

    private let context: JobContext

    init(_ context: JobContext) { self.context = context }

    /// The next step repeats a refused one.
    func step() async throws -> JobStep? {
        let coordinator = context.coordinator
        guard let recall = coordinator.known(\.recall),
            let blank = try await coordinator.read({ state, _ in RecallStep(after: state) })
        else { return nil }
        // A row that a damaged table lacks would stay forgotten.
        try coordinator.checkTables()
        let limit = max(context.rowsPerSecond / 10, 1)
        let found = try await coordinator.store.recall(blank, limit: limit, sealer: coordinator.sealer) { users in
            try await coordinator.read { state, _ in
                (RecallStep(after: state), state.profiles.paymentCounts(of: users))
            }
        }
        guard let (step, rows) = found else { return JobStep(rows: 0) }
        try await coordinator.change(step)
        if step.next == nil, try await coordinator.control(.local).recall == nil {
            let customers = recall.customers + UInt64(step.customers.count)
            coordinator.logger.notice("all forgotten customers are recalled", metadata: ["customers": "\(customers)"])
        }
        return JobStep(rows: rows, progress: Double(recall.percent) / 100)
    }
}
