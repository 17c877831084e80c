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

    private struct State {
        var usual: [Duration] = []
        var counts = Counts()
        var limit = Duration.zero
        /// Until then a snapshot is under way, and latencies are not usual ones.
        var watchedUntil: ContinuousClock.Instant?
    }

    private static let samples = 2_048
    private let state = Mutex(State())

    package init() {}

    package func record(since start: ContinuousClock.Instant, now: ContinuousClock.Instant = .now) {
        let latency = now - start
        state.withLock { state in
            state.counts.payments += 1
            if let end = state.watchedUntil, now < end {
                if latency > state.limit { state.counts.slow += 1 }
            } else if state.usual.count < Self.samples {
                state.usual.append(latency)
            } else {
                state.usual[state.counts.payments % Self.samples] = latency
            }
        }
    }

    /// To be called regularly during a snapshot. A payment is slow if it exceeds the earlier 99th percentile by
    /// 40 %, or 50 ms if there were too few.
    package func counts(now: ContinuousClock.Instant = .now) -> Counts {
        state.withLock { state in
            if state.watchedUntil ?? now <= now {
                let sorted = state.usual.sorted()
                state.limit = sorted.count < 100 ? .milliseconds(50) : sorted[sorted.count * 99 / 100] * 1.4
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
