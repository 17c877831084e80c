import Basics
import Detection
import Ledger
import Raft
import Security
import TestSupport
import Testing

@Suite struct CounterTests {
    private struct Event {
        let record: ProposedRecord
        let user, card, cents: Int
        var decision: Decision?
        var outcome: PaymentOutcome?
        var label: Verdict?

        var time: Int64 { record.occurredAtMicroseconds }
    }

    /// A rule that shows the value of an expression as its reason.
    private static func showing(_ expression: String, counters: String = "") -> String {
        """
        fields: {card: id}
        counters: {\(counters)}
        rules: [{id: shown, when: "true", points: 0, reason: "is {\(expression)}."}]
        """
    }

    @Test(
        "equal a plain recount, with late and repeated events, outcomes, labels, undos and checkpoints",
        arguments: seeds(8) as [UInt64])
    func recount(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let minutes = [1, 10, 60, 1_440, 129_600][random.below(5)]
        let (window, slot) = (Int64(minutes) * 60_000_000, Int64(minutes) * 1_000_000)
        let definitions = [
            "by: user", "by: [fields.card, user]", "by: user, sum: amount, in: EUR, where: amount > 3",
            "by: user, distinct: fields.card", "by: user, distinct: fields.card, where: not known(outcome)",
            "by: user, sum: amount, in: EUR, where: label == fraud", "by: user, where: outcome == declined",
            "by: user, where: decision == block", "by: user, sum: amount, in: EUR, reset: outcome == authorised",
            "by: user, since: first", "by: user, since: last", "by: user, last: amount, in: EUR",
        ]
        let counters = definitions.enumerated().map { "c\($0): {\($1), within: \(minutes)m}" }.joined(separator: ", ")
        let business = try Business(
            "fields: {card: id}\ncounters: {\(counters)}\nrules: [{id: large, when: amount > 8, decision: block}]")
        var events: [Event] = []
        for step in 0..<300 {
            business.now += 1_000 * Int64(1 + random.below(Int(slot / 1_000) * [1, 1, 4, 30][random.below(4)]))
            let delay = random.below(4) == 0 ? random.below(Int(min(3 * window, 259_200_000_000) / 1_000)) : 0
            let (user, card, cents) = (random.below(2), random.below(9), random.below(1_000))
            var payment = try business.transaction("user_id=u\(user) .card=c\(card) amount=\(cents)e-2")
            payment.occurredAtMicroseconds -= 1_000 * Int64(delay)
            var new = Event(record: business.record(payment), user: user, card: card, cents: cents)

            var probe = business.follower.profiles
            var bodies = BodyReader(sealer: business.ledger.sealer, readsTexts: true)
            let counts = probe.count(
                undecided: try bodies.event(new.record.id, new.record.userKey, new.record.body, group: 0))
            let own = (events + [new]).filter { $0.user == user && 0...60 ~= new.time / slot - $0.time / slot }
            func sum(_ events: [Event]) -> Double { Double(events.reduce(0) { $0 + $1.cents }) / 100 }
            let exact = own.filter { 0...window ~= new.time - $0.time }
            let reset = exact.filter { $0.outcome == .authorised }.map(\.time).max() ?? 0
            let expected: [Double] = [
                Double(own.count), Double(own.count { $0.card == card }), sum(own.filter { $0.cents > 300 }),
                Double(Set(own.map(\.card)).count), Double(Set(own.filter { $0.outcome == nil }.map(\.card)).count),
                sum(own.filter { $0.label == .fraud }), Double(own.count { $0.outcome == .declined }),
                Double(own.count { $0.decision == .block }), sum(exact.filter { $0.time > reset }),
            ]
            try #require(counts.values.prefix(9).map { ($0 * 100).rounded() / 100 } == expected, "step \(step)")
            let earlier = own.dropLast().filter { $0.time <= new.time }.sorted { $0.time < $1.time }
            if let first = earlier.first, let last = earlier.last {
                try #require(counts.values[9] == Double((new.time - first.time) / 1_000) / 1_000)
                let error = counts.values[10] - Double((new.time - last.time) / 1_000) / 1_000
                let isNewest = earlier.count == own.count - 1
                try #require(isNewest ? error == 0 && counts.values[11] == sum([last]) : 0..<Double(minutes) ~= error)
            } else {
                try #require(counts.values[9...].allSatisfy { $0.isNaN })
            }
            try #require(counts.inexact.isEmpty, "step \(step)")

            let lost = try business.ledger.propose(
                [business.ledger.group([new.record])], &business.leader, now: business.now)
            business.leader.undo(try #require(lost.undo))
            new.decision = cents > 800 ? .block : .approve
            events.append(new)
            let place = events.count - 1 - random.below(min(events.count, 30))
            try business.post([new.record, events[place].record])
            if random.below(2) == 0 {
                let outcome = PaymentOutcome.allCases[random.below(2)]
                try business.report(outcome, of: events[place].record.id)
                events[place].outcome = events[place].outcome ?? outcome
            } else {
                events[place].label = Verdict.allCases[random.below(2)]
                try business.label(events[place].label!, events[place].record.id)
            }
            guard step % 100 == 50 else { continue }
            business.follower = try LedgerState(
                decoding: business.follower.encode(), configuration: LedgerConfiguration())
        }
        #expect(business.agrees)
    }

    @Test(
        "give the true number",
        arguments: [
            ("count_1h", "80x; +10m", "81"), ("sum_1h", "80x; +10m", "1,620"), ("count_1h", "80x; +62m", "1"),
            ("count_1h", "5x; +7m 40x; late=6m", "6"), ("count_1h", "40x; 50x late=5h", "50"),
            ("count_1h", "40x amount=0; 1x", "41"), ("count_1h", "3x; 5x kind=refund; kind=login", "3"),
            ("count_24h", "+23h 80x; +23h", "81"), ("count_24h", "1x; +1445m", "1"),
            ("count_7d", "+23h 80x; +167h", "81"),
            ("distinct_merchants_24h", "70x merchant=m#", "70"),
            ("merchant_count_1h", "1x; 31x user_id=u# late=3h", "31"),
            ("counters.cards", "900x .card=c#; 300x .card=c#", "900"),
            ("counters.cards", "user_id= .card=c", "unknown"),
            ("counters.spent", "3x currency=IDR amount=0.10", "0.30 IDR"),
        ])
    func trueNumbers(expression: String, story: String, value: String) throws {
        let counters =
            "cards: {by: user, distinct: fields.card, within: 1h}, spent: {by: user, sum: amount, in: IDR, within: 1h}"
        let shown = expression.hasPrefix("counters.") ? expression : expression + "|number"
        let business = try Business(Self.showing(shown, counters: counters))
        let reasons = try business.tell(story).reasons
        #expect(reasons.contains("is \(value).") && !reasons.contains("no_exact_count"), "\(reasons)")
        #expect(business.agrees)
    }

    @Test func `of the first language sum in the currency of the present event, at rough rates`() throws {
        let rules = Self.showing("counters.spent", counters: "spent: {by: user, sum: amount, within: 1h}")
        let business = try Business(rules, version: .v0_5)
        #expect(try business.tell("currency=JPY amount=1600; amount=5").reasons.contains("is 15.00 EUR."))
    }

    @Test(
        "lose an erased customer's own cells at once, and all others some days after the window",
        arguments: [ClusterVersion.previous, .latest])
    func forgetting(version: ClusterVersion) throws {
        let counters =
            "own: {by: [merchant, user], distinct: fields.card, within: 1d}, card: {by: fields.card, within: 1d}"
        let business = try Business(Self.showing("counters.card", counters: counters), version: version)
        func cells() -> [Int] { business.follower.profiles.counters.entries.map(\.counter.cellCount) }
        try business.tell("2x user_id=u# .card=c#")
        #expect(cells() == [4, 2])
        let user = business.ledger.blindIndex.index("u1", in: .user)
        try business.change(PrivacyChange.erase(request: 1, userKeys: [user], payments: 1, unread: []))
        #expect(cells() == [2, 2])
        try business.sweep()
        try business.tell("+7d")
        try business.sweep()
        #expect(cells() == [0, 0])
        let reasons = try business.tell("3x .card=c1 late=7d").reasons
        #expect(reasons.contains("is 3.") && reasons.contains("no_exact_count"), "\(reasons)")
    }

    @Test("keep their content under another name, and begin again with another definition")
    func identity() throws {
        let business = try Business(Self.showing("counters.a", counters: "a: {by: user, where: amount>1, within: 60m}"))
        try business.tell("3x")
        try business.put(Self.showing("counters.b", counters: "b: {within: 1h, where: amount > 1, by: user}"))
        #expect(try business.tell("1x").reasons.contains("is 4."))
        try business.put(Self.showing("counters.b", counters: "b: {within: 1h, where: amount > 2, by: user}"))
        #expect(try business.tell("1x").reasons.contains("b may lack events"))
    }
}
