import Basics
import Detection

/// A simulated team. It decides alerts in their order until the day's capacity is used up, and sometimes errs.
package struct Analysts: Sendable {
    /// From an alert to its verdict.
    package var hours = 24
    package var verdictsPerDay = Int.max
    package var errorShare = 0.0
    private var verdictsToday = 0

    package init() {}

    mutating func beginDay() { verdictsToday = 0 }

    /// Nil if nobody has time for the alert.
    mutating func verdict(on number: Int, isFraud: Bool) -> Verdict? {
        guard verdictsToday < verdictsPerDay else { return nil }
        verdictsToday += 1
        // Two runs that are compared get the same verdict on the same payment.
        var random = SeededRandom(seed: UInt64(number), stream: 0xA7)
        let errs = random.nextUnit() < errorShare
        return isFraud != errs ? .fraud : .legitimate
    }
}
