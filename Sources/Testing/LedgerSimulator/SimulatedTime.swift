internal import Basics
internal import RaftSimulator

/// The true time of day, and what the clocks of the nodes show.
final class SimulatedTime {
    static let day: Int64 = 86_400_000_000
    /// 1 March 2026.
    private static let beginning: Int64 = 1_772_323_200_000_000

    private unowned(unsafe) let cluster: SimulatedCluster
    /// Time that has passed without events, so that keys and payments grow old.
    private var leaps: Int64 = 0
    /// Each clock is a little wrong.
    private let drifts: [Int64]
    /// At most one is very wrong.
    private var wrong: (position: Int, by: Int64)?

    init(_ cluster: SimulatedCluster, _ random: inout SeededRandom) {
        self.cluster = cluster
        drifts = (0..<8).map { _ in Int64(random.within(-second...second)) }
    }

    var monotonic: Int64 { Int64(cluster.now) + leaps }
    var now: Int64 { Self.beginning + monotonic }
    func wall(at position: Int) -> Int64 { now + drifts[position] + (wrong?.position == position ? wrong!.by : 0) }

    func pass(_ time: Int64) { leaps += time }
    func correctAll() { wrong = nil }

    /// Does nothing where one node may be half of the voters: no cluster can know then which clock is right.
    func setWrong(_ position: Int, by time: Int64) {
        guard cluster.plan.shape.voters >= 3, !cluster.plan.faults.contains(where: { $0.kind == .membershipChange })
        else { return }
        wrong = (position, time)
        cluster.note("the clock of node \(position + 1) is off by \(time) µs")
    }
}
