internal import Synchronization

/// The time of day that a majority of the cluster's voters agrees on, as one node knows it.
///
/// The node compares its clock with those of the others a few times a second, and carries the result forward with its
/// monotonic clock. So it notices at once if its own clock jumps, and goes on with the majority's time.
package final class ClusterClock: Sendable {
    /// Clocks that are at most so far apart agree.
    package static let toleranceMicroseconds: Int64 = 3_000_000

    /// Whether a time is later than any agreeing clock can show, while this one shows `now`.
    package static func isFuture(_ time: Int64, at now: Int64) -> Bool { time > now + 2 * toleranceMicroseconds }

    package enum Standing: Equatable, Sendable {
        /// This node's clock agrees with the majority.
        case agreed
        /// A majority agrees, and this node's clock is ahead of it by so much, or behind it.
        case off(microseconds: Int64)
        /// No majority agrees. Time goes on from the last one that did.
        case disputed
        /// This node has not heard a majority since it started.
        case unknown

        package var isOff: Bool { if case .off = self { true } else { false } }
    }

    /// Each clock is kept as its distance from this node's monotonic clock.
    private struct Content {
        var others: [UInt64: Int64] = [:]
        var majority: Int64?
        var isDisputed = false
        var wasAgreed = false
        /// False while there is nobody to compare with.
        var compares = false
    }

    private let wall: @Sendable () -> Int64
    /// Microseconds of a clock that nobody sets.
    package let monotonic: @Sendable () -> Int64
    private let content = Mutex(Content())

    /// It trusts this node's clock until the first `compare`.
    package init(
        wall: @escaping @Sendable () -> Int64 = wallClockMicroseconds,
        monotonic: @escaping @Sendable () -> Int64 = { monotonicNanoseconds() / 1_000 }
    ) {
        self.wall = wall
        self.monotonic = monotonic
    }

    /// Microseconds since 1970 UTC. While the standing is unknown, this is the node's own time.
    package var now: Int64 { reading.now }
    package var standing: Standing { reading.standing }
    /// Nil until a majority has agreed for the first time. Until then `now` may be far behind.
    package var agreedTime: Int64? { content.withLock { $0.wasAgreed || !$0.compares } ? now : nil }
    /// What this node's own clock shows.
    package var own: Int64 { wall() }

    package var reading: (now: Int64, standing: Standing) {
        let (majority, isDisputed, compares) = content.withLock { ($0.majority, $0.isDisputed, $0.compares) }
        let own = wall()
        guard let majority else { return (own, compares ? .unknown : .agreed) }
        let agreed = monotonic() + majority
        let isNear = abs(own - agreed) <= Self.toleranceMicroseconds
        return (isNear ? own : agreed, isDisputed ? .disputed : isNear ? .agreed : .off(microseconds: own - agreed))
    }

    /// Another node has answered a question for its time.
    ///
    /// - Parameter asked: `monotonic` when the question left.
    package func heard(_ time: Int64, from node: UInt64, asked: Int64) {
        // No sum of such times overflows.
        let (time, arrival) = (max(min(time, .max / 4), .min / 4), monotonic())
        content.withLock { content in
            // A late answer makes a clock seem behind, so it only serves until there is a better one.
            guard content.others[node] == nil || arrival - asked <= Self.toleranceMicroseconds / 3 else { return }
            content.others[node] = time - arrival
        }
    }

    /// Finds the majority's time. The last answer of a node counts while the node is away.
    package func compare(as node: UInt64, among voters: [UInt64]) {
        let own = wall() - monotonic()
        content.withLock { content in
            content.compares = true
            let clocks = voters.compactMap { $0 == node ? own : content.others[$0] }.sorted()
            let needed = voters.count / 2 + 1
            guard clocks.count >= needed else { return content.isDisputed = content.majority != nil }
            // The middle of each majority of neighbours that agree.
            let middles = (0...clocks.count - needed)
                .filter { clocks[$0 + needed - 1] - clocks[$0] <= Self.toleranceMicroseconds }
                .map { clocks[$0 + (needed - 1) / 2] }
            content.isDisputed = middles.isEmpty
            if !middles.isEmpty { content.wasAgreed = true }
            // Without any agreement so far: the latest time that a majority has reached.
            content.majority =
                middles.min { abs($0 - own) < abs($1 - own) } ?? content.majority ?? clocks[clocks.count - needed]
        }
    }
}
