import Basics
import Coordinator
import Detection
import Ledger

/// Removes all that has expired from each shard of the state once a day: see `RecordSweep`.
///
/// The time of day selects the shard, so a new leader goes on where the last one was.
struct DailySweepJob: LeaderJob {
    static let name = "daily_sweep"
    private static let shardCount = Int64(RecordKey.shardCount)
    private static let microsecondsOfShard = 86_400_000_000 / shardCount

    private let coordinator: Coordinator
    /// The last turn of a shard that is done, counted since 1970.
    private var lastTurn: Int64?
    private var current: (turn: Int64, sweep: ShardSweep)?

    init(_ context: JobContext) { coordinator = context.coordinator }

    mutating func step() async throws -> JobStep? {
        if current == nil, let turn = dueTurn { current = (turn, ShardSweep(shard: Int(turn % Self.shardCount))) }
        guard let isDone = try await current?.sweep.step(for: [], coordinator) else { return nil }
        if isDone { lastTurn = current.take()?.turn }
        return JobStep(rows: nil)
    }

    /// It makes up for the turns of up to a day that it has missed.
    private var dueTurn: Int64? {
        let now = coordinator.clock.now / Self.microsecondsOfShard
        let next = max(lastTurn.map { $0 + 1 } ?? now, now - Self.shardCount + 1)
        return next <= now ? next : nil
    }
}
