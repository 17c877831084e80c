package import Raft

/// Decides when the next checkpoint of the state is due: after a given number of log bytes, but at least as many as the
/// newest checkpoint has, so that writing checkpoints never costs more than writing the log.
package struct CheckpointSchedule {
    private let bytesBetween: Int
    /// The size of the log since the last checkpoint.
    private(set) var bytes = 0
    private(set) var last: LogIndex

    package init(last: LogIndex, bytesBetween: Int) {
        self.last = last
        self.bytesBetween = bytesBetween
    }

    package mutating func addApplied(bytes: Int) { self.bytes += bytes }

    func isFull(newestBytes: Int) -> Bool { bytes >= max(bytesBetween, newestBytes) }

    /// Whether a checkpoint is due at this index. An urgent one is due as soon as the index has changed. Once this has
    /// returned true, the checkpoint counts as written.
    ///
    /// - Parameter newestBytes: the size of the newest checkpoint; zero before the first one.
    package mutating func isDue(at index: LogIndex, newestBytes: Int, isUrgent: Bool) -> Bool {
        guard index > last, isUrgent || isFull(newestBytes: newestBytes) else { return false }
        bytes = 0
        last = index
        return true
    }
}
