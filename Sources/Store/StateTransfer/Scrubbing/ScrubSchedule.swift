package import LedgerStore

/// Which piece the leader has compared next. Every member follows it, so a new leader goes on where the last one was.
///
/// The tables take turns, so that a large one does not hold up the others. Each rests after its last piece.
package struct ScrubSchedule: Sendable {
    private let rest: Duration
    /// The table whose turn is longest ago comes first.
    private var turns: [(table: LedgerTable, first: UInt128, due: ContinuousClock.Instant)]

    package init(rest: Duration, now: ContinuousClock.Instant) {
        self.rest = rest
        turns = LedgerTable.allCases.map { ($0, 0, now + rest) }
    }

    /// Nil while all tables rest.
    package func next(now: ContinuousClock.Instant) -> (table: LedgerTable, first: UInt128)? {
        turns.first { $0.due <= now }.map { ($0.table, $0.first) }
    }

    package mutating func compared(_ piece: Piece, now: ContinuousClock.Instant) {
        turns.removeAll { $0.table == piece.table }
        turns.append((piece.table, piece.next ?? 0, piece.next == nil ? now + rest : now))
    }

    /// The payments that have waited for the new leader come first.
    package mutating func leaderChanged(now: ContinuousClock.Instant) {
        for place in turns.indices { turns[place].due = max(turns[place].due, now + .seconds(2)) }
    }

    /// The table can't be compared now. The others go on.
    package mutating func postpone(_ table: LedgerTable, now: ContinuousClock.Instant) {
        for place in turns.indices where turns[place].table == table { turns[place].due = now + min(rest, .seconds(5)) }
    }
}
