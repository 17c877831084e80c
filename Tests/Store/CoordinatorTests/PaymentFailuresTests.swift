import Coordinator
import Raft
import Testing

@Suite struct `Failing payments` {
    private let failures = PaymentFailures()
    private let start = ContinuousClock.now
    private let stuck = PaymentFailures.Progress(payments: 7, term: Term(1))

    private func fail(_ error: BackendError = .deadlineExceeded, after seconds: [Int]) {
        for second in seconds { failures.record(error, at: stuck, now: start + .seconds(second)) }
    }

    @Test func `count once they last, until the cluster stores one or they are old`() {
        fail(after: [0, 1])
        #expect(failures.reason(at: stuck, now: start + .seconds(5)) == nil)
        fail(after: [5])
        #expect(failures.reason(at: stuck, now: start + .seconds(6)) != nil)
        #expect(failures.reason(at: .init(payments: 8, term: Term(1)), now: start + .seconds(6)) == nil)
        #expect(failures.reason(at: .init(payments: 7, term: Term(2)), now: start + .seconds(6)) == nil)
        #expect(failures.reason(at: stuck, now: start + .seconds(60)) == nil)
    }

    @Test func `do not count if they are the client's fault, or far apart`() {
        fail(.idempotencyKeyReused, after: [0, 5])
        #expect(failures.reason(at: stuck, now: start + .seconds(5)) == nil)
        fail(after: [10, 100])
        #expect(failures.reason(at: stuck, now: start + .seconds(100)) == nil)
    }
}
