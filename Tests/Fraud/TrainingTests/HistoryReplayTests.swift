import Basics
import Detection
import Testing
import Training

@Suite struct `The counters of a training` {
    /// Four declined payments of one customer, who is listed after the second.
    private struct Story: HistorySource {
        let isFromFile: Bool
        let today: ValueLists
        var position = 0

        var fraction: Double? { nil }
        var lists: ValueLists? { position < 3 ? ValueLists() : today }

        mutating func next() -> HistoryItem? {
            position += 1
            guard position <= 5 else { return nil }
            guard position != 3 else { return .listsChanged }
            let event = PaymentEvent(
                userKey: 7, merchantKey: 1, amountMinor: 100, currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                occurredAtMicroseconds: 20_000 * CalendarDay.microseconds + Int64(position))
            return .payment(event.with(.declined, code: nil), number: position)
        }
    }

    @Test(arguments: [
        ("outcome == declined", true, [0.0, 1, 2, 3]), ("outcome == declined", false, [1, 2, 3, 4]),
        ("course == declined", true, [0, 1, 2, 3]), ("not known(outcome)", true, [1, 1, 1, 1]),
        ("user in list thieves", true, [0, 0, 1, 2]), ("not (user in list thieves)", true, [1, 2, 2, 2]),
        ("outcome == declined and not (user in list thieves)", true, [0, 1, 0, 0]),
    ])
    func `know only what was known at the decision`(filter: String, isFromFile: Bool, right: [Double]) throws {
        let rules = try RuleProgram(
            yaml: "rules: []\nlists: {thieves: user}\ncounters: {seen: {by: user, where: '\(filter)', within: 1d}}")
        var today = ValueLists()
        _ = try today.apply(.create(name: "thieves", kind: .user))
        _ = try today.apply(.add(keys: [7], to: "thieves"))
        var story = Story(isFromFile: isFromFile, today: today)
        var replay = HistoryReplay(rules: rules, lists: today)
        var counts: [Double] = []
        try replay.run(&story, payment: { counts += $0.observation.counts.values })
        #expect(counts == right)
    }
}
