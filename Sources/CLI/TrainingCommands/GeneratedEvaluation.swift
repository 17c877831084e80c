import ClientCommands
import Detection
package import Generator
package import Training

extension LabelledPayment {
    package init(_ payment: GeneratedStream.Payment) {
        self.init(
            event: payment.event, isFraud: payment.pattern != nil,
            labelledAtMicroseconds: payment.labelledAtMicroseconds, ruling: payment.ruling)
    }
}

/// The data of `redoubt evaluate --generated`: twelve weeks of 3,000 generated users. Five weeks fill the profiles, four
/// are for training, one passes until most labels have arrived, and two are scored.
struct GeneratedEvaluation {
    let payments: [LabelledPayment]
    let windows: EvaluationWindows

    static let users = 3_000
    private static let days = 84

    /// The payments that `redoubt simulate` posts, with their texts if the rules read them, and the frauds' patterns.
    static func generate(
        seed: UInt64, days: Int, rules: RuleProgram
    ) -> (payments: [LabelledPayment], patterns: [Int: FraudPattern]) {
        if !rules.fields.isEmpty {
            let names = rules.fields.map(\.name).joined(separator: ", ")
            StandardError.line("Warning: generated payments have no values for fields that the rules declare: \(names)")
        }
        var generator = PaymentGenerator(options: GeneratorOptions(seed: seed, users: users))
        var payments: [LabelledPayment] = []
        var patterns: [Int: FraudPattern] = [:]
        for payment in (0..<days).flatMap({ _ in generator.nextDay() }) {
            var event = payment.event
            if rules.readsTexts {
                event.texts = PaymentFiles.texts([
                    (.user, payment.userID), (.merchant, "shop \(payment.merchant)"), (.location, payment.location),
                    (.merchantID, payment.merchantID), (.device, payment.deviceID ?? ""),
                ])
            }
            patterns[payments.count] = payment.pattern
            let known = payment.labelledAtMicroseconds
            payments.append(LabelledPayment(event: event, isFraud: payment.isFraud, labelledAtMicroseconds: known))
        }
        return (payments, patterns)
    }

    init(seed: UInt64, rules: RuleProgram) {
        payments = Self.generate(seed: seed, days: Self.days, rules: rules).payments
        let first = CalendarDay(atMicroseconds: GeneratorOptions(seed: seed).startMicroseconds)
        guard let train = DayRange(first.advanced(by: 35), first.advanced(by: 62)),
            let test = DayRange(first.advanced(by: 70), first.advanced(by: 83)),
            let windows = try? EvaluationWindows(train: train, delayDays: 7, test: test)
        else { preconditionFailure("windows in order") }
        self.windows = windows
    }
}
