internal import Raft

/// Finds a time before which all ids were made that memory has forgotten, so that newer ones need no look-up.
///
/// Only the leader needs it, and it is no part of the replicated state. The times of the entries would not do: they lag
/// while a leader knows no time that a majority has agreed on.
package struct ForgottenIDs {
    /// At this time the entries up to the index were committed. One for each generation of the memory.
    private var marks: [(through: LogIndex, atMicroseconds: Int64)] = []

    package init() {}

    /// - Parameter now: nil if the clock may be behind.
    package mutating func madeBefore(in state: LedgerState, now: Int64?) -> Int64 {
        guard let forgotten = state.ids.stamps.evicted.index else { return .max }
        let next = max(forgotten, state.ids.stamps.old.index ?? .zero)
        if let now, marks.last?.through ?? .zero < next { marks.append((next, now)) }
        marks.removeAll { $0.through < forgotten }
        return marks.first?.atMicroseconds ?? .max
    }
}
