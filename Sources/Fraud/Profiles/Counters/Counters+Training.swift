package import Rules

extension Counters {
    /// Follows a change of the lists in a training's replay, which can't count a window again as a node does.
    ///
    /// Each event counts by the list as it was at the event's time. A counter that takes events back begins again
    /// instead, because it would take back what it has never added.
    ///
    /// - Parameter today: only its rates and its version count.
    package mutating func follow(_ lists: ValueLists, today: ValueLists) {
        var mixed = today
        mixed.lists = lists.lists
        let bound = definitions.map { $0.bound(to: mixed) }
        let kept = zip(bound, entries).map { definition, entry in
            guard definition.takesEventsBack, definition.identity != entry.identity else { return entry }
            return self.entry(for: definition, among: [], filling: nil)
        }
        run(bound, kept)
    }
}
