/// The run is a test at all: every fault took effect, and clients did enough of what can show one.
package struct ExerciseChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        let strength = WorkloadStrength(history)
        let ineffective = history.faults.filter { $0.evidence == nil }
        let lack =
            ineffective.first.map { "\(ineffective.count) faults had no effect, such as \($0.number) \($0.name)" }
            ?? strength.lack.map { "\($0.count) \($0.words), \($0.least) are needed" }
        return CheckResult(
            name: "exercise", verdict: lack == nil ? .passed : .notExercised,
            details: [lack ?? "\(history.faults.count) faults", "\(strength)"])
    }
}

/// Nothing happened that the suite did not bring about, such as a node that ends by itself.
package struct TroubleChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        .of("troubles", wrong: history.troubles, looked: "none")
    }
}

/// Terms and commit indexes of a node only go forward, and no term has two leaders.
package struct MonotonicChecker: Checker {
    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        var wrong: [String] = []
        for node in history.nodes {
            // The observer asks a node one question after the other.
            let views = history.views.filter { $0.node == node && $0.term != nil }.sorted { $0.at < $1.at }
            for (before, after) in zip(views, views.dropFirst()) where before.boot == after.boot {
                for (name, was, isNow) in [
                    ("term", before.term, after.term), ("commit index", before.commit, after.commit),
                ] {
                    guard let was, let isNow, isNow < was else { continue }
                    wrong.append("node \(node): \(name) \(was) at \(before.at) µs, \(isNow) at \(after.at) µs")
                }
            }
        }
        var leaders: [UInt64: Set<Int>] = [:]
        for view in history.views {
            if let term = view.term, view.leader == view.node { leaders[term, default: []].insert(view.node) }
        }
        for (term, nodes) in leaders where nodes.count > 1 {
            wrong.append("term \(term) has the leaders \(nodes.sorted())")
        }
        return .of(
            "monotonic", wrong: wrong, looked: "\(history.views.count) views, \(leaders.count) terms with a leader",
            isExercised: !leaders.isEmpty)
    }
}

/// Soon after the last fault payments are accepted again, and somewhat later every node is ready.
package struct RecoveryChecker: Checker {
    private static let writeSeconds = 10.0
    private static let readySeconds = 90.0
    private let isTimed: Bool

    /// - Parameter isTimed: false: the cluster must recover, but may take any time.
    package init(isTimed: Bool = true) { self.isTimed = isTimed }

    private func misses(_ limit: Double, _ seconds: Double?) -> Bool { seconds.map { isTimed && $0 > limit } ?? true }

    package func check(_ history: RunHistory) -> CheckResult {
        var wrong: [String] = []
        func seconds(_ times: some Sequence<Int64>) -> Double? {
            times.filter { $0 >= history.healed }.min().map { Double($0 - history.healed) / 1_000_000 }
        }
        // An acknowledgement of the brokers says nothing about the nodes.
        let payments = history.calls.lazy.filter {
            $0.isPayment && $0.acknowledger == nil && $0.outcome == .ok && $0.sent >= history.healed
        }
        let write = seconds(payments.map(\.ended))
        if misses(Self.writeSeconds, write) {
            wrong.append(
                "the first payment after the last fault was accepted after \(Self.text(write)), allowed \(Self.writeSeconds) s"
            )
        }
        var slowest = 0.0
        for node in history.nodes {
            let ready = seconds(history.views.lazy.filter { $0.node == node && $0.ready }.map(\.at))
            if misses(Self.readySeconds, ready) {
                wrong.append("node \(node) was ready after \(Self.text(ready)), allowed \(Self.readySeconds) s")
            }
            slowest = max(slowest, ready ?? 0)
        }
        return .of(
            "recovery", wrong: wrong,
            looked: "first payment after \(Self.text(write)), all ready after \(Self.text(slowest))")
    }

    private static func text(_ seconds: Double?) -> String {
        seconds.map { "\(($0 * 1_000).rounded() / 1_000) s" } ?? "no time at all: never"
    }
}

