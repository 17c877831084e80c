import Basics
import Detection
import TestSupport
import Testing

/// One customer with so many events that the cells are spread over records, and groups of events are split.
@Suite struct BusyKeyTests {
    static let rules = """
        version: 2
        counters:
          shops: {by: user, distinct: merchant, where: not known(outcome), within: 1h}
          tries: {by: user, where: not known(outcome), reset: outcome == authorised, within: 1h}
          tried: {by: user, sum: amount, in: EUR, where: not known(outcome), reset: outcome == authorised, within: 1h}
          age: {by: user, since: first, where: not known(outcome), within: 1h}
          gap: {by: user, since: last, where: not known(outcome), within: 1h}
        rules: []
        """
    private static let minute: Int64 = 60_000_000

    private func payment(at time: Int64, _ random: inout SeededRandom) -> PaymentEvent {
        PaymentEvent(
            userKey: 1, merchantKey: UInt64(1 + random.below(300)), amountMinor: Int64(100 * random.below(50)),
            currency: CurrencyTag("EUR")!, minorUnitExponent: 2, channel: 0, occurredAtMicroseconds: time)
    }

    /// The values for the last event, with -1 for none.
    private func recount(_ events: [PaymentEvent]) -> [Double] {
        let now = events[events.count - 1].occurredAtMicroseconds
        var shops = Set<UInt64>()
        var open: [(time: Int64, euros: Int64)] = []
        var reset: Int64 = 0
        for event in events {
            let time = event.occurredAtMicroseconds
            let slots = now / Self.minute - time / Self.minute
            if event.outcome == nil, slots >= 0, slots <= 60 { shops.insert(event.merchantKey) }
            guard time <= now, time >= now - 60 * Self.minute else { continue }
            if event.outcome == nil { open.append((time, event.amountMinor / 100)) }
            if event.outcome == .authorised { reset = max(reset, time) }
        }
        func seconds(since time: Int64?) -> Double { time.map { Double((now - $0) / 1_000) / 1_000 } ?? -1 }
        let tries = open.filter { $0.time > reset }.map { Double($0.euros) }
        let earlier = open.dropLast().map { $0.time }
        return [
            Double(shops.count), Double(tries.count), tries.reduce(0, +), seconds(since: earlier.min()),
            seconds(since: earlier.max()),
        ]
    }

    @Test(arguments: seeds(3) as [UInt64])
    func `count as a plain list does, in small records`(seed: UInt64) throws {
        var random = SeededRandom(seed)
        var profiles = Profiles()
        profiles.counters.adopt(try RuleProgram(yaml: Self.rules))
        var events: [PaymentEvent] = []
        var now = newYear + Int64(random.below(1 << 32))
        for step in 0..<1_000 {
            // Bursts split groups several levels deep. Then the window's start passes through them.
            now +=
                step == 600
                ? 45 * Self.minute : Int64(random.below([40, 5_000_000, 50_000, 9_000_000, 300_000][step / 200]))
            let past = events.randomElement(using: &random)?.occurredAtMicroseconds ?? now
            let time = [past, min(past + 60 * Self.minute, now), now][min(random.below(12), 2)]
            events.append(payment(at: time, &random))
            let counts = profiles.count(undecided: events[step])
            try #require(counts.values.map { $0.isNaN ? -1 : $0 } == recount(events), "step \(step)")
            try #require(counts.inexact.isEmpty)

            let index = step - random.below(min(step + 1, [3, 1_000][random.below(2)]))
            guard random.below(3) == 0, events[index].outcome == nil else { continue }
            let before = PaymentFacts(events[index], .approve)
            events[index].outcome = random.below(80) == 0 ? .authorised : .declined
            profiles.count(OutcomeEvent(before, becomes: events[index]))
        }
        try profiles.records[shard: RecordKey(.user, 1).shard].scan { _, bytes in
            #expect(bytes.count < 4_000)
            return true
        }
        profiles.removeUsers([1])
        #expect(profiles.cellCount == 0 && profiles.records.encoded.isEmpty)
    }
}
