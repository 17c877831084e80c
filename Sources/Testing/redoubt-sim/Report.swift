import Foundation
import RaftSimulator

/// A batch's summary, as text and as JSON.
struct Report {
    private let summary: BatchSummary

    init(_ summary: BatchSummary) { self.summary = summary }

    var json: String {
        let coverage = summary.coverage
        let faults = FaultKind.allCases.map { kind in
            ("\(kind)", ["planned": coverage.planned(kind), "exercised": coverage.exercised(kind)])
        }
        let content: [String: Any] = [
            "seeds": summary.seeds, "steps": summary.steps, "calls": summary.calls,
            "simulated_seconds": rounded(summary.simulatedSeconds), "wall_seconds": rounded(summary.wallSeconds),
            "ratio": rounded(summary.ratio), "longest_peace_seconds": rounded(summary.longestPeaceSeconds),
            "undecided_histories": summary.undecided, "faults": Dictionary(uniqueKeysWithValues: faults),
            "events": Dictionary(uniqueKeysWithValues: CoverageEvent.allCases.map { ("\($0)", coverage[$0]) }),
            "counts": coverage.counts, "unexercised": summary.unexercised,
            "failures": summary.failures.map { ["seed": $0.seed, "what": $0.what] as [String: Any] },
        ]
        let options: JSONSerialization.WritingOptions = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        guard let data = try? JSONSerialization.data(withJSONObject: content, options: options) else {
            preconditionFailure("a summary can be encoded")
        }
        return String(decoding: data, as: UTF8.self)
    }

    var text: String {
        var lines = [
            "\(summary.seeds) seeds, \(summary.steps) steps, \(summary.calls) calls: "
                + "\(Int(summary.simulatedSeconds)) simulated seconds in \(rounded(summary.wallSeconds)) s "
                + "(\(Int(summary.ratio)) a second)"
        ]
        for kind in FaultKind.allCases {
            lines.append(
                "  \(kind): \(summary.coverage.exercised(kind)) of \(summary.coverage.planned(kind)) exercised")
        }
        for evidence in CoverageEvent.allCases { lines.append("  \(evidence): \(summary.coverage[evidence])") }
        for (name, count) in summary.coverage.counts.sorted(by: <) { lines.append("  \(name): \(count)") }
        if !summary.unexercised.isEmpty {
            lines.append("NEVER EXERCISED: \(summary.unexercised.joined(separator: ", "))")
        }
        for failure in summary.failures { lines.append("FAILED seed \(failure.seed): \(failure.what)") }
        if summary.isGood { lines.append("all is well") }
        return lines.joined(separator: "\n")
    }

    static func text(of plan: Plan) -> String {
        var text = "its smallest plan that fails:\n  \(plan.shape)\n"
        text += "  \(plan.operations.count) calls, \(plan.hostileTime / 1_000) ms of faults\n"
        for planned in plan.faults { text += "  at \(planned.time / 1_000) ms: \(planned)\n" }
        return text
    }

    private func rounded(_ value: Double) -> Double { (value * 1_000).rounded() / 1_000 }
}
