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
        var replay = TrainingReplay(rules: rules, lists: today)
        var counts: [Double] = []
        try replay.run(&story, payment: { counts += $0.observation.counts.values })
        #expect(counts == right)
    }
}

@Suite struct `An erasure in a training` {
    /// Three payments of one customer, who is erased before the third.
    private struct Story: HistorySource {
        var position = 0

        var fraction: Double? { nil }
        var erasedUsers: [UInt64] { position == 3 ? [7] : [] }

        mutating func next() -> HistoryItem? {
            position += 1
            guard position <= 3 else { return nil }
            let event = PaymentEvent(
                userKey: 7, merchantKey: 1, amountMinor: 100, currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                occurredAtMicroseconds: 20_000 * CalendarDay.microseconds + Int64(position) * 3_600_000_000)
            return .payment(event, number: position)
        }
    }

    @Test func `makes a new customer from its place on`() throws {
        var story = Story()
        var replay = TrainingReplay()
        var gaps: [Float] = []
        try replay.run(&story, payment: { gaps.append($0.observation.features[.gapSeconds]) })
        #expect(gaps == [FeatureVector.unknown, 3_600, FeatureVector.unknown])
    }
}
