import Basics
import Detection
import Glibc

/// The distributions of the simulation.
extension SeededRandom {
    /// Standard normal (Box and Muller).
    mutating func normal() -> Double {
        (-2 * log(1 - nextUnit())).squareRoot() * cos(2 * .pi * nextUnit())
    }

    mutating func normal(_ mean: Double, _ deviation: Double) -> Double { mean + deviation * normal() }

    mutating func uniform(_ range: ClosedRange<Double>) -> Double {
        range.lowerBound + (range.upperBound - range.lowerBound) * nextUnit()
    }

    mutating func uniform(_ range: ClosedRange<Int>) -> Int { range.lowerBound + next(below: range.count) }

    /// Each order of magnitude is equally likely.
    mutating func wide(_ range: ClosedRange<Double>) -> Double {
        exp(uniform(log(range.lowerBound)...log(range.upperBound)))
    }

    /// A quarter of the frauds is reported within a day, because the issuer warns the user. Most others are reported
    /// within days or weeks, when users read their statements, and one in twenty never. A few genuine payments are
    /// confirmed after a question.
    ///
    /// Returns microseconds, or nil for never.
    mutating func labelDelay(isFraud: Bool) -> Int64? {
        guard isFraud else { return chance(0.03) ? hours(uniform(4.0...72.0)) : nil }
        if chance(0.05) { return nil }
        if chance(0.25) { return hours(uniform(1.0...24.0)) }
        return hours(24 * min(45, 4 * exp(normal(0, 0.8))))
    }

    mutating func chance(_ probability: Double) -> Bool { nextUnit() < probability }

    /// Uses Knuth's product for small means and the normal approximation above 30.
    mutating func poisson(_ mean: Double) -> Int {
        guard mean < 30 else { return max(0, Int(normal(mean, mean.squareRoot()).rounded())) }
        let limit = exp(-mean)
        var product = nextUnit()
        var count = 0
        while product > limit {
            product *= nextUnit()
            count += 1
        }
        return count
    }

    /// A position below `count`. Low positions are more likely, as a few shops have most customers.
    mutating func skewed(below count: Int) -> Int {
        let draw = nextUnit()
        return min(count - 1, Int(Double(count) * draw * draw))
    }

    mutating func element<Element>(of elements: [Element]) -> Element { elements[next(below: elements.count)] }
}
