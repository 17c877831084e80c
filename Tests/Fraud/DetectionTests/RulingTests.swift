import Basics
import Detection
import Foundation
import TestSupport
import Testing

@Suite("What the application does, and whether a person looks")
struct RulingTests {
    private static let shipped = try! DetectionModel(
        decoding: Array(Data(contentsOf: repositoryRoot.appending(path: "cluster/models/default.model"))))

    /// - Parameter rules: each without its id and its braces.
    private func detector(_ rules: [String], version: Int = 2, model: DetectionModel? = nil) throws -> Detector {
        let list = rules.enumerated().map { "{id: r\($0), \($1)}" }.joined(separator: ", ")
        let program = try RuleProgram(yaml: "version: \(version)\nrules: [\(list)]", source: .stored(in: .v0_5))
        return Detector(model: model, rules: program, lists: ValueLists(), cacheCapacity: 10)
    }

    private func ruling(
        by detector: Detector, of payment: PaymentEvent = event(), after profiles: Profiles = Profiles(),
        mode: Ruling.Mode = .enforced, terms: AlertTerms? = nil
    ) -> Ruling {
        var profiles = profiles
        var budget = AlertBudget()
        var result = Ruling.approve
        _ = profiles.stage(profiles.counters.plan(payment)) { detector.stage(payment, $0, history: $1) }
        detector.assessStaged(&budget, terms, mode: mode) { assessment in
            result = assessment.ruling
            #expect(result == Ruling(result.decision) { assessment.reasons.contains($0.reason) })
        }
        return result
    }

    /// Whatever the payment, the model alone would decide this.
    private func model(that decision: String) -> DetectionModel {
        let always = Float.leastNormalMagnitude
        return Self.shipped.with(
            DecisionThresholds(review: decision == "approve" ? 2 : always, block: decision == "block" ? always : 2))
    }

    @Test func `reviews one payment at a merchant that the model has shut out for three days`() throws {
        func rulings(by detector: Detector, hasFraud: Bool = true) -> [Ruling] {
            var profiles = Profiles()
            profiles.apply(event())
            if hasFraud { profiles.confirm(event()) }
            return [24, 48, 120, 144, 145, 168].map { (hour: Int64) in
                let payment = event(user: UInt64(hour), atSeconds: 3_600 * hour)
                let result = ruling(by: detector, of: payment, after: profiles)
                profiles.apply(payment, nil, result)
                return result
            }
        }
        let byModel = try detector([], model: model(that: "block"))
        #expect(rulings(by: byModel) == [.block, .block, .block, .review, .block, .block])
        #expect(rulings(by: byModel, hasFraud: false).allSatisfy { $0 == .block })
        let byRule = try detector(["when: 'true', decision: block"], model: model(that: "block"))
        #expect(rulings(by: byRule).allSatisfy { $0 == .block })
    }

    /// - Parameter fired: the decisions of the rules that fire.
    /// - Returns: the rulings if the score alone approves, reviews and blocks, as in "review, alert".
    private func rulingsByScore(_ fired: [String], hasModel: Bool = true) throws -> [String] {
        let rules = fired.map { "when: 'true', decision: \($0)" }
        return try [("approve", 0.1), ("review", 0.6), ("block", 0.9)].map { (score: String, points: Double) in
            let byModel = try detector(rules, model: model(that: score))
            let byPoints = try detector(rules + ["when: 'true', points: \(points)"])
            let result = ruling(by: hasModel ? byModel : byPoints)
            return result.decision.name + (result.isAlert ? ", alert" : "")
        }
    }

    @Test(arguments: [true, false]) func `combines the rules' decisions with the score`(hasModel: Bool) throws {
        func rulings(_ fired: String...) throws -> [String] { try rulingsByScore(fired, hasModel: hasModel) }
        #expect(try rulings() == ["approve", "review, alert", "block, alert"])
        #expect(try rulings("review") == ["review, alert", "review, alert", "block, alert"])
        #expect(try rulings("challenge") == ["challenge", "challenge, alert", "block, alert"])
        #expect(try rulings("review", "challenge") == ["challenge, alert", "challenge, alert", "block, alert"])
        #expect(try rulings("block") == ["block, alert", "block, alert", "block, alert"])
        #expect(try rulings("approve") == ["approve", "approve", "approve"])
    }

