import Basics
import ClientCommands
import DataCommands

/// What became of the payments or of the outcomes in some span of time.
package struct RequestTally: Encodable, Sendable {
    package enum Fate: Equatable {
        case taken
        case refused(hasRetryAfter: Bool)
        case failed
        case unsent
    }

    private struct Latencies: Encodable {
        let count: Int
        let p50Ms, p99Ms, maxMs: Double

        init(_ histogram: LatencyHistogram) {
            count = histogram.count
            p50Ms = histogram.milliseconds(quantile: 0.5)
            p99Ms = histogram.milliseconds(quantile: 0.99)
            maxMs = histogram.milliseconds(quantile: 1)
        }

        var text: String { count == 0 ? "0" : "\(count) (p50 \(p50Ms) ms, p99 \(p99Ms) ms, max \(maxMs) ms)" }
    }

    private enum CodingKeys: CodingKey { case offered, taken, refused, withoutRetryAfter, failed, unsent }

    private var taken = LatencyHistogram()
    private var refused = LatencyHistogram()
    private var withoutRetryAfter = 0
    private var failed = 0
    private var unsent = 0

    package init() {}

    init(sumOf tallies: ArraySlice<RequestTally>) {
        for tally in tallies {
            taken.merge(tally.taken)
            refused.merge(tally.refused)
            withoutRetryAfter += tally.withoutRetryAfter
            failed += tally.failed
            unsent += tally.unsent
        }
    }

    var errors: Int { failed + unsent }

    var text: String {
        "taken \(Latencies(taken).text), refused \(Latencies(refused).text), failed \(failed), unsent \(unsent)"
            + (withoutRetryAfter > 0 ? "; refused without Retry-After \(withoutRetryAfter)" : "")
    }

    package mutating func record(_ fate: Fate, after latency: Duration) {
        switch fate {
        case .taken: taken.record(microseconds: latency.microseconds)
        case .refused(let hasRetryAfter):
            refused.record(microseconds: latency.microseconds)
            if !hasRetryAfter { withoutRetryAfter += 1 }
        case .failed: failed += 1
        case .unsent: unsent += 1
        }
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(taken.count + refused.count + errors, forKey: .offered)
        try container.encode(Latencies(taken), forKey: .taken)
        try container.encode(Latencies(refused), forKey: .refused)
        try container.encode(withoutRetryAfter, forKey: .withoutRetryAfter)
        try container.encode(failed, forKey: .failed)
        try container.encode(unsent, forKey: .unsent)
    }
}

/// A payment and its outcome count for the second in which the payment was due.
package struct CheckoutBenchResult: CommandResult {
    private struct Second: Encodable {
        let payments, outcomes: RequestTally
    }

    private struct Phase: Encodable {
        let rate, seconds: Int
        let payments, outcomes: RequestTally
        let bySecond: [Second]
    }

    private var phases: [Phase] = []
    private let errors: Int
    private let firstError: String?

    /// `payments` and `outcomes` have one element for each second of the plan.
    package init(
        _ plan: [CheckoutSchedule.Phase], payments: [RequestTally], outcomes: [RequestTally], firstError: String?
    ) {
        self.firstError = firstError
        errors = (payments + outcomes).reduce(0) { $0 + $1.errors }
        var start = 0
        for phase in plan {
            let span = start..<start + phase.seconds
            phases.append(
                Phase(
                    rate: phase.rate, seconds: phase.seconds, payments: RequestTally(sumOf: payments[span]),
                    outcomes: RequestTally(sumOf: outcomes[span]),
                    bySecond: span.map { Second(payments: payments[$0], outcomes: outcomes[$0]) }))
            start = span.upperBound
        }
    }

    package var isFailure: Bool { errors > 0 }

    package var text: String {
        phases.map { phase in
            """
            \(phase.rate) a second for \(phase.seconds) s
              payments: \(phase.payments.text)
              outcomes: \(phase.outcomes.text)
            """
        }.joined(separator: "\n") + (firstError.map { "\nfirst error: \($0)" } ?? "")
    }
}
