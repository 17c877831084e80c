import Basics

extension Stage {
    /// The issuer refuses the payment. Returns it with the attempts that follow.
    ///
    /// Most customers try again within minutes, some many times, and a few with a smaller basket. A thief more often
    /// lowers the amount, to find the card's limit. A tester of cards goes on to the next one.
    mutating func decline(_ payment: GeneratedPayment) -> [GeneratedPayment] {
        var attempt = payment
        attempt.isDeclined = true
        var attempts = [attempt]
        let persistence = payment.pattern?.isCardTest == true ? 0 : random.uniform(0.5...1)
        let success = random.uniform(0.1...0.8)
        while attempt.isDeclined, attempts.count < 12, random.chance(persistence) {
            let pause = minutes(random.chance(0.9) ? random.wide(0.3...10) : random.wide(10...900))
            attempt.occurredAtMicroseconds += pause
            attempt.labelledAtMicroseconds? += pause
            if random.chance(payment.isFraud ? 0.3 : 0.07) {
                attempt.amountMinor = max(1, Int64(Double(attempt.amountMinor) * random.uniform(0.3...1)))
            }
            if !payment.isFraud, payment.lookAlike?.isCrowd != true { attempt.lookAlike = .retry }
            attempt.isDeclined = !random.chance(success)
            attempts.append(attempt)
        }
        // Nobody disputes what was never paid.
        for position in attempts.indices where attempts[position].isDeclined {
            attempts[position].labelledAtMicroseconds = nil
        }
        return attempts
    }
}
