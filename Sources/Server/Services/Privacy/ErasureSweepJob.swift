import Basics
import Coordinator
import Detection
package import Ledger

/// Removes the traces of erased customers from others' transfers and from all shards of the state: see `PayeeSweep` and
/// `RecordSweep`.
///
/// One pass serves all erasures that wait at its beginning. Later ones wait for the next pass.
package struct ErasureSweepJob: LeaderJob {
    package static let name = "erasure_sweep"

    private let coordinator: Coordinator
    /// Empty between two passes.
    private var erasures: [Erasure] = []
    private var sweep = ShardSweep(shard: 0)
    private var payees = PayeeSweep(for: [])

    package init(_ context: JobContext) {
        coordinator = context.coordinator
        let state = coordinator.known(\.self)
        guard let saved = state.bookmarks.erasureSweep else { return }
        erasures = Array(state.privacy.unswept.prefix { $0.number <= saved.lastErasure })
        sweep = ShardSweep(shard: Int(saved.shard))
        payees = PayeeSweep(for: erasures)
    }

    package var bookmark: JobBookmark? {
        .erasureSweep(erasures.last.map { ErasureSweepPosition(lastErasure: $0.number, shard: UInt32(sweep.shard)) })
    }

    package mutating func step() async throws -> JobStep? {
        if erasures.isEmpty, !coordinator.known(\.privacy.unswept).isEmpty {
            // Unlike `known`, a read is sure to have the end of the last pass.
            erasures = try await coordinator.read { state, _ in
                Array(state.privacy.unswept.prefix(RecordSweep.erasuresOfPass))
            }
            sweep = ShardSweep(shard: 0)
            payees = PayeeSweep(for: erasures)
        }
        guard let last = erasures.last else { return nil }
        if !payees.isDone, coordinator.clusterVersion >= PayeeErasure.kind.since {
            return JobStep(rows: try await payees.step(coordinator))
        }
        if sweep.shard >= RecordKey.shardCount {
            var end = try await coordinator.read { [erasures] state, _ in RecordSweep(of: state, erasures: erasures) }
            end.finishedErasures = last.number
            try await coordinator.change(end)
            erasures = []
        } else if try await sweep.step(for: erasures, coordinator) {
            sweep = ShardSweep(shard: sweep.shard + 1)
        }
        return JobStep(rows: nil, progress: Double(sweep.shard) / Double(RecordKey.shardCount))
    }
}
