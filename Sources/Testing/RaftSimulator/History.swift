internal import HistoryChecker

/// One call of a client as the client saw it.
package struct HistoryEntry: Equatable, Sendable {
    package var client: UInt32
    package var key: UInt8
    package var operation: Operation
    package var invoked: Microseconds
    /// nil: the client got no answer. The call may have taken effect at any time after `invoked`, or never.
    package var returned: Microseconds?
    /// nil exactly if `returned` is.
    package var outcome: Outcome?

    package init(
        client: UInt32, key: UInt8, operation: Operation, invoked: Microseconds, returned: Microseconds?,
        outcome: Outcome?
    ) {
        self.client = client
        self.key = key
        self.operation = operation
        self.invoked = invoked
        self.returned = returned
        self.outcome = outcome
    }
}

extension HistoryEntry: CustomStringConvertible {
    package var description: String {
        let call =
            switch operation {
            case .put(let value): "put(r\(key), \(value))"
            case .compareAndSet(let expected, let new): "cas(r\(key), \(expected) -> \(new))"
            case .read: "read(r\(key))"
            }
        let result =
            switch outcome {
            case nil: "unknown"
            case .written: "ok"
            case .swapped(let isDone): isDone ? "swapped" : "not swapped"
            case .value(let value): "\(value)"
            }
        return "c\(client) \(call) = \(result)  [\(invoked) ... \(returned.map(String.init) ?? "?")]"
    }
}

/// Whether the calls on each register are linearizable. Registers are independent, so each is checked alone.
package enum RegisterHistory {
    package enum Verdict: Equatable, Sendable {
        case linearizable
        /// These calls, all on one register, can't all be true.
        case violated(key: UInt8, calls: [HistoryEntry])
        case undecided(key: UInt8)
    }

    private struct Step: Hashable {
        var operation: Operation
        var outcome: Outcome?
    }

    /// - Parameter budget: states that the search of one register may visit.
    package static func check(_ history: [HistoryEntry], budget: Int = 500_000) -> Verdict {
        var undecided: UInt8?
        for key in Set(history.map(\.key)).sorted() {
            // A read that never returned says nothing.
            let calls = history.filter { $0.key == key && !($0.operation == .read && $0.outcome == nil) }
            let steps = withoutUnseen(calls).map { call in
                Linearizability.Call(
                    Step(operation: call.operation, outcome: call.outcome), invoked: Int64(call.invoked),
                    returned: call.returned.map(Int64.init))
            }
            switch Linearizability.check(steps, initial: UInt64(0), budget: budget, apply: apply) {
            case .linearizable: break
            case .violated: return .violated(key: key, calls: calls)
            case .undecided: undecided = key
            }
        }
        return undecided.map { .undecided(key: $0) } ?? .linearizable
    }

    /// A write of unknown outcome whose value no other call names can only have made a compare-and-set fail. If none
    /// failed, it is left out. Otherwise all such writes get the same value, which makes them interchangeable for the
    /// search.
    private static func withoutUnseen(_ calls: [HistoryEntry]) -> [HistoryEntry] {
        var seen = Set<UInt64>()
        for call in calls {
            if case .value(let value)? = call.outcome { seen.insert(value) }
            if case .compareAndSet(let expected, _) = call.operation { seen.insert(expected) }
        }
        let hasFailedSwap = calls.contains { $0.outcome == .swapped(false) }
        return calls.compactMap { call in
            guard call.outcome == nil else { return call }
            var call = call
            switch call.operation {
            case .put(let value) where !seen.contains(value): call.operation = .put(.max)
            case .compareAndSet(let expected, let value) where !seen.contains(value):
                call.operation = .compareAndSet(expected: expected, new: .max)
            default: return call
            }
            return hasFailedSwap ? call : nil
        }
    }

    /// What the register holds after the call; nil if it would not have given this answer.
    private static func apply(_ step: Step, to value: UInt64) -> UInt64? {
        switch (step.operation, step.outcome) {
        case (.put(let new), _): new
        case (.compareAndSet(let expected, let new), nil), (.compareAndSet(let expected, let new), .swapped(true)):
            value == expected ? new : nil
        case (.compareAndSet(let expected, _), .swapped(false)): value == expected ? nil : value
        case (.read, .value(let seen)): value == seen ? value : nil
        default: nil
        }
    }
}
