import Basics
import Testing
import Training

@Suite struct `A trial of two models` {
    private let good = [ModelTrial.Payment](repeating: .init(victim: nil, weight: 1), count: 1_000)

    /// One model finds all frauds of these victims, and the other none. Both miss ten more.
    private func trial(victims: [UInt64]) -> ModelTrial {
        let payments = (victims + (100..<110)).map { ModelTrial.Payment(victim: $0, weight: 1) } + good
        return ModelTrial(
            payments, scores: payments.indices.map { $0 < victims.count ? 1 : 0 }, rivalScores: payments.map { _ in 0 },
            share: 0.005)
    }

    @Test func `is not decided by one victim's many payments`() {
        let burst = trial(victims: Array(repeating: 1, count: 32))
        #expect(!burst.isWon && burst.found == 1 && burst.victims == 11)
        #expect(!trial(victims: Array(1...7)).isWon)
        #expect(trial(victims: Array(1...8)).isWon)
    }

    @Test(arguments: [(3, false), (4, true)])
    func `asks less of a successor to a cluster's own model`(lead: UInt64, wins: Bool) {
        var trial = trial(victims: Array(1...lead))
        trial.isStrict = false
        #expect(trial.isWon == wins)
    }

    @Test(arguments: [(0.0, 0...8), (0.4, 190...200)])
    func `is seldom won by chance, and nearly always by a better model`(lead: Double, wins: ClosedRange<Int>) {
        var random = SeededRandom(seed: 3)
        let payments = (0..<100).map { ModelTrial.Payment(victim: $0, weight: 1) } + good
        func scores(skill: Double) -> [Float] {
            payments.indices.map { Float(random.nextUnit() + ($0 < 100 ? skill : 0)) }
        }
        let trials = (0..<200).map { _ in
            ModelTrial(payments, scores: scores(skill: 0.3 + lead), rivalScores: scores(skill: 0.3), share: 0.005)
        }
        #expect(wins ~= trials.count(where: \.isWon))
        #expect(trials.count(where: \.isLost) <= 8)
    }
}
