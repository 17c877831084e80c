import Basics
import Detection
import Testing

/// Payments with their decisions, and the outcomes and labels that they get in the end.
private struct Story {
    static let rules = try! RuleProgram(
        yaml: """
            version: 2
            counters:
              paid: {by: user, sum: amount, in: EUR, where: course == went_through, within: 30d}
              declines: {by: device, where: outcome == declined, within: 1d}
              losses: {by: merchant, distinct: user, where: label == fraud and course == went_through, within: 30d}
              gap: {by: user, since: last, where: course == went_through, within: 90d}
              age: {by: device, since: first, where: course != declined, within: 90d}
              failures: {by: user, where: course != went_through, reset: outcome == authorised, within: 7d}
            rules: []
            """)

    private(set) var facts: [PaymentFacts] = []
    private(set) var bare: [PaymentEvent] = []

    /// 180 payments of four customers and of guests, so profiles overflow. Some are retries, and some come late.
    init(seed: UInt64) {
        var random = SeededRandom(seed)
        var seconds: Int64 = 0
        for _ in 0..<180 {
            seconds += 2 * Int64(1 + random.below(random.below(2) == 0 ? 100 : 5_000))
            let last = random.below(3) == 0 ? bare.last : nil
            let amount: Int64 = [0, 1_99, 12_30, 15_00, 480_10][random.below(5)]
            var payment = event(
                user: last?.userKey ?? UInt64(random.below(5)),
                merchant: last?.merchantKey ?? UInt64(1 + random.below(4)),
                amount: last?.amountMinor ?? amount, currency: ["EUR", "SEK"][random.below(2)],
                country: [nil, "DE", "FR", "BR"][random.below(4)], device: last?.deviceKey ?? UInt64(random.below(12)),
                channel: UInt8(random.below(3)), atSeconds: seconds - (random.below(10) == 0 ? 4_001 : 0))
            bare.append(payment)
            payment.outcome = [nil, .authorised, .declined][random.below(3)]
            let rulings: [Ruling] = [.approve, .approve, .review, .block, .challenge, .block.with(.observed)]
            let verdict: Verdict? = [nil, nil, nil, .fraud, .legitimate][random.below(5)]
            facts.append(PaymentFacts(payment, rulings[random.below(6)], verdict: verdict))
        }
    }

    /// - Parameters:
    ///   - tokens: they are a part of the decisions, so the first telling makes them for all.
    ///   - delay: a fact comes up to so many payments late. With 0 an outcome comes with its payment.
    func tell(_ tokens: inout [Token], delay: Int, seed: UInt64) -> Profiles {
        enum Step { case payment, outcome, label }
        var random = SeededRandom(seed)
        var steps: [(turn: Double, step: Step, number: Int)] = []
        for number in facts.indices {
            steps.append((Double(number), .payment, number))
            for step in [Step.outcome, .label] {
                steps.append((Double(number) + 0.5 + Double(delay) * random.nextUnit(), step, number))
            }
        }
        var profiles = Profiles()
        profiles.counters.adopt(Self.rules)
        var known = zip(bare, facts).map { PaymentFacts(delay == 0 ? $1.event : $0, $1.ruling) }
        for (_, step, number) in steps.sorted(by: { $0.turn < $1.turn }) {
            let now = known[number]
            let end = facts[number]
            switch step {
            case .payment:
                if tokens.count == number { tokens.append(profiles.observe(now.event).token) }
                profiles.apply(now.event, tokens[number], now.ruling)
                profiles.count(now.event, now.ruling)
            case .outcome:
                profiles.apply(OutcomeEvent(now, becomes: end.event))
                known[number].event = end.event
            case .label:
                // Sometimes an analyst errs first.
                for verdict in random.below(4) == 0 ? [.legitimate, end.verdict] : [end.verdict] {
                    let label = LabelEvent(
                        payment: now.event, verdict: verdict, previous: known[number].verdict,
                        labelledAtMicroseconds: 0,
                        ruling: now.ruling)
                    profiles.apply(label)
                    profiles.count(label)
                    known[number].verdict = verdict
                }
            }
        }
        return profiles
    }
}

@Suite("The order of outcomes and labels")
struct FactOrderTests {
    /// All that rules and models would see of the payment.
    private func view(_ profiles: Profiles, of payment: PaymentEvent) -> [Double] {
        var profiles = profiles
        let observation = profiles.observe(payment)
        let counts = profiles.count(undecided: payment).values
        let features = [observation.features, observation.modelFeatures].flatMap { $0.withUnsafeValues(Array.init) }
        return counts.map { $0.isNaN ? -1 : $0 } + features.map(Double.init)
    }

    @Test(arguments: UInt64(1)...12)
    func `changes neither profiles nor counters`(seed: UInt64) {
        let story = Story(seed: seed)
        var tokens: [Token] = []
        let prompt = story.tell(&tokens, delay: 0, seed: 0)
        for delay in [1, 8, 28] {
            let late = story.tell(&tokens, delay: delay, seed: seed)
            for key in UInt64(1)...4 {
                #expect(prompt[user: key] != nil && prompt[merchant: key] != nil)
                #expect(late[user: key] == prompt[user: key], "customer \(key), delay \(delay)")
                // Whether a decline is a newcomer's follows from the customer's attempts that are known when it comes.
                guard delay < 28 else { continue }
                #expect(late[merchant: key] == prompt[merchant: key], "merchant \(key), delay \(delay)")
            }
            #expect(story.bare.suffix(40).allSatisfy { view(late, of: $0) == view(prompt, of: $0) }, "delay \(delay)")
        }
    }

    @Test(arguments: UInt64(1)...6)
    func `and neither do the leader's batches, which it can undo`(seed: UInt64) throws {
        var leader = Profiles()
        var follower = leader
        var savepoint: Profiles.Savepoint?
        var pending = PendingUpdates()
        var rulings = [Ruling]()
        var halfway: [UInt8] = []
        for (number, facts) in Story(seed: seed).facts.enumerated() {
            if pending.areDue(before: facts.event) || number == 150 {
                leader.applyDecisions(&pending, exchange(&rulings, with: []))
                #expect(leader.encoded == follower.encoded)
            }
            if number == 150 {
                halfway = leader.encoded
                savepoint = leader.makeSavepoint()
            }
            #expect(view(leader, of: facts.event) == view(follower, of: facts.event))
            leader.applyAttempt(facts.event, leader.observe(facts.event).token, &pending)
            rulings.append(facts.ruling)
            follower.apply(facts.event, nil, facts.ruling)
        }
        leader.applyDecisions(&pending, rulings)
        let decoded = try Profiles(withRecords: leader.encoded)
        #expect(decoded.encoded == follower.encoded)
        #expect(decoded[user: 1] != nil)
        leader.rollBack(to: try #require(savepoint))
        #expect(leader.encoded == halfway)
    }
}