    @Test func `generates the manual's table`() throws {
        func row(_ title: String, _ fired: String...) throws -> [String] {
            try [title] + rulingsByScore(fired).map { $0.replacing(/^\w+/) { "`\($0.output)`" } }
        }
        let rows = try [
            row("None with a decision"),
            row("`review`", "review"),
            row("`challenge`", "challenge"),
            row("`challenge` and `review`", "review", "challenge"),
            row("`block`, with or without others", "block"),
            row("Only `approve`", "approve"),
        ]
        let header = ["Rules that fire", "Score approves", "Score reviews", "Score blocks"]
        try GeneratedTable("rulings", header: header, rows: rows).check(in: "docs/analyse/rules.md")
    }

    @Test(arguments: UInt64(1)...8)
    func `a further rule that does not approve never makes a decision milder or removes an alert`(seed: UInt64) throws {
        var random = SeededRandom(seed)
        func rule(_ decisions: [String]) -> String {
            let conditions = ["'true'", "amount > 40", "device_is_new", "count_1h > 1", "model.probability > 0.05"]
            let effects = decisions.map { "decision: \($0)" } + ["0.02", "0.3", "0.6", "0.9"].map { "points: \($0)" }
            let effect = effects[random.below(effects.count)]
            return "when: \(conditions[random.below(5)]), \(effect), priority: \(random.below(3))"
        }
        let strictness: [Decision: Int] = [.approve: 0, .review: 0, .challenge: 1, .block: 2]
        var profiles = Profiles()
        var stricter = 0
        for number in Int64(0)..<150 {
            var payment = event(
                user: UInt64(random.below(9)), amount: 20_00 << (random.below(5) == 0 ? random.below(9) : 0),
                device: UInt64(random.below(4)), atSeconds: number * 2_000)
            if random.below(6) == 0 { payment.outcome = .declined }
            // An approval that reads the score would follow the further rule's points.
            let rules = (0..<random.below(4)).map { _ in rule(["approve", "review", "challenge", "block"]) }
                .filter { !($0.contains("approve") && $0.contains("model")) }
            let model = random.below(4) == 0 ? nil : Self.shipped
            let terms = random.below(2) == 0 ? nil : AlertTerms(.standard, at: payment.occurredAtMicroseconds)
            let more = rules + [rule(["review", "challenge", "block"])]
            let before = ruling(by: try detector(rules, model: model), of: payment, after: profiles, terms: terms)
            let after = ruling(by: try detector(more, model: model), of: payment, after: profiles, terms: terms)
            #expect(strictness[after.decision]! >= strictness[before.decision]!, "\(more)")
            #expect(after.isAlert || !before.isAlert, "\(more)")
            if after != before { stricter += 1 }
            profiles.apply(payment)
        }
        #expect(stricter >= 15)
    }

    @Test func `a text of version 1 keeps its meaning`() throws {
        func decision(_ effects: [String], _ scores: String) throws -> Ruling {
            ruling(by: try detector(effects.map { "when: 'true', \($0)" }, version: 1, model: model(that: scores)))
        }
        #expect(try decision(["decision: review"], "block") == .review)
        #expect(try decision(["decision: review, priority: 1", "decision: block"], "approve") == .review)
        #expect(try decision(["decision: challenge"], "review") == .challenge)
        #expect(try decision(["decision: challenge"], "block") == .block)
        #expect(
            try decision(["decision: challenge", "points: 0.95"], "approve") == .challenge.with(.challengeWithAlert))
    }

    @Test func `a declined attempt is an alert only in an attack`() throws {
        let suspicious = try detector([], model: model(that: "review"))
        let attempt = event(device: 5, atSeconds: 60).declined
        #expect(ruling(by: suspicious, of: attempt) == .approve.with(.noAlert))
        #expect(ruling(by: try detector(["when: amount > 1, decision: review"]), of: attempt) == .review.with(.noAlert))
        let meant = try detector(["when: outcome == declined, decision: review"])
        #expect(ruling(by: meant, of: attempt) == .review.with(.attack))
        var crowd = Profiles()
        for user in UInt64(2)...4 { crowd.apply(event(user: user, device: 5).declined) }
        #expect(ruling(by: suspicious, of: attempt, after: crowd) == .review.with(.attack).with(.clearable))
    }

    @Test func `an observed block approves, and waits for a verdict`() throws {
        let result = ruling(by: try detector(["when: 'true', decision: block"]), mode: .observed)
        #expect([result.answer, result.decision, result.alertDecision] == [.approve, .block, .review])
        #expect(result.isAlert)
    }
}
