import HistoryChecker
import Testing

@Suite("The linearizability checker")
struct LinearizabilityTests {
    private enum Step: Hashable, Sendable {
        case write(Int)
        case read(Int)
    }

    private typealias Call = Linearizability.Call<Step>

    private func check(_ calls: [Call], budget: Int = 10_000) -> Linearizability.Verdict {
        Linearizability.check(calls, initial: 0, budget: budget, apply: Self.apply)
    }

    private static func apply(_ step: Step, _ state: Int) -> Int? {
        switch step {
        case .write(let value): value
        case .read(let value): value == state ? state : nil
        }
    }

    @Test("accepts calls one after the other")
    func sequential() {
        #expect(
            check([Call(.write(1), invoked: 0, returned: 1), Call(.read(1), invoked: 2, returned: 3)]) == .linearizable)
    }

    @Test("refuses a read of an overwritten value")
    func stale() {
        #expect(
            check([
                Call(.write(1), invoked: 0, returned: 1), Call(.write(2), invoked: 2, returned: 3),
                Call(.read(1), invoked: 4, returned: 5),
            ]) == .violated)
    }

    @Test("accepts the old value and then the new one during a write, but not the other way round")
    func concurrent() {
        let write = Call(.write(1), invoked: 0, returned: 100)
        #expect(
            check([write, Call(.read(0), invoked: 1, returned: 2), Call(.read(1), invoked: 3, returned: 4)])
                == .linearizable)
        #expect(
            check([write, Call(.read(1), invoked: 1, returned: 2), Call(.read(0), invoked: 3, returned: 4)])
                == .violated)
    }

    @Test("accepts that a write of unknown outcome takes effect late or never, but not twice")
    func unknown() {
        let unknown = Call(.write(1), invoked: 0, returned: nil)
        let other = Call(.write(2), invoked: 1, returned: 2)
        #expect(check([unknown, other, Call(.read(2), invoked: 3, returned: 4)]) == .linearizable)
        #expect(
            check([unknown, other, Call(.read(2), invoked: 3, returned: 4), Call(.read(1), invoked: 5, returned: 6)])
                == .linearizable)
        #expect(
            check([
                unknown, Call(.read(1), invoked: 1, returned: 2), Call(.write(2), invoked: 3, returned: 4),
                Call(.read(1), invoked: 5, returned: 6),
            ]) == .violated)
    }

    @Test("names the first answer that no order explains")
    func firstViolation() {
        let calls = [
            Call(.read(7), invoked: 6, returned: 7), Call(.write(1), invoked: 0, returned: 1),
            Call(.read(0), invoked: 4, returned: 5), Call(.read(1), invoked: 2, returned: 3),
            Call(.write(2), invoked: 8, returned: nil),
        ]
        #expect(Linearizability.firstViolation(calls, initial: 0, apply: Self.apply) == 2)
    }

    @Test("refuses two reads that see two writes in different orders")
    func orders() {
        let writes = [Call(.write(1), invoked: 0, returned: 10), Call(.write(2), invoked: 0, returned: 10)]
        #expect(
            check(
                writes + [
                    Call(.read(1), invoked: 11, returned: 12), Call(.read(2), invoked: 13, returned: 14),
                ]) == .violated)
    }

    @Test("says when it gives up")
    func undecided() {
        let calls =
            (0..<40).map { Call(.write($0), invoked: 0, returned: 100) } + [
                Call(.read(99), invoked: 101, returned: 102)
            ]
        #expect(check(calls, budget: 100) == .undecided)
    }
}
