internal import Basics
internal import Detection
internal import Ledger

/// Counters in the model.
extension LedgerModel {
    /// A counter that calls itself exact must have the stored payments of its window, whenever it began.
    func recount(_ state: LedgerState) throws(Violation) {
        let counters = state.profiles.counters
        // Counters keep payments that have expired, and those of an undo until its end.
        guard !hasExpired, state.importUndo == nil, let now = payments.values.map(\.occurredAt).max() else { return }
        let filters: [(name: String, isMeant: (Payment) -> Bool)] = [
            ("events", { _ in true }), ("declines", { $0.outcome == .declined }),
            ("frauds", { $0.label?.verdict == .fraud }), ("carried", { $0.outcome == .authorised }),
            ("failed_frauds", { $0.label?.verdict == .fraud && $0.details["fields.cvc"] == "fail" }),
        ]
        let slot = 90 * SimulatedTime.day / 60
        var indexes = state.registry.program.counterNames
        indexes["carried"] = state.profiles.counters.index(of: SimulatedModels.counter)
        for (name, isMeant) in filters {
            guard let place = indexes[name], counters.entries[place].isExact(at: now)
            else { continue }
            count(name == "carried" ? Counted.carried : Counted.recounted)
            for user in LedgerClients.userKeys {
                let own = payments.values.count {
                    $0.user == user && now / slot - $0.occurredAt / slot <= 60 && isMeant($0)
                }
                try require(
                    state.profiles.value(ofCounter: place, for: user, at: now), is: Double(own),
                    "counters: the count of \(name)")
            }
        }
    }
}
