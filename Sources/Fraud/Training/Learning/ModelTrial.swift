/// The victims that two models find when each stops the same number of good payments, and how much of the difference
/// may be chance.
///
/// A victim counts once, however many payments the thief made, and so does a day's attack by a crowd. A small business has
/// a handful of alerts, so the counts are means over all numbers of good payments up to twice the budget, or up to the
/// number of victims if that is more.
package struct ModelTrial: Sendable, CustomStringConvertible {
    package struct Payment {
        /// Nil for a good payment.
        let victim: UInt64?
        /// How many payments it counts for.
        let weight: Float

        package init(victim: UInt64?, weight: Float) {
            self.victim = victim
            self.weight = weight
        }
    }

    private static let leastVictims = 8.0

    package private(set) var victims = 0.0
    package private(set) var found = 0.0
    package private(set) var foundByRival = 0.0
    /// The standard error of the difference.
    private var error = 0.0
    /// One of about 20 equally good models leads by 1.65 standard errors. That is enough between two of a cluster's own
    /// models. Other trials are held again and again on nearly the same payments, and need more.
    package var isStrict = true

    /// - Parameter share: the budget's, of all payments.
    package init(_ payments: [Payment], scores: [Float], rivalScores: [Float], share: Double) {
        let thefts = Self.thefts(in: payments)
        var weights = payments.map { Double($0.weight) }
        let budget = share * weights.reduce(0, +)
        for theft in thefts {
            for place in theft { weights[place] /= Double(theft.count) }
        }
        victims = thefts.joined().reduce(0) { $0 + weights[$1] }
        let most = max(2 * budget, victims, 1)
        let own = Self.effects(payments, weights, scores, most: most)
        let rival = Self.effects(payments, weights, rivalScores, most: most)
        found = thefts.joined().reduce(0) { $0 + own[$1] }
        foundByRival = thefts.joined().reduce(0) { $0 + rival[$1] }
        let differences =
            thefts.map { $0.reduce(0) { $0 + own[$1] - rival[$1] } }
            + payments.indices.filter { payments[$0].victim == nil }.map { own[$0] - rival[$0] }
        // One victim more or less is always chance.
        error = differences.reduce(1) { $0 + $1 * $1 }.squareRoot()
    }

    /// Nil if there are enough victims for a trial.
    static func shortage(in payments: [Payment]) -> String? {
        let victims = thefts(in: payments).map { theft in
            theft.reduce(0) { $0 + Double(payments[$1].weight) } / Double(theft.count)
        }
        return shortage(ofVictims: victims.reduce(0, +))
    }

    private static func shortage(ofVictims victims: Double) -> String? {
        victims < leastVictims ? "\(Int(victims)) victims to compare models by; it takes \(Int(leastVictims))" : nil
    }

    /// The positions of each victim's payments.
    private static func thefts(in payments: [Payment]) -> [[Int]] {
        let frauds = payments.indices.filter { payments[$0].victim != nil && payments[$0].weight > 0 }
        return Dictionary(grouping: frauds) { payments[$0].victim }.values.sorted { $0[0] < $1[0] }
    }

    /// For a fraud, how much of it the model finds. For a good payment, how many victims it displaces.
    private static func effects(_ payments: [Payment], _ weights: [Double], _ scores: [Float], most: Double) -> [Double]
    {
        // At equal scores the good payments come first.
        func rank(_ place: Int) -> (Float, Int) { (scores[place], payments[place].victim == nil ? 1 : 0) }
        var effects = [Double](repeating: 0, count: payments.count)
        var good = 0.0
        var reached: [Int] = []
        for place in payments.indices.sorted(by: { rank($0) > rank($1) }) where good < most {
            reached.append(place)
            if payments[place].victim == nil {
                good += weights[place]
            } else {
                effects[place] = weights[place] * (1 - good / most)
            }
        }
        var victimsBelow = 0.0
        for place in reached.reversed() {
            if payments[place].victim == nil {
                effects[place] = victimsBelow * weights[place] / most
            } else {
                victimsBelow += weights[place]
            }
        }
        return effects
    }

    private var leadByChance: Double { (isStrict ? 2.5 : 1.65) * error }
    package var isWon: Bool { victims >= Self.leastVictims && found - foundByRival > leadByChance }
    package var isLost: Bool { victims >= Self.leastVictims && foundByRival - found > leadByChance }

    package var description: String {
        if let shortage = Self.shortage(ofVictims: victims) { return shortage }
        func short(_ number: Double) -> Double { (number * 10).rounded() / 10 }
        return "it finds \(short(found)) of \(Int(victims.rounded())) victims instead of \(short(foundByRival)) "
            + "for as many good payments stopped, and chance explains \(short(leadByChance))"
    }
}
