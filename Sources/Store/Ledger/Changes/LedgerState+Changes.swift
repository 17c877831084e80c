import Detection
import Raft
public import Security

extension LedgerState {
    /// The leader's part: makes a change, unless it can't be made or was made already.
    ///
    /// Throws, and changes nothing, if the sealer has just lost a key.
    public mutating func propose<Kind: Change>(
        _ proposed: Kind, by leader: LeaderView, author: String, nowMicroseconds: Int64
    ) throws(SecurityError) -> Taken<Kind.Outcome> {
        precondition(Command.isValid(author: author), "an author's name is bounded")
        precondition(ControlState.kinds.contains { $0 == Kind.self }, "other nodes can read only the listed kinds")
        let time = max(nowMicroseconds, timeMicroseconds)
        var change = proposed
        if let outcome = change.prepare(for: control, by: leader) { return Taken(outcome) }
        if let outcome = change.reconcile(with: self) { return Taken(outcome) }
        var changed = control
        let outcome = try change.apply(
            to: &changed, ChangeEntry(author: author, timeMicroseconds: time, sealer: leader.sealer))
        guard outcome.effect == .changed else { return Taken(outcome) }
        let undo = applyAhead(at: time) { state, _ in state.apply(change, resulting: changed) }
        return Taken(
            .change(timeMicroseconds: time, author: author, change.effectivePart(given: outcome)), outcome, undo)
    }

    /// The same for any kind. With four eyes on, a change that needs a second person becomes a request.
    public mutating func proposeAny(
        _ change: some Change, by leader: LeaderView, author: String, nowMicroseconds now: Int64
    ) throws(SecurityError) -> Taken<EncodedOutcome> {
        if let basis = leader.precondition?.basis, var allowance = change as? RegistryChange {
            if let outcome = leaveOutOvertakenCustomers(of: &allowance, basis) {
                return Taken(EncodedOutcome(outcome, of: RegistryChange.self))
            }
            // From here on, erasures and labels find the allowance or its request.
            let unconditional = LeaderView(sealer: leader.sealer, members: leader.members, mayExpire: leader.mayExpire)
            return try proposeAny(allowance, by: unconditional, author: author, nowMicroseconds: now)
        }
        if let request = control.request(for: change, by: leader) {
            let held = try propose(request, by: leader, author: author, nowMicroseconds: now)
            return held.map { EncodedOutcome($0, of: AccessChange.self) }
        }
        let taken = try propose(change, by: leader, author: author, nowMicroseconds: now)
        return taken.map { EncodedOutcome($0, of: type(of: change)) }
    }

    /// What a committed change makes of the control state.
    func controlState(
        after change: some Change, _ entry: ChangeEntry, at index: LogIndex
    ) throws(LedgerError) -> ControlState {
        var changed = control
        let effect: ChangeEffect
        do { effect = try change.apply(to: &changed, entry).effect } catch {
            throw .sealingKey(index: index, cause: error)
        }
        guard effect == .changed else { throw .impossibleChange(index: index) }
        return changed
    }

    mutating func apply(_ change: some Change, resulting changed: ControlState) {
        control = changed
        change.apply(to: &profiles)
        adoptCounters()
    }
}
