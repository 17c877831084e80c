import Basics
package import Ledger
package import Raft

/// The state at one committed entry, without the leader's uncommitted changes.
package struct CommittedState: Sendable {
    /// The state after the entry.
    package var state: LedgerState
    /// The entry's term.
    package var term: Term
    /// The newest membership at or below the entry.
    package var membership: Membership

    package init(state: LedgerState, term: Term, membership: Membership) {
        self.state = state
        self.term = term
        self.membership = membership
    }

    package var index: LogIndex { state.applied }

    func checkpoint(clusterID: String, pace: Pace = .unlimited) -> LedgerCheckpoint {
        LedgerCheckpoint(
            clusterID: clusterID, index: index, term: term, membership: membership, state: state.encodeHead(pace: pace))
    }
}
