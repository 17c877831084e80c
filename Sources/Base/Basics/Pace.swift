import Synchronization

/// Limits the rate of background work on disks and networks, so that requests of clients do not wait behind it. Threads
/// that share a pace share its rate.
package final class Pace: Sendable {
    /// The rate is an upper limit: the work also keeps to this.
    package let share: BackgroundShare
    /// Nil for no limit.
    private let nanosecondsPerByte: Double?
    /// The time until which the work so far uses up the rate.
    private let paid = Mutex(ContinuousClock.now)
    private let factor = Mutex(1.0)

    /// Multiplies the rate; at least 1.
    package var speedup: Double {
        get { factor.withLock { $0 } }
        set { factor.withLock { $0 = max(1, newValue) } }
    }

    package static let unlimited = Pace()

    /// - Parameter bytesPerSecond: above zero, or nil for no limit.
    package init(bytesPerSecond: Int? = nil, share: BackgroundShare = .unlimited) {
        precondition(bytesPerSecond ?? 1 > 0, "a pace of zero never gets anywhere")
        nanosecondsPerByte = bytesPerSecond.map { 1e9 / Double($0) }
        self.share = share
    }

    /// To be called after each piece of work. Sleeps until the earlier pieces are within the rate. A single piece thus
    /// causes no delay, and unused time is not saved up. Pieces should be small, because each is done at full speed.
    package func spend(_ bytes: Int, serverTime: Duration = .zero) {
        share.giveWay(serverTime: serverTime)
        guard let nanosecondsPerByte else { return }
        let cost = Duration.nanoseconds(Int64(Double(bytes) * nanosecondsPerByte / speedup))
        let wait = paid.withLock { paid in
            let now = ContinuousClock.now
            let wait = paid - now
            paid = max(paid, now) + cost
            return wait
        }
        blockThread(for: wait)
    }
}
