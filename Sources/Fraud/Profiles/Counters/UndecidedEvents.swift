public import Events

/// Events that the counters which read `decision` can count only after they are judged.
///
/// Judging several events at once costs less. So they wait until the next event could notice: it has one of their keys
/// in such a counter, or it moves that counter's clock. The cells are then the same as on a node that counts one by
/// one.
public struct UndecidedEvents: Sendable {
    private var events: [PlannedEvent] = []
    private var owners: [UInt64] = []

    public init() {}

    /// Whether the decisions are needed before this event, or a label of it, is counted.
    public func areDue(before planned: PlannedEvent, in counters: borrowing Counters) -> Bool {
        guard !events.isEmpty else { return false }
        let event = planned.event
        guard let keys = counters.decisionKeys,
            !counters.entries.contains(where: { $0.counter.isBehind(event.occurredAtMicroseconds) })
        else { return true }
        for step in keys {
            if let key = planned.terms.key(step), owners.contains(key.owner) { return true }
        }
        return event.counterpartyKey != 0 && owners.contains(event.counterpartyKey)
    }

    /// Call this after `Profiles.count(undecided:)`.
    public mutating func append(_ planned: PlannedEvent, in counters: borrowing Counters) {
        guard counters.readDecisions else { return }
        events.append(planned)
        for step in counters.decisionKeys ?? [] {
            if let key = planned.terms.key(step) { owners.append(key.owner) }
        }
    }

    /// - Parameter rulings: one for each event.
    public mutating func count(_ rulings: [Ruling], in profiles: inout Profiles) {
        for (event, ruling) in zip(events, rulings) { profiles.count(ruling, of: event) }
        events.removeAll(keepingCapacity: true)
        owners.removeAll(keepingCapacity: true)
    }
}
