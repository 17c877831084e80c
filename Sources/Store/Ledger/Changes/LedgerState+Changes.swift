import Detection
import Raft
public import Security

/// How a `Change` reaches the state.
///
/// The leader and the followers both apply it to a copy of the control state, and keep that copy only if the effect is
/// `changed`. So a refused change leaves nothing behind, and the log holds only changes that have an effect.
extension LedgerState {
    /// On the leader, makes the entry of a change, unless the change is refused or was made already.
    ///
    /// Throws, and changes nothing, if the sealer has just lost a key.
    public mutating func propose<Kind: Change>(
        _ proposed: Kind, by leader: LeaderView, author: String, nowMicroseconds: Int64
    ) throws(SecurityError) -> StateUpdate<Kind.Outcome> {
        precondition(Command.isValid(author: author), "an author's name is bounded")
        precondition(ControlState.kinds.contains { $0 == Kind.self }, "other nodes can read only the listed kinds")
        let time = max(nowMicroseconds, timeMicroseconds)
        var change = proposed
        if let outcome = change.prepare(for: control, by: leader) { return StateUpdate(outcome) }
        if let outcome = change.reconcile(with: self) { return StateUpdate(outcome) }
        var changed = control
        let outcome = try change.apply(
            to: &changed, ChangeEntry(author: author, timeMicroseconds: time, sealer: leader.sealer))
        guard outcome.effect == .changed else { return StateUpdate(outcome) }
        let undo = applyAhead(at: time) { state, _ in state.apply(change, resulting: changed) }
        return StateUpdate(
            .change(timeMicroseconds: time, author: author, change.effectivePart(given: outcome)), outcome, undo)
    }

    /// Proposes a change of any kind, and encodes its outcome. With four eyes on, a change that needs a second person
    /// becomes a request.
    public mutating func proposeAny(
        _ change: some Change, by leader: LeaderView, author: String, nowMicroseconds now: Int64
    ) throws(SecurityError) -> StateUpdate<EncodedOutcome> {
        if let basis = leader.precondition?.basis, var allowance = change as? RegistryChange {
            if let outcome = leaveOutOvertakenCustomers(of: &allowance, basis) {
                return StateUpdate(EncodedOutcome(outcome, of: RegistryChange.self))
            }
            // From here on, erasures and labels find the allowance or its request.
            let unconditional = LeaderView(sealer: leader.sealer, members: leader.members, mayExpire: leader.mayExpire)
            return try proposeAny(allowance, by: unconditional, author: author, nowMicroseconds: now)
        }
        if let request = control.request(for: change, by: leader) {
            let held = try propose(request, by: leader, author: author, nowMicroseconds: now)
            return held.map { EncodedOutcome($0, of: AccessChange.self) }
        }
        let result = try propose(change, by: leader, author: author, nowMicroseconds: now)
        return result.map { EncodedOutcome($0, of: type(of: change)) }
    }

    /// Returns the control state after a committed change. Throws unless the change has an effect here, as it had on
    /// the leader.
    func controlState(
        after change: some Change, _ entry: ChangeEntry, at index: LogIndex
    ) throws(LedgerError) -> ControlState {
        var changed = control
        let effect: ChangeEffect
        do {
            effect = try change.apply(to: &changed, entry).effect
        } catch {
            throw .sealingKey(index: index, cause: error)
        }
        guard effect == .changed else { throw .impossibleChange(index: index) }
        return changed
    }

    mutating func apply(_ change: some Change, resulting changed: ControlState) {
        control = changed
        change.apply(to: &profiles, after: changed)
        adoptCounters()
    }
}
