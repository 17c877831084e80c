import Ledger
package import Raft
import Synchronization

/// The payments that this node could not take since the cluster last stored one. A payment that succeeds costs nothing here.
package final class PaymentFailures: Sendable {
    /// What changes when the cluster stores a payment, or gets a new leader.
    package struct Progress: Equatable, Sendable {
        let payments: UInt64
        let term: Term

        package init(payments: UInt64, term: Term) {
            self.payments = payments
            self.term = term
        }
    }

    private struct Series {
        let progress: Progress
        let first: ContinuousClock.Instant
        var last: ContinuousClock.Instant
        var reason: String
    }

    /// Clients repeat their requests across shorter troubles.
    private static let tolerated = Duration.seconds(2)
    /// An older failure says nothing about the present.
    private static let remembered = Duration.seconds(30)

    private let series = Mutex<Series?>(nil)

    package init() {}

    /// Ignores the errors that are the client's fault.
    package func record(_ error: BackendError, at progress: Progress, now: ContinuousClock.Instant = .now) {
        switch error {
        case .unavailable, .overloaded, .deadlineExceeded, .internal: break
        default: return
        }
        series.withLock { series in
            let first = series.flatMap { $0.progress == progress && now - $0.last < Self.remembered ? $0.first : nil }
            series = Series(progress: progress, first: first ?? now, last: now, reason: "\(error)")
        }
    }

    /// The last error, if payments keep failing. Otherwise nil.
    package func reason(at progress: Progress, now: ContinuousClock.Instant = .now) -> String? {
        guard let series = series.withLock({ $0 }), series.progress == progress else { return nil }
        return series.last - series.first >= Self.tolerated && now - series.last < Self.remembered ? series.reason : nil
    }
}

extension Coordinator {
    package var paymentProgress: PaymentFailures.Progress {
        PaymentFailures.Progress(payments: known(\.transactionCount), term: stateTerm)
    }
}
