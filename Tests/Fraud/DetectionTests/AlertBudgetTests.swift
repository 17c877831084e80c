import Basics
import Detection
import Testing

/// Payments of several days whose scores are log odds with a long tail, as those of a model on unknown data.
private struct Stream {
    var budget = AlertBudget()
    var random = SeededRandom(seed: 7)
    /// 2026-01-05, a Monday.
    var midnight: Int64 = 1_767_571_200_000_000

    /// Alerts of a day, and the share of them that are among the highest scores of that day.
    mutating func day(_ payments: Int, within limit: AlertLimit, shift: Double = 0) -> (alerts: Int, isHigh: Double) {
        var odds: [Double] = []
        var chosen: [Int] = []
        // Few at night, most in the afternoon.
        let times = (0..<payments).map { _ in max(random.nextUnit(), random.nextUnit()) }.sorted()
        for (number, time) in times.enumerated() {
            let draw = random.nextUnit()
            odds.append(shift - 9 - 1.5 * Mathematics.log2(1 - draw) * 0.6)
            let rank = AlertRank(probability: Mathematics.sigmoid(Float(odds[number])))
            let turn = AlertBudget.Turn(limit, at: midnight + Int64(time * 86_399e6))
            if budget.choose(rank, .doubtful, turn).choice.isChosen { chosen.append(number) }
        }
        midnight += 86_400_000_000
        let highest = Set(odds.indices.sorted { odds[$0] > odds[$1] }.prefix(chosen.count))
        return (chosen.count, Double(chosen.count { highest.contains($0) }) / Double(max(1, chosen.count)))
    }
}

@Suite("The alert budget") struct AlertBudgetTests {
    @Test("keeps each day within 15 % from the first on, also on a day with four times the payments")
    func days() {
        var stream = Stream()
        for volume in [9_500, 9_500, 9_500, 9_500, 38_000, 9_500, 4_000, 9_500] {
            let (alerts, isHigh) = stream.day(volume, within: .perThousand(5))
            let allowed = Double(volume) * 0.005
            #expect(abs(Double(alerts) - allowed) <= 0.15 * allowed, "\(alerts) of \(allowed)")
            #expect(isHigh > 0.75, "\(isHigh)")
        }
    }

    @Test("follows scores that are distributed otherwise, without a flood or a silence")
    func drift() {
        var stream = Stream()
        _ = stream.day(9_500, within: .perThousand(5))
        for shift in [6.0, 6, -3, -3, 0] {
            let (alerts, _) = stream.day(9_500, within: .perThousand(5), shift: shift)
            // 47.5 are allowed, and up to 16 less or more on a day of change.
            #expect(31...64 ~= alerts, "\(alerts) after a shift of \(shift)")
        }
    }

    @Test("keeps to a number for each day, and lets a busy day have a little more")
    func perDay() {
        var stream = Stream()
        _ = stream.day(5_000, within: .perDay(50))
        for volume in [5_000, 5_000, 20_000, 20_000, 10_000, 5_000] {
            let (alerts, _) = stream.day(volume, within: .perDay(50))
            #expect(25...65 ~= alerts, "\(alerts) of \(volume)")
        }
    }

    @Test("chooses at random among payments with equal points")
    func ties() {
        var budget = AlertBudget()
        var chosen: [Int] = []
        for number in 0..<20_000 {
            // One payment in fifty has half a point, more than the budget has room for.
            let points: Float = number.isMultiple(of: 50) ? 0.5 : 0
            let rank = AlertRank(points: points, draw: Float(number * 7_919 % 1_000) / 1_000)
            let turn = AlertBudget.Turn(.perThousand(5), at: Int64(number) * 1_000_000)
            if budget.choose(rank, points > 0 ? .doubtful : .ordinary, turn).choice.isChosen { chosen.append(number) }
        }
        #expect(85...110 ~= chosen.count)
        #expect(chosen.allSatisfy { $0.isMultiple(of: 50) })
    }

    @Test("chooses nothing from a budget of nothing, and everything from one of everything", arguments: [0, 1_000])
    func ends(alerts: Float) {
        var budget = AlertBudget()
        var chosen = 0
        for number in 0..<2_000 {
            let rank = AlertRank(probability: Float(number % 100) / 100)
            if budget.choose(rank, .doubtful, .init(.perThousand(alerts), at: 0)).choice.isChosen { chosen += 1 }
        }
        #expect(chosen == (alerts == 0 ? 0 : 2_000))
    }

