/// Checks whether concurrent calls are linearizable: whether they have an order in which a single object would give the
/// same answers, and in which no call comes before one that had returned earlier.
///
/// Uses the search of Wing and Gong (1993) with Lowe's cache of visited states (2017).
package enum Linearizability {
    package struct Call<Step: Hashable & Sendable>: Sendable {
        package var step: Step
        package var invoked: Int64
        /// Nil: the outcome is unknown. The call may have taken effect at any time after `invoked`, or never.
        package var returned: Int64?

        package init(_ step: Step, invoked: Int64, returned: Int64?) {
            self.step = step
            self.invoked = invoked
            self.returned = returned
        }
    }

    package enum Verdict: Sendable, Equatable {
        case linearizable
        case violated
        /// The search reached its limit.
        case undecided
    }

    /// - Parameters:
    ///   - budget: the most states to visit.
    ///   - apply: the state after a step; nil if the object would not have given this answer.
    package static func check<Step, State: Hashable>(
        _ calls: [Call<Step>], initial: State, budget: Int = 500_000, apply: (Step, State) -> State?
    ) -> Verdict {
        var search = Search(calls: calls.sorted { $0.invoked < $1.invoked }, state: initial)
        return search.run(budget: budget, apply: apply)
    }

    /// The calls that were made by a time, without the answers that came later.
    package static func calls<Step>(_ calls: [Call<Step>], through time: Int64) -> [Call<Step>] {
        calls.filter { $0.invoked <= time }.map { call in
            Call(call.step, invoked: call.invoked, returned: call.returned.flatMap { $0 <= time ? $0 : nil })
        }
    }

    /// The place of the first call, in the order of the answers, that no order explains. Only for calls that violate.
    package static func firstViolation<Step, State: Hashable>(
        _ calls: [Call<Step>], initial: State, apply: (Step, State) -> State?
    ) -> Int {
        let answered = calls.indices.filter { calls[$0].returned != nil }.sorted {
            calls[$0].returned! < calls[$1].returned!
        }
        // More answers never make a history linearizable that was not.
        var (least, most) = (0, answered.count - 1)
        while least < most {
            let middle = (least + most) / 2
            let early = Self.calls(calls, through: calls[answered[middle]].returned!)
            if check(early, initial: initial, apply: apply) == .violated { most = middle } else { least = middle + 1 }
        }
        return answered[least]
    }

    private struct Configuration<State: Hashable>: Hashable {
        var done: [UInt64]
        var state: State
    }

    private struct Search<Step: Hashable & Sendable, State: Hashable> {
        let calls: [Call<Step>]
        /// For a call with an unknown outcome, the previous such call with the same step. Both are interchangeable, so
        /// only one order is tried.
        var twins: [Int?]
        var state: State
        var done: [UInt64]
        /// All calls before this one are placed.
        var first = 0
        /// The number of calls with a known outcome that are not placed yet.
        var required: Int

        init(calls: [Call<Step>], state: State) {
            self.calls = calls
            self.state = state
            done = [UInt64](repeating: 0, count: (calls.count + 63) / 64)
            required = calls.count { $0.returned != nil }
            var last: [Step: Int] = [:]
            twins = calls.indices.map { calls[$0].returned == nil ? last.updateValue($0, forKey: calls[$0].step) : nil }
        }

        mutating func run(budget: Int, apply: (Step, State) -> State?) -> Verdict {
            var seen = Set<Configuration<State>>()
            var choices: [(call: Int, state: State)] = []
            var from = 0
            while required > 0 {
                if let (call, next) = candidate(from: from, apply) {
                    mark(call, true)
                    if seen.insert(Configuration(done: done, state: next)).inserted {
                        guard seen.count <= budget else { return .undecided }
                        choices.append((call, state))
                        state = next
                        from = 0
                        continue
                    }
                    mark(call, false)
                    from = call + 1
                } else {
                    guard let last = choices.popLast() else { return .violated }
                    mark(last.call, false)
                    state = last.state
                    from = last.call + 1
                }
            }
            return .linearizable
        }

        /// The next remaining call that may come first, because no other remaining call had returned before it was
        /// invoked.
        private mutating func candidate(from: Int, _ apply: (Step, State) -> State?) -> (Int, State)? {
            while first < calls.count, isDone(first) { first += 1 }
            var earliest = Int64.max
            for call in first..<calls.count {
                if calls[call].invoked > earliest { break }
                if isDone(call) { continue }
                if call >= from, twins[call].map(isDone) ?? true, let next = apply(calls[call].step, state) {
                    return (call, next)
                }
                if let returned = calls[call].returned { earliest = min(earliest, returned) }
            }
            return nil
        }

        private func isDone(_ call: Int) -> Bool { done[call / 64] >> UInt64(call % 64) & 1 == 1 }

        private mutating func mark(_ call: Int, _ isDone: Bool) {
            if isDone {
                done[call / 64] |= 1 << UInt64(call % 64)
            } else {
                done[call / 64] &= ~(1 << UInt64(call % 64))
                first = min(first, call)
            }
            if calls[call].returned != nil { required += isDone ? -1 : 1 }
        }
    }
}
