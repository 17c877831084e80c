/// Every node has each acknowledged outcome, and none that was refused or never sent.
package struct OutcomeChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        var acknowledged: Set<String> = []
        var possible: [String: String] = [:]
        for call in history.calls where call.kind == .outcome && call.outcome != .refused {
            guard let id = (call.asked ?? call.transactions).first else { continue }
            possible[id] = call.value
            if call.outcome == .ok { acknowledged.insert(id) }
        }
        var wrong: [String] = []
        for stored in history.stored {
            let outcomes = stored.outcomes ?? [:]
            for id in acknowledged where outcomes[id] == nil {
                wrong.append("node \(stored.node): the outcome of \(id) was acknowledged and is lost")
            }
            for (id, outcome) in outcomes where possible[id] != outcome {
                wrong.append("node \(stored.node): \(id) is \(outcome), reported was \(possible[id] ?? "nothing")")
            }
        }
        let streamed = history.calls.filter {
            $0.kind == .outcome && $0.node == CallRecord.brokers && $0.outcome == .ok
        }
        let early = streamed.count { $0.effect == OrderEvents.Timing.early.rawValue }
        let late = streamed.count { $0.effect == OrderEvents.Timing.late.rawValue }
        let timings = streamed.isEmpty ? "" : "; on a topic \(early) before and \(late) long after their payments"
        let isEnough = acknowledged.count >= 10 && (streamed.isEmpty || min(early, late) > 0)
        return .of(
            "outcomes", wrong: wrong.sorted(), looked: "\(acknowledged.count) outcomes acknowledged\(timings)",
            isExercised: isEnough || history.stored.allSatisfy { $0.outcomes == nil })
    }
}

/// In a scenario that demands it, no payment, outcome, label or linearizable read fails at any node, even
/// at one that a fault excuses.
package struct ContinuityChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        guard ScenarioCatalogue.named(history.scenario)?.demandsContinuity == true else {
            return .of("continuity", wrong: [], looked: "not demanded")
        }
        let kinds: Set<CallRecord.Kind> = [.pay, .payKeyed, .batch, .outcome, .label, .labels, .read, .page]
        let judged = history.calls.filter { kinds.contains($0.kind) && !$0.isGivenUp }
        // A busy machine can cause a 429, so that is for `LatencyChecker`.
        return .of(
            "continuity", wrong: judged.filter(\.isFailed).map(\.summary), looked: "\(judged.count) calls judged")
    }
}

/// In a scenario with a limit, no payment or outcome takes longer or gets a 429, from the first fault on.
package struct LatencyChecker: Checker {
    private let isTimed: Bool

    package init(isTimed: Bool = true) { self.isTimed = isTimed }

    package func check(_ history: RunHistory) -> CheckResult {
        guard isTimed, let limit = ScenarioCatalogue.named(history.scenario)?.latencyLimitMilliseconds else {
            return .of("latency", wrong: [], looked: "no limit")
        }
        let start = history.faults.map(\.started).min() ?? 0
        let judged = history.calls.filter { ($0.isPayment || $0.kind == .outcome) && $0.ended >= start }
        let wrong = judged.filter { $0.ended - $0.sent > limit * 1_000 || $0.status == 429 }
        let slowest = judged.map { $0.ended - $0.sent }.max() ?? 0
        return .of(
            "latency", wrong: wrong.map(\.summary),
            looked: "the slowest of \(judged.count) payments and outcomes took \(slowest / 1_000) ms")
    }
}

extension CallRecord {
    /// That a client gives up says nothing about the node.
    var isGivenUp: Bool { patience.map { ended - sent >= $0 } ?? false }

    /// A 5xx, silence or a closed connection.
    var isFailed: Bool { status ?? 500 >= 500 }

    /// The node was overloaded or missed a deadline, or the client missed its own. A slow machine is enough for that.
    var mayBeSlowness: Bool { status.map([429, 503, 504].contains) ?? true }

    var summary: String {
        "call \(number): node \(node) at \(sent / 1_000) ms after \((ended - sent) / 1_000) ms: "
            + "\(status.map(String.init) ?? "no answer") \(problem ?? "") (\(kind.rawValue))"
    }
}