    @Test("draws one alert in 50 at random")
    func samples() {
        var budget = AlertBudget()
        var random = SeededRandom(seed: 5)
        var (samples, chosen) = (0, 0)
        for _ in 0..<200_000 {
            let (choice, isSample) = budget.choose(
                AlertRank(probability: Float(random.nextUnit())), draw: Float(random.nextUnit()),
                .init(.perThousand(20), at: 0))
            samples += isSample ? 1 : 0
            chosen += choice.isChosen ? 1 : 0
        }
        #expect(3_950...4_050 ~= chosen && 50...110 ~= samples, "\(samples) of \(chosen)")
    }

    private func outcomes(_ count: Int, _ suspicion: Suspicion, _ turn: AlertBudget.Turn, _ budget: inout AlertBudget)
        -> [AlertChoice.Outcome]
    {
        (0..<count).map {
            let share = Float($0) / Float(count)
            return budget.choose(AlertRank(probability: 0.2 + 0.7 * share), suspicion, draw: share, turn).choice.outcome
        }
    }

    @Test func `is not filled with ordinary payments`() {
        var budget = AlertBudget()
        #expect(Set(outcomes(500, .ordinary, .init(.perThousand(1_000), at: newYear), &budget)) == [.approved])
    }

    @Test func `holds back doubtful payments when it is used up, and never a clear one`() {
        var budget = AlertBudget()
        let turn = AlertBudget.Turn(.standard, at: newYear)
        let held = outcomes(100, .doubtful, turn, &budget).count { $0 == .heldBack }
        #expect(held == 92 && budget.volume.total(.heldBack) == held)
        #expect(Set(outcomes(60, .clear, turn, &budget)) == [.clear] && budget.volume.total(.clear) == 60)
    }

    @Test func `gives faint suspicions half of its room, and holds none of them back`() {
        var (budget, random) = (AlertBudget(), SeededRandom(seed: 2))
        for _ in 0..<40_000 {
            _ = budget.choose(AlertRank(probability: Float(random.nextUnit())), .faint, .init(.standard, at: newYear))
        }
        #expect(70...130 ~= budget.volume.total(.chosen) && budget.volume.total(.heldBack) == 0)
    }

    @Test func `is not spent by old payments`() {
        var budget = AlertBudget()
        let (today, lastWeek) = (AlertBudget.Turn(.standard, at: newYear), newYear - 7 * 86_400_000_000)
        budget.record(.approve, today)
        for turn in [AlertBudget.Turn(.standard, at: newYear, occurredAt: lastWeek), .init(.standard, at: lastWeek)] {
            #expect(outcomes(50, .doubtful, turn, &budget).last == .heldBack)
        }
        #expect(budget.volume.payments == 1)
        #expect(budget.choose(AlertRank(probability: 0.95), .doubtful, today).choice.outcome == .chosen)
    }

    @Test("counts what rules decide and what is blocked apart")
    func volume() {
        var budget = AlertBudget()
        for decision in [Decision.approve, .review, .block, .block] {
            budget.record(decision, .init(.standard, at: 3_600_000_000))
        }
        #expect(DailyVolume.Outcome.allCases.map(budget.volume.total) == [1, 0, 1, 2, 0, 0])
        budget.record(.approve, .init(.standard, at: 30 * 3_600_000_000))
        #expect(DailyVolume.Outcome.allCases.map(budget.volume.total) == [1, 0, 0, 0, 0, 0])
    }

    @Test("reads back from its bytes, and refuses others")
    func bytes() throws {
        var stream = Stream()
        _ = stream.day(20_000, within: .perThousand(5))
        var writer = ByteWriter()
        stream.budget.encode(into: &writer)
        stream.budget.encodeAdditions(into: &writer)
        func read(_ bytes: [UInt8]) throws -> AlertBudget {
            try bytes.withUnsafeBytes { raw in
                var reader = ByteReader(raw)
                var budget = try AlertBudget(from: &reader)
                try budget.decodeAdditions(from: &reader)
                budget.ranking = .standard
                return budget
            }
        }
        #expect(try read(writer.bytes) == stream.budget)
        #expect(throws: MalformedBytes.self) { try read(writer.bytes.dropLast()) }
        var random = SeededRandom(seed: 3)
        for _ in 0..<2_000 {
            var bytes = writer.bytes
            for _ in 0..<3 { bytes[random.next(below: bytes.count)] = UInt8(truncatingIfNeeded: random.next()) }
            // Whatever is read can be used.
            guard var budget = try? read(bytes) else { continue }
            _ = budget.choose(AlertRank(probability: 0.5), .doubtful, .init(.perDay(50), at: stream.midnight))
        }
    }
}
