import BenchCommands
import Testing

@Suite struct CheckoutBenchTests {
    private let phases = [CheckoutSchedule.Phase(rate: 2, seconds: 1), CheckoutSchedule.Phase(rate: 1, seconds: 2)]

    @Test func requestsComeInTheOrderInWhichTheyAreDue() {
        var schedule = CheckoutSchedule(phases)
        var requests: [CheckoutSchedule.Request] = []
        while let request = schedule.next() {
            requests.append(request)
            guard request.reference == nil else { continue }
            schedule.addOutcome(of: request, reference: "order", due: request.due + .milliseconds(600))
        }
        let milliseconds: [Int] = [0, 500, 600, 1_000, 1_100, 1_600, 2_000, 2_600]
        #expect(requests.map(\.due) == milliseconds.map { Duration.milliseconds($0) })
        #expect(requests.map(\.second) == [0, 0, 0, 1, 0, 1, 2, 2])
    }

    @Test func refusalsAreCountedApartAndAreNoErrors() {
        var outcomes = Array(repeating: RequestTally(), count: 3)
        var payments = outcomes
        payments[1].record(.taken, after: .milliseconds(80))
        payments[2].record(.refused(hasRetryAfter: false), after: .milliseconds(2))
        let result = CheckoutBenchResult(phases, payments: payments, outcomes: outcomes, firstError: nil)
        let expected = """
              payments: taken 1 (p50 80.0 ms, p99 80.0 ms, max 80.0 ms), refused 1 (p50 2.0 ms, p99 2.0 ms, max 2.0 ms), \
            failed 0, unsent 0; refused without Retry-After 1
            """
        #expect(result.text.split(separator: "\n")[4] == expected)
        #expect(!result.isFailure)
        outcomes[0].record(.unsent, after: .seconds(1))
        #expect(CheckoutBenchResult(phases, payments: payments, outcomes: outcomes, firstError: nil).isFailure)
    }

    @Test func eachRateNeedsItsSeconds() {
        #expect(fault("bench checkout --rate 200 900 --seconds 5 60") == nil)
        #expect(fault("bench checkout --rate 200 900") == "--seconds needs one value for each --rate.")
        #expect(fault("bench checkout --rate 0")?.hasPrefix("--rate") == true)
    }
}
