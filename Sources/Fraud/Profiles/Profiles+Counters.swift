public import Events

/// Counters keep their cells in the records, so that a payment reads and writes each of its keys once.
extension Profiles {
    /// Counts an event that is to be judged. `count(_:of:)` must follow if `Counters.readDecisions` is true.
    public mutating func count(undecided event: PlannedEvent) -> Counts {
        counters.count(undecided: event, in: &records)
    }

    /// Adds an event that was counted as undecided to the counters that read the decision.
    public mutating func count(_ ruling: Ruling, of event: PlannedEvent) {
        counters.count(ruling, of: event, in: &records)
    }

    /// Counts an event that was judged, with the same effect as the two steps above.
    public mutating func count(_ event: PlannedEvent, _ ruling: Ruling) { counters.count(event, ruling, in: &records) }

    // These three overloads plan the event first.
    public mutating func count(undecided event: PaymentEvent) -> Counts { count(undecided: counters.plan(event)) }
    public mutating func count(_ ruling: Ruling, of event: PaymentEvent) { count(ruling, of: counters.plan(event)) }
    public mutating func count(_ event: PaymentEvent, _ ruling: Ruling) { count(counters.plan(event), ruling) }

    public mutating func count(_ label: LabelEvent) { counters.count(label, in: &records) }

    public mutating func count(_ outcome: OutcomeEvent) { counters.count(outcome, in: &records) }

    /// Adds stored history to the counters that lack it. A step that is applied twice counts once.
    public mutating func fill(_ step: FillStep, with parts: [FillPart]) {
        counters.fill(step, with: parts, in: &records)
    }

    /// What a counter with a single key holds for the window that ends at this time.
    package func value(ofCounter index: Int, for key: UInt64, at time: Int64) -> Double {
        counters.value(at: index, of: key, at: time, in: records)
    }
}
