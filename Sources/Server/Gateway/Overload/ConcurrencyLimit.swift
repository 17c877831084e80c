/// Finds how many requests of one kind may be in work at once.
///
/// There is no limit until nearly all requests of a period take longer than the target. A burst or a short stall is over
/// by then, as in CoDel. In a standing queue, latency grows with the number of requests in work (Little's law), so each
/// period's averages give the number at which it would be well within the target. The limit ends when no request has
/// reached it for a while. Times are nanoseconds on the monotonic clock.
struct ConcurrencyLimit {
    /// The answered requests of a time as long as the target.
    private struct Period {
        let start: Int64
        var count = 0
        var slow = 0
        var latencies: Int64 = 0
        var concurrencies = 0
    }

    private static let lifetime: Int64 = 2_000_000_000
    /// The share of the target that an average request should take.
    private static let aim = 0.6

    private let target: Int64
    /// With fewer requests in work, the cause of their latency is no queue.
    private let minimum: Int
    private var period: Period?
    private var limit = 0
    private var limitedUntil = Int64.min
    var inWork = 0

    init(targetMilliseconds: Int, minimum: Int) {
        target = Int64(targetMilliseconds) * 1_000_000
        self.minimum = minimum
    }

    /// Whether another request would exceed the limit, which then stays for longer.
    mutating func isReached(at now: Int64) -> Bool {
        guard now < limitedUntil, inWork >= limit else { return false }
        limitedUntil = now + Self.lifetime
        return true
    }

    /// - Parameter concurrency: `inWork` when the request began.
    mutating func record(latency: Int64, concurrency: Int, at now: Int64) {
        var current = period.take() ?? Period(start: now)
        current.count += 1
        current.slow += latency > target ? 1 : 0
        current.latencies += latency
        current.concurrencies += concurrency
        guard now - current.start >= target else {
            period = current
            return
        }
        // A fast answer shows that the queue is gone, however slow those before it were.
        if now < limitedUntil || latency > target { adjust(after: current, at: now) }
    }

    private mutating func adjust(after period: Period, at now: Int64) {
        let fitting = Int(Double(period.concurrencies) * Self.aim * Double(target) / Double(period.latencies + 1))
        if now < limitedUntil {
            limit = max(minimum, (limit + min(fitting, 2 * limit)) / 2)
        } else if period.slow * 10 >= period.count * 9 {
            limit = max(minimum, fitting)
            limitedUntil = now + Self.lifetime
        }
    }
}
