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
        if let place = indexes["kronor"], counters.entries[place].isExact(at: now) {
            try recountKronor(at: place, now: now, state)
        }
    }

    /// Each payment without an outcome must count at the rate of its time, whatever was taken back or filled since.
    private func recountKronor(at place: Int, now: Int64, _ state: LedgerState) throws(Violation) {
        let history = state.registry.valueLists.rateHistory
        let slot = 90 * SimulatedTime.day / 60
        for user in LedgerClients.userKeys {
            let own = payments.values.filter { $0.user == user && now / slot - $0.occurredAt / slot <= 60 }
            // See `RateHistory` for this exception.
            let isAhead = own.contains { payment in
                history.periods.map(\.startMicroseconds).contains {
                    payment.acceptedAt < $0 && $0 <= payment.occurredAt
                }
            }
            guard !isAhead else { continue }
            let expected = own.filter { $0.outcome == nil }.reduce(0) { sum, payment in
                sum + (payment.euros ?? 0) * history.rates(at: payment.occurredAt).unitsPerEuro(CurrencyTag("SEK")!)
            }
            if expected > 0, history.periods.count > 1 { count(Counted.converted) }
            // A counter keeps a sum in ten-thousandths.
            let found = state.profiles.value(ofCounter: place, for: user, at: now) / 10_000
            try require(
                abs(found - expected) < 0.01, "counters: the sum in kronor is \(found), and must be \(expected)")
        }
    }
}
