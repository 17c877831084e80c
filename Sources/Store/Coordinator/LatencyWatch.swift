import Glibc
import Synchronization

/// Counts the payments that take longer than they did before a snapshot began.
package final class LatencyWatch: Sendable {
    /// Since the node started.
    package struct Counts: Codable, Equatable, Sendable {
        package var payments = 0
        package var slow = 0

        package init() {}
    }

    /// The 99th percentile of payments while no snapshot is under way. It is the median of five periods, because a
    /// snapshot often follows some seconds of trouble.
    private struct Baseline {
        private var periods: [Duration] = []
        private var samples: [Duration] = []
        private var count = 0
        private var periodEnd: ContinuousClock.Instant?

        /// Nil if there were too few payments.
        var percentile: Duration? { periods.isEmpty ? percentileOfSamples : periods.sorted()[(periods.count - 1) / 2] }

        private var percentileOfSamples: Duration? {
            samples.count < 100 ? nil : samples.sorted()[samples.count * 99 / 100]
        }

        mutating func add(_ latency: Duration, now: ContinuousClock.Instant) {
            if let periodEnd, now >= periodEnd, let percentileOfSamples {
                periods = periods.suffix(4) + [percentileOfSamples]
                samples.removeAll(keepingCapacity: true)
            }
            if samples.isEmpty { periodEnd = now + .seconds(10) }
            count += 1
            if samples.count < 2_048 { samples.append(latency) } else { samples[count % samples.count] = latency }
        }
    }

    private struct State {
        var baseline = Baseline()
        var counts = Counts()
        var limit = Duration.zero
        /// Until then a snapshot is under way, and latencies are not usual ones.
        var watchedUntil: ContinuousClock.Instant?
    }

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

    /// To be called regularly during a snapshot. A payment is slow if it exceeds the usual 99th percentile by
    /// 40 %, or 50 ms if there were too few.
    package func counts(now: ContinuousClock.Instant = .now) -> Counts {
        state.withLock { state in
            if state.watchedUntil ?? now <= now {
                state.limit = state.baseline.percentile.map { $0 * 1.4 } ?? .milliseconds(50)
            }
            state.watchedUntil = now + .seconds(3)
            return state.counts
        }
    }

    /// The next factor for the rate of snapshots, after so many payments at this one. It settles where one payment in
    /// 100 is slow. A turn often has fewer than 100, so the step follows their share: one slow payment says little.
    package static func speedup(after speedup: Double, payments: Int, slow: Int) -> Double {
        let change = payments == 0 ? 2 : max(0.25, pow(1.15, 1 - 100 * Double(slow) / Double(payments)))
        return min(max(speedup * change, 1), 32)
    }
}
