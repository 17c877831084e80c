import NIOCore

/// The requests of `bench checkout` in the order in which they are due. Times count from the start of the load.
package struct CheckoutSchedule {
    package struct Phase: Sendable {
        let rate: Int
        let seconds: Int

        package init(rate: Int, seconds: Int) {
            self.rate = rate
            self.seconds = seconds
        }
    }

    package struct Request {
        package let due: Duration
        /// The second in which the checkout's payment was due.
        package let second: Int
        /// The payment that an outcome belongs to. Nil for a payment.
        package let reference: String?
    }

    /// One for each second.
    private let rates: [Int]
    private var second = 0
    private var paymentsInSecond = 0
    private var outcomes = CircularBuffer<Request>()

    package init(_ phases: [Phase]) {
        rates = phases.flatMap { repeatElement($0.rate, count: $0.seconds) }
    }

    /// Outcomes must be added in the order in which they are due.
    package mutating func addOutcome(of payment: Request, reference: String, due: Duration) {
        outcomes.append(Request(due: due, second: payment.second, reference: reference))
    }

    package mutating func next() -> Request? {
        guard second < rates.count else { return outcomes.popFirst() }
        let due = Duration.microseconds(second * 1_000_000 + paymentsInSecond * 1_000_000 / rates[second])
        if let outcome = outcomes.first, outcome.due <= due { return outcomes.removeFirst() }
        let payment = Request(due: due, second: second, reference: nil)
        paymentsInSecond += 1
        if paymentsInSecond == rates[second] {
            second += 1
            paymentsInSecond = 0
        }
        return payment
    }
}