/// Nodes take no more memory and disk than they may.
package struct BoundsChecker: Checker {
    private static let memoryMebibytes = 1_024
    private static let diskMebibytes = 2_048

    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        func most(_ size: KeyPath<ViewRecord, Int?>, of node: Int? = nil) -> Int {
            (history.views.lazy.filter { node == nil || $0.node == node }.compactMap { $0[keyPath: size] }.max() ?? 0)
                >> 20
        }
        var wrong: [String] = []
        for node in history.nodes {
            let (memory, disk) = (most(\.residentBytes, of: node), most(\.diskBytes, of: node))
            if memory >= Self.memoryMebibytes {
                wrong.append("node \(node) had \(memory) MiB of memory, allowed \(Self.memoryMebibytes)")
            }
            if disk >= Self.diskMebibytes {
                wrong.append("node \(node) had \(disk) MiB on disk, allowed \(Self.diskMebibytes)")
            }
        }
        let memory = most(\.residentBytes)
        return .of(
            "bounds", wrong: wrong, looked: "at most \(memory) MiB of memory and \(most(\.diskBytes)) MiB on disk",
            isExercised: memory > 0)
    }
}

/// Nodes that no fault excuses answer, as long as they are a majority: no 5xx, no 429, no silence, no closed connection.
/// A 429 is allowed during a burst of overload and shortly after it.
package struct AvailabilityChecker: Checker {
    private static let overloadGraceMicroseconds: Int64 = 5_000_000
    private let isTimed: Bool

    /// - Parameter isTimed: false: only the failures count that a slow machine can't cause.
    package init(isTimed: Bool = true) { self.isTimed = isTimed }

    package func check(_ history: RunHistory) -> CheckResult {
        let excuses = Excuses(history)
        let judged = history.calls.filter { $0.node != CallRecord.brokers && !$0.isGivenUp && !excuses.cover($0) }
        let bursts = history.faults.filter { $0.name == ClusterFault.overload.name }
        func isDuringBurst(_ call: CallRecord) -> Bool {
            bursts.contains { call.ended >= $0.started && call.sent <= $0.ended + Self.overloadGraceMicroseconds }
        }
        let failed = judged.filter { $0.isFailed || ($0.status == 429 && !isDuringBurst($0)) }
        let wrong = failed.filter { isTimed || !$0.mayBeSlowness }.map(\.summary)
        return .of(
            "availability", wrong: wrong, looked: "\(judged.count) of \(history.calls.count) calls judged",
            isExercised: !judged.isEmpty)
    }
}

/// The times in which a node, or all of them, may fail.
private struct Excuses {
    /// After a fault's end, and after a node has become ready, until everything counts again.
    private static let graceMicroseconds: Int64 = 2_000_000
    /// More for what brokers acknowledge: a connection that was begun just before the network was repaired is given up
    /// after two seconds, and the next one waits for up to one.
    private static let brokerGraceMicroseconds: Int64 = 3_000_000
    /// Later than anything, with room for what is added to times.
    private static let never: Int64 = .max / 2

    private var spans: [Int: [ClosedRange<Int64>]] = [:]
    /// While there was no majority without excuse.
    private var everywhere: [ClosedRange<Int64>] = []

    init(_ history: RunHistory) {
        for fault in history.faults {
            for node in fault.excused {
                // The node is excused until it is ready for the first time, and a moment more.
                let ready = history.views.lazy.filter { $0.node == node && $0.ready && $0.at >= fault.ended }.map(\.at)
                    .min()
                let end = ready.map { $0 + Self.graceMicroseconds } ?? Self.never
                spans[node, default: []].append(fault.started...max(fault.started, end))
            }
        }
        let majority = history.nodes.count / 2 + 1
        let edges = Set(spans.values.joined().flatMap { [$0.lowerBound, $0.upperBound] }).sorted()
        for (begin, end) in zip(edges, edges.dropFirst()) {
            let middle = begin + (end - begin) / 2
            let down = history.nodes.count { node in spans[node, default: []].contains { $0.contains(middle) } }
            if history.nodes.count - down < majority { everywhere.append(begin...end + Self.graceMicroseconds) }
        }
    }

    func cover(_ call: CallRecord) -> Bool {
        let grace = call.acknowledger == .brokers ? Self.brokerGraceMicroseconds : 0
        let span = (call.sent - grace)...max(call.sent, call.ended)
        return spans[call.node, default: []].contains { $0.overlaps(span) } || everywhere.contains { $0.overlaps(span) }
    }
}
