public import API
import Basics
public import Ledger

extension Coordinator {
    public func activity(
        per step: Activity.Step, consistency: ReadConsistency
    ) async throws(BackendError) -> ActivityAnswer {
        let found = try await read(consistency) { state, _ in
            // An idle cluster's state has an old time, and that of another node's clock may be ahead.
            state.activity?.payments(per: step, through: max(self.clock.now, state.timeMicroseconds))
        }
        guard let (from, payments) = found else {
            throw .conflict(
                code: .upgradeNotFinished, detail: "payments are counted once the cluster's upgrade is finished")
        }
        return ActivityAnswer(
            stepSeconds: step.microseconds / 1_000_000, from: RFC3339.text(from), approve: payments.map(\.approve),
            review: payments.map(\.review), block: payments.map(\.block))
    }
}
