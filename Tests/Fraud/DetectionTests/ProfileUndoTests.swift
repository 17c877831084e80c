import Basics
import Detection
import Testing

@Suite struct ProfileUndoTests {
    /// Few users, so that all their lists become full. Some payments are late, and some share their time.
    private func payment(_ step: Int, _ random: inout SeededRandom) -> PaymentEvent {
        let countries: [String?] = [nil, "DE", "FR", "US", "IT", "ES", "PL", "SE", "JP"]
        let currency = ["EUR", "USD", "JPY", "SEK", "NOK"][random.below(5)]
        let delay = random.below(5) == 0 ? random.below(400) : 0
        let (user, merchant, device) = (1 + random.below(2), 10 + random.below(45), random.below(12))
        let (amount, hour) = (random.below(4) * 2_500, (400 + step - delay) / 3)
        return event(
            user: UInt64(user), merchant: UInt64(merchant), amount: Int64(amount), currency: currency,
            country: countries[random.below(9)], device: UInt64(device), channel: UInt8(random.below(7)),
            atSeconds: Int64(hour) * 3_600)
    }

    @Test func anUndoRestoresFullProfiles() {
        var random = SeededRandom(41)
        var profiles = Profiles()
        for step in 0..<500 {
            let before = profiles.encoded
            let savepoint = profiles.makeSavepoint()
            for _ in 0..<3 {
                var next = payment(step, &random)
                // For a late one the profiles then forget times.
                if random.below(4) == 0 { next = next.arrived(at: next.occurredAtMicroseconds) }
                var pending = PendingUpdates()
                profiles.applyAttempt(next, profiles.observe(next).token, &pending)
                profiles.applyDecisions(&pending, [random.below(3) == 0 ? Ruling.block : .approve])
            }
            profiles.rollBack(to: savepoint)
            let isRestored = profiles.encoded == before
            #expect(isRestored, "step \(step)")
            profiles.apply(payment(step, &random), nil, random.below(5) == 0 ? Ruling.block : .approve)
        }
        #expect(profiles[user: 1]?.merchantCount == UserProfile.maximumMerchants)
    }
}
