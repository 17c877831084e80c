import Detection

/// The savepoint before one proposal of a leader. Keep it until the entry is committed.
///
/// It has copies of the small parts of the state. The records and each `StampedMap` log their own changes.
public struct LedgerUndo: Sendable {
    let ordinal: UInt64
    let timeMicroseconds: Int64
    package let control: ControlState
    let profiles: Profiles.Savepoint
    /// The decrypted bodies, which go to the `BodyHandover` once the entry is committed.
    package var opened: OpenedBodies?
    /// For each answer that the proposal has added, the answers that made room for it.
    var answers: [(kind: Answers.Kind, removed: [Answers.Kept])] = []
}

/// The result of a leader's `propose`, `proposeLabels` and the like.
public struct StateUpdate<Outcome: Sendable>: Sendable {
    /// The command to append to the log. It is nil if nothing was new, and the state is then as before.
    public let command: Command?
    /// The answer. It may be given only when the command is committed, and every entry before it.
    public let outcome: Outcome
    /// Nil if and only if the command is.
    public let undo: LedgerUndo?

    init(_ command: Command?, _ outcome: Outcome, _ undo: LedgerUndo?) {
        self.command = command
        self.outcome = outcome
        self.undo = undo
    }

    /// Makes the result for a request that has brought nothing new.
    package init(_ outcome: Outcome) { self.init(nil, outcome, nil) }

    package func map<Other>(_ transform: (Outcome) -> Other) -> StateUpdate<Other> {
        .init(command, transform(outcome), undo)
    }
}
