import Basics
import Detection
import Generator
import Testing

@Suite("Reasons of the model that ships")
struct ShippedReasonsTests {
    /// Reviews payments from this probability on, as a cluster with a large budget for alerts does.
    private func detector(review: Float) throws -> Detector {
        let model = try shippedModel.get().with(DecisionThresholds(review: review, block: 0.9))
        return Detector(model: model, rules: .standard, lists: ValueLists(), cacheCapacity: 1_000)
    }

    @Test("name one to three different facts, and never an unknown value", arguments: 1...3)
    func generated(seed: UInt64) throws {
        let detector = try detector(review: 0.01)
        var generator = PaymentGenerator(options: GeneratorOptions(seed: seed, users: 500))
        var profiles = Profiles()
        var labels: [GeneratedPayment] = []
        var alerts = 0
        for day in 0..<40 {
            let midnight = generator.options.startMicroseconds + Int64(day) * 86_400_000_000
            for payment in labels where payment.labelledAtMicroseconds! <= midnight {
                profiles.apply(
                    LabelEvent(
                        payment: payment.event, verdict: payment.isFraud ? .fraud : .legitimate,
                        labelledAtMicroseconds: midnight))
            }
            labels.removeAll { $0.labelledAtMicroseconds! <= midnight }
            for payment in generator.nextDay() {
                let event = payment.event
                let observation = profiles.observe(event)
                let history = profiles[user: event.userKey]?.sequence ?? TokenSequence()
                let assessment = detector.assess(event, observation, history: history)
                profiles.apply(event, observation.token)
                if payment.labelledAtMicroseconds != nil { labels.append(payment) }
                guard assessment.decision != .approve else { continue }
                alerts += 1
                check(assessment)
            }
        }
        #expect(alerts > 100)
    }

    private func check(_ assessment: Assessment) {
        let reasons = assessment.reasons.filter { $0.code.hasPrefix("model_") }
        // Rules may have said everything.
        let hasRules = reasons.count < assessment.reasons.count
        #expect((hasRules ? 0 : 1)...3 ~= reasons.count)
        #expect(Set(assessment.reasons.map(\.text)).count == assessment.reasons.count)
        #expect(Set(reasons.map(\.code)).count == reasons.count)
        for reason in reasons {
            #expect(reason.text.utf8.count <= 160 && !reason.text.contains("unknown"), "\(reason.text)")
            #expect(0...1 ~= reason.points)
        }
        #expect(reasons.map(\.points) == reasons.map(\.points).sorted(by: >))
    }
}
