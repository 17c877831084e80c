import Glibc
import Synchronization

/// Counts the payments that take longer than they did before a snapshot began.
///
/// A snapshot should be sent as fast as payments allow. While none is under way, the watch learns the usual latency.
/// During a snapshot it counts the payments that exceed it, and `speedup` derives the snapshot's next rate from these
/// counts.
package final class LatencyWatch: Sendable {
    /// Both numbers count from the start of the node.
    package struct Counts: Codable, Equatable, Sendable {
        package var payments = 0
        package var slow = 0

        package init() {}
    }

    /// The 99th percentile of payments while no snapshot is under way. It is the median of five periods, because a
    /// snapshot often follows some seconds of trouble.
    private struct Baseline {
        private static let periodCount = 5
        private static let periodLength = Duration.seconds(10)
        /// Fewer samples have no 99th percentile, so a period goes on until it has this many.
        private static let minimumSamples = 100
        /// Further samples replace earlier ones, which bounds the memory and the time for sorting.
        private static let maximumSamples = 2_048

        private var periods: [Duration] = []
        private var samples: [Duration] = []
        private var count = 0
        private var periodEnd: ContinuousClock.Instant?

        /// Nil if there were too few payments.
        var percentile: Duration? { periods.isEmpty ? percentileOfSamples : periods.sorted()[(periods.count - 1) / 2] }

        private var percentileOfSamples: Duration? {
            guard samples.count >= Self.minimumSamples else { return nil }
            return samples.sorted()[samples.count * 99 / 100]
        }

        mutating func add(_ latency: Duration, now: ContinuousClock.Instant) {
            if let periodEnd, now >= periodEnd, let percentileOfSamples {
                periods = periods.suffix(Self.periodCount - 1) + [percentileOfSamples]
                samples.removeAll(keepingCapacity: true)
            }
            if samples.isEmpty { periodEnd = now + Self.periodLength }
            count += 1
            if samples.count < Self.maximumSamples {
                samples.append(latency)
            } else {
                samples[count % samples.count] = latency
            }
        }
    }

    private struct State {
        var baseline = Baseline()
        var counts = Counts()
        var limit = Duration.zero
        /// Until then a snapshot is under way, and latencies are not usual ones.
        var watchedUntil: ContinuousClock.Instant?
    }

    /// A payment is slow if its latency exceeds the baseline by this factor.
    private static let slowFactor = 1.4
    /// Without a baseline, a payment is slow if it takes longer than this.
    private static let defaultLimit = Duration.milliseconds(50)
    /// A snapshot counts as ended when `counts` has not been called for this long.
    private static let watchDuration = Duration.seconds(3)
    /// The speedup settles where one in this many payments is slow.
    private static let paymentsPerSlowPayment = 100.0
    /// The factors by which one step changes the speedup: without payments, without slow payments, and at the least.
    private static let idleStep = 2.0
    private static let risingStep = 1.15
    private static let smallestStep = 0.25
    /// A snapshot runs at most this many times as fast as its setting says.
    private static let maximumSpeedup = 32.0

    private let state = Mutex(State())

    package init() {}

    package func record(since start: ContinuousClock.Instant, now: ContinuousClock.Instant = .now) {
        let latency = now - start
        state.withLock { state in
            state.counts.payments += 1
            if let end = state.watchedUntil, now < end {
                if latency > state.limit { state.counts.slow += 1 }
            } else {
                state.baseline.add(latency, now: now)
            }
        }
    }

    /// Returns the counts, and must be called regularly during a snapshot. The first call fixes the latency above which
    /// a payment is slow.
    package func counts(now: ContinuousClock.Instant = .now) -> Counts {
        state.withLock { state in
            let isWatching = state.watchedUntil.map { now < $0 } ?? false
            if !isWatching {
                state.limit = state.baseline.percentile.map { $0 * Self.slowFactor } ?? Self.defaultLimit
            }
            state.watchedUntil = now + Self.watchDuration
            return state.counts
        }
    }

    /// Returns the next factor for the rate of snapshots, given the payments that were counted at the current one. One
    /// round often has fewer than 100 payments, and then one slow payment says little. So the step follows the share of
    /// slow payments.
    package static func speedup(after speedup: Double, payments: Int, slow: Int) -> Double {
        var step = idleStep
        if payments != 0 {
            let shareOfTarget = paymentsPerSlowPayment * Double(slow) / Double(payments)
            step = max(smallestStep, pow(risingStep, 1 - shareOfTarget))
        }
        return min(max(speedup * step, 1), maximumSpeedup)
    }
}
