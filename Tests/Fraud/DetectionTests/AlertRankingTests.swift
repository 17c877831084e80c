import Basics
import Detection
import Testing

@Suite struct `Ranking by expected loss` {
    /// Payments of one kind, among ordinary ones.
    private struct Kind {
        let share: Double
        let euros: Double
        let probability: Float
        var isAttack = false
    }

    private static let thresholds = DecisionThresholds(review: 0.5, block: 0.9).with(doubtful: 0.1, clear: 0.5)
    private let small = Kind(share: 0.2, euros: 4, probability: 0.35)

    /// The reviews of each kind in 20,000 payments, for which the budget allows 200.
    private func reviews(_ kinds: Kind..., ranking: AlertRanking = .expectedLoss) -> [Int] {
        var budget = AlertBudget()
        var random = SeededRandom(seed: 4)
        var reviews = kinds.map { _ in 0 }
        var features = FeatureVector()
        features[.newDeviceRank] = 1
        let turn = AlertBudget.Turn(.perThousand(10), at: newYear, ranking: ranking)
        for _ in 0..<20_000 {
            let index = kinds.firstIndex { random.nextUnit() < $0.share }
            let kind = index.map { kinds[$0] } ?? Kind(share: 1, euros: 40, probability: 0.0001)
            let size = random.nextUnit()
            features[.amountRank] = kind.euros > 40 ? Float(kind.share * (1 - size)) : 0.5
            var claim = BudgetClaim(
                probability: kind.probability, Self.thresholds, points: .belowBlock)
            if ranking == .expectedLoss {
                claim.rankByExpectedLoss(euros: kind.euros * (1 + size), features, isAttack: kind.isAttack)
            }
            if budget.choose(claim.rank, claim.suspicion, turn).choice.isChosen, let index { reviews[index] += 1 }
        }
        return reviews
    }

    @Test(arguments: [0.12, 0.03] as [Float]) func `gives the reviews to the large payments`(probability: Float) {
        let large = Kind(share: 0.05, euros: 900, probability: probability)
        let counts = reviews(large, small)
        #expect(counts[0] >= 180 && counts[0] + counts[1] <= 208, "\(counts)")
        #expect(reviews(large, small, ranking: .probability)[0] <= 50)
    }

    @Test func `lets a very large payment compete with an ordinary probability`() {
        let huge = Kind(share: 0.002, euros: 50_000, probability: 0.004)
        #expect(reviews(huge, small)[0] >= 28 && reviews(huge)[0] >= 28)
        #expect(reviews(huge, ranking: .probability) == [0])
    }

    @Test func `does not fill the budget of a business without fraud`() {
        #expect(reviews(Kind(share: 0.1, euros: 5_000, probability: 0.001)) == [0])
        #expect(reviews(Kind(share: 0.1, euros: 500_000, probability: 0.001))[0] <= 30)
        #expect(reviews(Kind(share: 0.1, euros: 5_000, probability: 0.02))[0] <= 125)
    }

    @Test func `stops tests of cards`() {
        let usual = Kind(share: 0.05, euros: 100, probability: 0.2)
        #expect(reviews(Kind(share: 0.003, euros: 0, probability: 0.3, isAttack: true), usual)[0] >= 45)
        #expect(reviews(Kind(share: 0.003, euros: 0, probability: 0.3), usual)[0] <= 2)
    }

    @Test func `forgets the ranks by probability`() {
        var budget = AlertBudget()
        let before = AlertBudget.Turn(.standard, at: newYear, ranking: .probability)
        for _ in 0..<100 { _ = budget.choose(AlertRank(rawValue: .max), .ordinary, before) }
        let after = AlertBudget.Turn(.standard, at: newYear, ranking: .expectedLoss)
        #expect(budget.choose(AlertRank(rawValue: 1), .doubtful, after).choice.isChosen)
    }
}
