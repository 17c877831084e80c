import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging
import Metrics
import Replica

/// Watches the state's store: whether it takes writes, how large it is, and whether its files are sound.
struct StateWatch: NodePart {
    /// Small shards are read together, up to this size.
    private static let bytesOfStep = 1 << 20

    let core: NodeCore

    /// To be called once a second. A node that can't write stops folding when its cache is full, so it must not lead.
    func tick() async {
        // A checkpoint notices a file that has vanished, which an open store goes on reading.
        if let error = coordinator.checkpoints.failure?.error, case FileError.damaged = error {
            coordinator.options.storage?.onFailure(error)
        }
        await replica.setMayLead(core.stateProblem == nil, because: .state)
    }

    /// Reads all records again and again. That finds damage in those that no payment reads, while other nodes have them.
    func keepScrubbing() async {
        let pace = Pace(bytesPerSecond: configuration.limits.scrubBytesPerSecond, share: store.backgroundShare)
        await repeating("the state's store can't be checked") {
            var next = 0
            while next < RecordKey.shardCount { next += try await scrubShards(from: next, pace) }
            try await Task.sleep(for: .seconds(configuration.limits.scrubRestSeconds))
        }
    }

    /// Returns how many it has read.
    private func scrubShards(from first: Int, _ pace: Pace) async throws -> Int {
        let (stored, cachedBytes) = try await coordinator.read { state, _ in
            (state.records.stored, state.records.cachedBytes)
        }
        return try await onOwnThread("scrub state") {
            Gauge(label: "redoubt_state_records").record(stored.summaries.reduce(0) { $0 + $1.count })
            Gauge(label: "redoubt_state_disk_bytes").record(stored.store?.diskBytes ?? 0)
            Gauge(label: "redoubt_state_cached_bytes").record(cachedBytes)
            var bytes: Int64 = 0
            var next = first
            while next < RecordKey.shardCount, bytes < Self.bytesOfStep {
                try stored.scrub(shard: next, pace: pace)
                bytes += stored.summaries[next].byteCount
                next += 1
            }
            return next - first
        }
    }
}
