import Detection
public import Raft
public import Security

/// How an entry changes the state.
///
/// All nodes must come to the same bytes, so each kind of entry has one `apply`, which the leader and the followers
/// both call. An `apply` can't fail and decides nothing. What can fail comes before it and changes nothing: a follower
/// decrypts and checks the committed entry, and the leader decides what its new entry holds.
///
/// Only the decisions about payments can't come first, because each depends on all payments before it. So the `apply`
/// of payments asks its `Decisions` for them.
extension LedgerState {
    /// Passes over an entry that changes nothing here: a no-op, or a `verify`.
    public mutating func advance(to index: LogIndex) {
        precondition(index == applied.next, "entry \(index) after \(applied)")
        applied = index
    }

    /// Applies a committed entry of any kind, as the log has it.
    public mutating func apply(_ kind: EntryKind, _ payload: [UInt8], at index: LogIndex, sealer: Sealer) throws {
        guard kind == .command else { return advance(to: index) }
        let (command, answers) = try Command.decodeWithAnswers(payload)
        try apply(command, answers, at: index, sealer: sealer)
    }

    /// Applies the committed entry that follows `applied`. Nothing may be pending.
    ///
    /// After an error the state is as before. No node can apply such an entry, and this one must stop.
    /// - Returns: the bodies of a batch of payments, for the `BodyHandover`.
    @discardableResult
    public mutating func apply(
        _ command: Command, _ answers: [Answer] = [], at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) -> OpenedBodies? {
        precondition(pendingCount == 0, "proposals are pending; undo them first")
        guard index == applied.next else { throw .outOfOrder(index: index, applied: applied) }
        // Time does not move with a verification, which changes nothing here.
        if case .verify = command {
            applied = index
            return nil
        }
        let time = command.timeMicroseconds
        guard time >= timeMicroseconds else { throw .timeWentBack(index: index) }
        guard isBeingConverted || !command.needsConversion(in: control.clusterVersion) else {
            throw .needsConversion(index: index)
        }
        let mark = EntryMark.settled(index)
        var bodies: OpenedBodies?
        switch command {
        case .transactions(_, let groups, let models):
            var decisions = RecordedDecisions(records: groups.flatMap(\.records), models: models)
            let entry = try open(groups, at: time, sealer)
            try checkStreams(of: groups, at: index)
            try checkIsNew(entry, at: index)
            apply(entry, &decisions, mark)
            advanceStreams(by: groups)
            bodies = entry.bodies
        case .import(_, let batch):
            var decisions = RecordedDecisions(records: batch.records, models: batch.models)
            let entry = try open(batch, at: time, sealer)
            try checkIsNew(entry, at: index)
            apply(entry, &decisions, mark)
        case .labels(_, let labels): apply(try open(labels, at: time, sealer), at: time, mark)
        case .outcomes(_, let outcomes): apply(try open(outcomes, at: time, sealer), mark)
        case .reviews(_, let reviews):
            apply(reviews, try open(reviews.compactMap(\.label), at: time, sealer), at: time, mark)
        case .change(_, let author, let change):
            let entry = ChangeEntry(author: author, timeMicroseconds: time, sealer: sealer)
            let changed = try controlState(after: change, entry, at: index)
            let revision = changed.registry.revision
            if revision != control.registry.revision { changes.record(revision, at: index) }
            apply(change, resulting: changed)
        case .audit(_, let block):
            guard control.audit.append(block) else { throw .impossibleChange(index: index) }
        case .answer, .verify: break
        }
        timeMicroseconds = time
        for answer in answers { _ = remember(answer, as: kind(of: answer, after: command), at: index) }
        applied = index
        return bodies
    }
}
