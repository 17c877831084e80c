import Detection
public import Raft

/// A proposal that is neither confirmed nor undone. It lists what needs the index of its entry once that is committed.
struct PendingProposal {
    let ordinal: UInt64
    /// The registry's revision, if the proposal has changed it.
    let revision: UInt64?
    /// The requests whose answers the entry carries.
    var requests: [(kind: Answers.Kind, number: UInt128)] = []
}

/// How a leader runs ahead of the log.
///
/// The next payment must meet the state as the one before leaves it, and can't wait for that one's commit. So the
/// leader applies an entry before the log has it. `propose`, `proposeLabels` and the like first decide what the entry
/// holds. If anything is new, they make a savepoint and apply the entry, which is then pending.
///
/// The leader calls `confirm` when the entry is committed. When it stops leading, it calls `undo` for all that is
/// pending, newest first. Before its first proposal it must have applied all entries through the no-op of its own term.
/// Otherwise it could propose again what its predecessor's last entries hold.
extension LedgerState {
    /// The number of proposals that are neither confirmed nor undone.
    public var pendingCount: Int { pending.count }

    /// Makes a savepoint, and runs `apply` as the next pending proposal.
    mutating func applyAhead(at time: Int64, _ apply: (inout LedgerState, EntryMark) -> Void) -> LedgerUndo {
        let undo = LedgerUndo(
            ordinal: nextOrdinal, timeMicroseconds: timeMicroseconds, control: control,
            profiles: profiles.makeSavepoint())
        apply(&self, .pending(undo.ordinal))
        timeMicroseconds = time
        let revision = control.registry.revision
        let hasChangedRegistry = revision != undo.control.registry.revision
        pending.append(PendingProposal(ordinal: undo.ordinal, revision: hasChangedRegistry ? revision : nil))
        nextOrdinal += 1
        return undo
    }

    /// Confirms that the oldest pending proposal is committed at `index`, which must follow `applied`.
    public mutating func confirm(at index: LogIndex) {
        precondition(pendingCount > 0, "nothing is pending")
        precondition(index == applied.next, "entry \(index) confirmed after \(applied)")
        let oldest = pending.removeFirst()
        verdicts.settle(oldest.ordinal, at: index)
        standings.settle(oldest.ordinal, at: index)
        outcomes.settle(oldest.ordinal, at: index)
        if let revision = oldest.revision { changes.record(revision, at: index) }
        for (kind, number) in oldest.requests { self[answers: kind].settle(number, at: index) }
        if pending.isEmpty { records.releaseSavepoints() }
        applied = index
    }

    /// Restores exactly the state before the newest pending proposal.
    public mutating func undo(_ undo: LedgerUndo) {
        precondition(pendingCount > 0 && undo.ordinal == nextOrdinal - 1, "an undo out of order")
        pending.removeLast()
        nextOrdinal = undo.ordinal
        verdicts.undo(undo.ordinal)
        standings.undo(undo.ordinal)
        outcomes.undo(undo.ordinal)
        for (kind, removed) in undo.answers.reversed() { self[answers: kind].undo(restoring: removed) }
        profiles.rollBack(to: undo.profiles)
        if pending.isEmpty { records.releaseSavepoints() }
        control = undo.control
        timeMicroseconds = undo.timeMicroseconds
    }
}
