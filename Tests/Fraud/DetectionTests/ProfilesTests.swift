import Basics
import Detection
import Testing

@Suite struct ProfilesTests {
    private enum Step { case payment(PaymentEvent), label(LabelEvent) }

    /// Payments and labels in no order of their times, of few users and merchants, with relabelling.
    private func history(_ count: Int, seed: UInt64, users: Int = 12, merchants: Int = 9) -> [Step] {
        var random = SeededRandom(seed)
        var payments: [(PaymentEvent, Verdict?)] = []
        return (0..<count).map { step in
            if !payments.isEmpty, random.below(3) == 0 {
                let position = random.below(payments.count)
                let verdict: Verdict = random.below(2) == 0 ? .fraud : .legitimate
                defer { payments[position].1 = verdict }
                return .label(label(payments[position].0, verdict, previous: payments[position].1))
            }
            let payment = event(
                user: UInt64(random.below(users)), merchant: UInt64(random.below(merchants)),
                amount: Int64(random.below(1_000_000)), currency: ["EUR", "USD", "JPY", "SEK", "NOK"][random.below(5)],
                country: [nil, "DE", "FR", "US"][random.below(4)], device: UInt64(random.below(12)),
                channel: UInt8(random.below(7)), atSeconds: Int64(step) * 20_000 + Int64(random.below(500_000)))
            payments.append((payment, nil))
            return .payment(payment)
        }
    }

    private func apply(_ step: Step, into profiles: inout Profiles) {
        switch step {
        case .payment(let payment): profiles.take(payment)
        case .label(let label): profiles.apply(label)
        }
    }

    @Test func undoneIsAsIfNeverApplied() {
        var random = SeededRandom(8)
        let other = history(200, seed: 9)
        var plain = Profiles()
        var undoable = Profiles()
        for step in history(400, seed: 10) {
            apply(step, into: &plain)
            apply(step, into: &undoable)
            let before = undoable.encoded
            let savepoint = undoable.makeSavepoint()
            for _ in 0..<random.below(6) { apply(other.randomElement(using: &random)!, into: &undoable) }
            undoable.rollBack(to: savepoint)
            #expect(undoable.encoded == before)
        }
        #expect(plain.encoded == undoable.encoded)
    }

    @Test func decodedAndAppliedOnIsTheSameAsAppliedThrough() throws {
        var through = Profiles()
        var restored = Profiles()
        for step in history(300, seed: 11) {
            apply(step, into: &through)
            restored = try Profiles(withRecords: restored.encoded)
            apply(step, into: &restored)
        }
        #expect(restored.encoded == through.encoded)
    }

    @Test func aCopyIsNotChangedByWhatIsAppliedAfterIt() {
        var profiles = Profiles()
        for step in history(100, seed: 12) { apply(step, into: &profiles) }
        let copy = profiles
        let before = copy.encoded
        for step in history(100, seed: 13) { apply(step, into: &profiles) }
        #expect(copy.encoded == before)
        #expect(profiles.encoded != before)
    }

    @Test func cutBytesAreMalformed() throws {
        var profiles = Profiles()
        for step in history(60, seed: 14) { apply(step, into: &profiles) }
        let bytes = profiles.encoded
        for count in stride(from: 0, to: bytes.count, by: 23) {
            #expect(throws: MalformedBytes.self) {
                try Profiles(withRecords: Array(bytes.prefix(count)))
            }
        }
    }

    @Test func changedBytesAreMalformedOrGiveProfilesThatGoOn() throws {
        var random = SeededRandom(15)
        var profiles = Profiles()
        let steps = history(200, seed: 16)
        for step in steps { apply(step, into: &profiles) }
        let bytes = profiles.encoded
        var survivors = 0
        for _ in 0..<1000 {
            var changed = bytes
            for _ in 0...random.below(3) { changed[random.below(changed.count)] = UInt8(random.below(256)) }
            guard var restored = try? Profiles(withRecords: changed) else { continue }
            survivors += 1
            for step in steps.prefix(20) {
                apply(step, into: &restored)
                if case .payment(let payment) = step { expectFinite(restored.observe(payment).features) }
            }
        }
        #expect(survivors > 100)
    }

    @Test func noFeatureIsEverInfiniteOrNotANumber() {
        var profiles = Profiles()
        for step in history(2000, seed: 17) {
            if case .payment(let payment) = step { expectFinite(profiles.observe(payment).features) }
            apply(step, into: &profiles)
        }
        var extremes: [PaymentEvent] = []
        for time in [PaymentEvent.occurredAtRange.lowerBound, newYear, PaymentEvent.occurredAtRange.upperBound] {
            for amount in [0, 1, PaymentEvent.maximumAmountMinor] {
                for (currency, exponent): (String, UInt8) in [("IRR", 4), ("KWD", 0), ("EUR", 2)] {
                    extremes.append(
                        PaymentEvent(
                            userKey: 1, merchantKey: 1, amountMinor: amount, currency: CurrencyTag(currency)!,
                            minorUnitExponent: exponent, channel: 255, occurredAtMicroseconds: time))
                }
            }
        }
        for payment in extremes + extremes.reversed() + extremes {
            expectFinite(profiles.observe(payment).features)
            profiles.take(payment)
            profiles.apply(label(payment, .fraud))
        }
    }

    private func expectFinite(_ features: FeatureVector) {
        for feature in Feature.allCases where !features[feature].isFinite || features[feature] < -1 {
            let mayBeNegative = feature == .amountZ || feature == .merchantAmountZ
            if !mayBeNegative || !features[feature].isFinite { Issue.record("\(feature) is \(features[feature])") }
        }
    }

    @Test func observingTwiceGivesTheSameAndChangesNothing() {
        var profiles = Profiles()
        for step in history(100, seed: 18) { apply(step, into: &profiles) }
        let before = profiles.encoded
        let payment = event(user: 3, merchant: 4, atSeconds: 3_000_000)
        let (one, other) = (profiles.observe(payment), profiles.observe(payment))
        #expect(one.token == other.token)
        #expect(Feature.allCases.allSatisfy { one.features[$0] == other.features[$0] })
        #expect(profiles.encoded == before)
    }

    @Test func everyTokenOfAHistoryCountsInItsDigest() {
        let payments = (0..<100).map { event(amount: Int64($0 + 1) * 100, atSeconds: Int64($0) * 5000) }
        let known = profile(payments)
        #expect(known.sequence.count == 100)
        #expect(known.sequence.length == TokenSequence.maximumLength)
        var other = payments
        other[3] = event(amount: 77_00, atSeconds: 3 * 5000)
        #expect(profile(other).sequence.digest != known.sequence.digest)
        var replayed = TokenSequence()
        var profiles = Profiles()
        for payment in payments {
            let token = profiles.observe(payment).token
            #expect(
                TokenSequence.digest(replayed.digest, appending: token)
                    == {
                        replayed.append(token); return replayed.digest
                    }())
            profiles.apply(payment, token)
        }
        #expect(replayed == known.sequence)
    }

    @Test func aProfileTakesTheMemoryThatIsStated() {
        #expect(UserProfile.byteCount <= 3000)
        #expect(MerchantProfile.byteCount <= 1950)
        #expect(MemoryLayout<UserProfile>.size == 8 && MemoryLayout<MerchantProfile>.size == 8)
    }
}
