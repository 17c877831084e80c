import Detection
import Testing
import Training

private struct ListedHistory: HistorySource {
    var items: ArraySlice<HistoryItem>
    var fraction: Double? { nil }

    mutating func next() -> HistoryItem? { items.popFirst() }
}

@Suite struct `Training after a label was taken back` {
    private func payment(hour: Int64) -> PaymentEvent {
        PaymentEvent(
            userKey: 1, merchantKey: 1, amountMinor: 2_000, currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
            occurredAtMicroseconds: (480_000 + hour) * 3_600_000_000)
    }

    /// The label of a payment with these verdicts, and whether its merchant is still new at the customer's next one.
    private func learn(_ ruling: Ruling, _ verdicts: [Verdict?]) throws -> (
        label: TrainingSequence.Label, isNew: Float
    ) {
        let first = payment(hour: 0)
        var source = ListedHistory(items: [.payment(first, number: 0, ruling: ruling)])
        var previous: Verdict?
        for verdict in verdicts {
            let label = LabelEvent(
                payment: first, verdict: verdict, previous: previous,
                labelledAtMicroseconds: first.occurredAtMicroseconds, ruling: ruling)
            source.items.append(.label(label, number: 0))
            previous = verdict
        }
        source.items.append(.payment(payment(hour: 1), number: 1))
        var replay = TrainingReplay()
        var samples = TrainingSamples(rules: .standard, lists: ValueLists())
        var isNew: Float = 0
        try replay.run(
            &source,
            payment: { visit in
                samples.append(visit)
                isNew = visit.observation.features[.merchantIsNew]
            }, label: { samples.label($1, $0.verdict) })
        return (samples.labels[0], isNew)
    }

    @Test(arguments: Verdict.allCases)
    func `sees the payment unlabelled, and as a habit unless it was blocked`(verdict: Verdict) throws {
        #expect(try learn(.approve, []).isNew != learn(.block, []).isNew)
        for decision in [Ruling.approve, .block] {
            let (never, withdrawn) = (try learn(decision, []), try learn(decision, [verdict, nil]))
            #expect(try learn(decision, [verdict]).label != .unknown)
            #expect(never.label == .unknown && withdrawn.label == .unknown)
            #expect(withdrawn.isNew == never.isNew)
        }
    }
}
