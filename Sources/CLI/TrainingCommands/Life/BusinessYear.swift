import Detection
package import Generator
package import Training

/// A `GeneratedYear` as `LifeEvaluation` takes it.
package struct BusinessYear {
    package private(set) var payments: [LabelledPayment] = []
    package private(set) var patterns: [Int: FraudPattern] = [:]

    package init(_ kind: GeneratedBusiness.Kind, seed: UInt64, days: Int = GeneratedYear.days) {
        for payment in GeneratedYear(kind, seed: seed).payments(days: days) {
            var event = payment.event
            event.texts = PaymentFiles.texts(
                [
                    (.user, payment.userID), (.merchantID, payment.merchantID), (.location, payment.location),
                    (.device, payment.deviceID), (.ip, payment.ip),
                ], payment.order?.fields ?? OwnFields())
            patterns[payments.count] = payment.pattern
            payments.append(
                LabelledPayment(
                    event: event, isFraud: payment.isFraud, labelledAtMicroseconds: payment.labelledAtMicroseconds))
        }
    }

    /// Analysts have time for 2 % of an ordinary day's payments, and get one verdict in twenty wrong.
    package static var options: LifeEvaluation.Options {
        var options = LifeEvaluation.Options()
        options.analysts.verdictsPerDay = Int(0.02 * GeneratedYear.paymentsPerDay)
        options.analysts.errorShare = 0.05
        return options
    }
}
