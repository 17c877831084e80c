public import API
import Basics
public import Coordinator
import Glibc
import Ledger
import LedgerStore

extension RegistryService {
    /// Tries a change on the latest payments, and changes nothing. Throws what the change itself would be refused with.
    public func trial(of change: DetectionChange) async throws(BackendError) -> ChangeTrial {
        try check(change)
        let prepared = try await prepared(change).change
        let today = try await current().registry
        var changed = today
        if case .refused(let refusal) = changed.apply(prepared, author: "", timeMicroseconds: coordinator.clock.now) {
            throw Self.error(refusal, of: change)
        }
        let payments = try await coordinator.query(.linearizable) {
            try await $0.trialPayments(atLeast: $1, deadline: $2)
        }
        let result = await besideDecisions { [changed, sealer] in
            Result { try payments.trial(of: changed, beside: today, sealer: sealer) }
        }
        var trial = try result.mapError { BackendError.internal("the change can't be tried: \($0)") }.get()
        trial.warnings = warnings(about: change, in: today, except: today.rates)
        return trial
    }

    /// A person waits, so the work does not rest as background jobs do. The kernel prefers the threads of decisions instead.
    private func besideDecisions<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            _ = DedicatedThread(name: "trial") {
                // On Linux this concerns only the calling thread.
                setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 5)
                continuation.resume(returning: work())
            }
        }
    }
}
