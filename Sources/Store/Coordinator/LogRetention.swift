package import Raft
import Synchronization

/// Decides how far this node's log may be compacted.
///
/// This node needs the log after its state, its checkpoint and its PostgreSQL to recover from a crash, so that part is
/// never dropped. Other members, snapshots and backups need it only to avoid starting again. The log is kept for them
/// until it grows too large: see `LogPressure`.
package final class LogRetention: Sendable {
    private struct Content {
        /// Every member has the log up to this index. It never falls.
        var compactionFloor = LogIndex.zero
        /// The highest index that `compactable` has returned. It never falls, and no new hold may begin before it.
        var compacted = LogIndex.zero
        /// The indexes after which the log is held, by the holds' numbers.
        var holds: [UInt64: LogIndex] = [:]
        var nextHold: UInt64 = 0
    }

    private let content = Mutex(Content())

    package init() {}

    /// Every member has the log up to this index.
    package func compactionFloorRose(to index: LogIndex) {
        content.withLock { $0.compactionFloor = max($0.compactionFloor, index) }
    }

    /// Keeps the log after the index. Returns nil if the log may already have been compacted beyond it.
    package func hold(after index: LogIndex) -> LogHold? {
        let number = content.withLock { content -> UInt64? in
            guard content.compacted <= index else { return nil }
            content.nextHold += 1
            content.holds[content.nextHold] = index
            return content.nextHold
        }
        guard let number else { return nil }
        return LogHold(after: index) { [self] in content.withLock { $0.holds[number] = nil } }
    }

    /// Returns the index through which the log may be dropped: the state has applied it, PostgreSQL has flushed it, and
    /// a checkpoint covers it. Unless the pressure is too high, the log is also kept for other members, for snapshots,
    /// and after what is `shipped` to the backup. Returns nil if nothing more may be dropped.
    package func compactable(
        stateIndex: LogIndex, checkpoint: LogIndex, flushed: LogIndex, shipped: LogIndex? = nil,
        pressure: LogPressure = .none
    ) -> LogIndex? {
        content.withLock { content in
            // The state may lag behind both after it has skipped a snapshot that was installed.
            var through = min(stateIndex, min(checkpoint, flushed))
            if pressure == .none { through = min(through, content.compactionFloor) }
            if pressure != .extreme {
                through = min(through, content.holds.values.min() ?? through, shipped ?? through)
            }
            guard through > content.compacted else { return nil }
            content.compacted = through
            return through
        }
    }
}

/// Keeps the log after an index from being compacted as long as this object exists.
package final class LogHold: Sendable {
    package let index: LogIndex
    private let release: @Sendable () -> Void

    init(after index: LogIndex, release: @escaping @Sendable () -> Void) {
        self.index = index
        self.release = release
    }

    deinit { release() }
}

/// The urgency of compacting the log, by its size on disk.
package enum LogPressure: Sendable {
    /// The log is kept for members that are away and for snapshots that are being sent.
    case none
    /// Members that are away will need a snapshot. The log is still kept for snapshots that are being sent.
    case high
    /// Nothing holds up compaction. A receiver that is too slow starts again with a newer snapshot.
    case extreme

    /// - Parameters:
    ///   - retained: the bytes that are kept for members that are away.
    ///   - maximum: the bytes at which new proposals are refused.
    package init(bytes: Int, retained: Int, maximum: Int) {
        if bytes <= retained {
            self = .none
        } else if bytes <= max(retained, maximum / 2) {
            self = .high
        } else {
            self = .extreme
        }
    }
}
