import Basics
import Detection
import Foundation
import Generator
import Ledger
import TestSupport
import Testing

/// The scores of a business, day by day.
private struct ScoredDays {
    let perDay: Int
    var history = ScoreHistory()
    var random = SeededRandom(seed: 5)
    var date: Int64 = 20_000

    /// Returns on how many of these days there was an alarm.
    @discardableResult
    mutating func run(_ days: Int, factor: Double = 1, devices: Double = 0.8, own: Double = 0.5) -> Int {
        (0..<days).count { _ in
            date += 1
            for _ in 0..<perDay {
                let event = PaymentEvent(
                    userKey: 1, merchantKey: 1, deviceKey: random.nextUnit() < devices ? 1 : 0, amountMinor: 1,
                    currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                    occurredAtMicroseconds: date * ModelWatch.dayMicroseconds)
                var missing = MissingInputs()
                if random.nextUnit() >= own { missing.insert(1) }
                let score = factor * exp(-10 + 3 * (random.nextUnit() + random.nextUnit()))
                history.add(Float(score), of: event, lacking: missing, at: .max)
            }
            return history.drift.finding == .unusual || !lost.isEmpty
        }
    }

    var lost: [Int] { (0..<6).filter { history.presence(of: $0) == .unusual } }
}

@Suite struct `The history of a model's scores` {
    @Test(arguments: [(10, 15), (60, 11), (400, 3), (3_000, 1)])
    func `answers soon, and is quiet in a steady business`(perDay: Int, days: Int) throws {
        var business = ScoredDays(perDay: perDay)
        business.run(days - 1)
        #expect(business.history.drift.finding == .tooFew && business.history.presence(of: 1) == .tooFew)
        business.run(1)
        #expect(business.history.drift.finding == .usual)
        #expect(business.run(min(60_000 / perDay, 700)) == 0)
        #expect(try ScoreHistory(decoding: business.history.encoded) == business.history)
    }

    @Test(arguments: [(10, 14, 8), (400, 2, 2), (400, 40, 2), (5_000, 1, 1)])
    func `alarms when all scores fall to zero, until they are back`(perDay: Int, before: Int, delay: Int) {
        var business = ScoredDays(perDay: perDay)
        business.run(before)
        business.run(delay, factor: 0)
        #expect(business.history.drift.finding == .unusual)
        #expect(business.run(7, factor: 0) == 7)
        business.run(2 * delay)
        #expect(business.run(3) == 0)
    }

    @Test func `passes over one odd day, and takes a lasting shift for normal after four weeks`() {
        var business = ScoredDays(perDay: 400)
        business.run(20)
        #expect(business.run(1, factor: 3) + business.run(3) == 0)
        #expect(business.run(40, factor: 3) == 27)
        #expect(business.history.drift.finding == .usual)
    }

    @Test func `sees a slow drift`() {
        var business = ScoredDays(perDay: 400)
        business.run(60)
        for day in 1...30 { business.run(1, factor: exp(-0.08 * Double(day))) }
        #expect(business.history.drift.finding == .unusual)
    }

    @Test func `knows weekends`() {
        var business = ScoredDays(perDay: 400)
        for _ in 0..<10 { #expect(business.run(5) + business.run(2, factor: 3, devices: 0.5) == 0) }
    }

    @Test func `names the inputs that went missing, also one that began late`() {
        var business = ScoredDays(perDay: 400)
        #expect(business.run(20, own: 0) == 0)
        #expect(business.history.neverHad(5) && !business.history.neverHad(4))
        business.run(9)
        business.run(2, devices: 0.4, own: 0)
        #expect(business.lost == [1, 5] && business.history.drift.finding == .usual)
        #expect(0.77...0.83 ~= business.history.shareBefore(having: 1)!)
    }

    @Test(.enabled(if: runsEvaluations, "only with --full"), arguments: 0..<8)
    func `is quiet while the profiles of a new cluster fill`(seed: Int) throws {
        let file = repositoryRoot.appending(path: "cluster/models/default.model")
        let model = try DetectionModel(decoding: Array(Data(contentsOf: file)))
        let detector = Detector(model: model, rules: .standard, lists: ValueLists(), cacheCapacity: 1_000)
        var profiles = Profiles()
        var history = ScoreHistory()
        var findings: [ScoreHistory.Finding] = []
        let business = GeneratedBusiness(GeneratedBusiness.Kind.allCases[seed % 4], seed: UInt64(700 + seed))
        // A crowd that is as large as a day's business does change that day's scores.
        let crowds: [LookAlike?] = [.campus, .ticketDrop, .renewal, .trialEnd]
        let payments = business.payments(days: 45).filter { !$0.isFraud && !crowds.contains($0.lookAlike) }
        for (number, payment) in payments.enumerated() {
            let token = profiles.stage(profiles.counters.plan(payment.event)) {
                detector.stage(payment.event, $0, history: $1)
            }
            detector.assessStaged { history.add($0.score, of: payment.event, lacking: $0.missingInputs, at: .max) }
            profiles.apply(payment.event, token, .approve)
            if number.isMultiple(of: 200) { findings += (0..<4).map(history.presence) + [history.drift.finding] }
        }
        #expect(findings.count { $0 == .unusual } == 0 && findings.last == .usual)
    }
}
