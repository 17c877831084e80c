import Basics
public import Raft

/// A restore and a recovery begin a timeline without a log entry. The node is stopped then, and is the only voter.
extension LedgerState {
    /// Makes a restored state that of a new cluster, whose log goes on after `index`.
    public mutating func beginNewCluster(after index: LogIndex, timeline id: TimelineID = .random()) {
        control.timeline = Timeline(id: id)
        control.backups = BackupProgress()
        // The old cluster may still run, so this one leaves webhooks and Kafka alone until an operator resumes them.
        control.isPaused = true
        skip(to: index)
    }

    /// Makes a survivor's state that of the recovered cluster, whose log goes on after `index`.
    public mutating func beginRecovery(after index: LogIndex, timeline id: TimelineID) {
        control.timeline = control.timeline?.branch(id, after: applied.rawValue)
        control.backups = control.backups.afterRecovery
        skip(to: index)
    }

    private mutating func skip(to index: LogIndex) {
        precondition(index >= applied, "a timeline begins after the entries that it keeps")
        applied = index
    }
}
