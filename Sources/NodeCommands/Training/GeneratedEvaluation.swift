package import Generator
package import Training

extension LabelledPayment {
    package init(_ payment: GeneratedStream.Payment) {
        self.init(
            event: payment.event, isFraud: payment.pattern != nil,
            labelledAtMicroseconds: payment.labelledAtMicroseconds)
    }
}

/// The data of `redoubt evaluate --generated`: twelve weeks of 3,000 generated users. Five weeks fill the profiles, four
/// are for training, one passes until most labels have arrived, and two are scored.
struct GeneratedEvaluation {
    let payments: [LabelledPayment]
    let windows: EvaluationWindows

    static let users = 3_000
    private static let days = 84

    init(seed: UInt64) {
        var generator = PaymentGenerator(options: GeneratorOptions(seed: seed, users: Self.users))
        payments = (0..<Self.days).flatMap { _ in generator.nextDay() }.map { payment in
            LabelledPayment(
                event: payment.event, isFraud: payment.isFraud, labelledAtMicroseconds: payment.labelledAtMicroseconds)
        }
        let first = CalendarDay(atMicroseconds: generator.options.startMicroseconds)
        guard let train = DayRange(first.advanced(by: 35), first.advanced(by: 62)),
            let test = DayRange(first.advanced(by: 70), first.advanced(by: 83)),
            let windows = try? EvaluationWindows(train: train, delayDays: 7, test: test)
        else { preconditionFailure("windows in order") }
        self.windows = windows
    }
}
