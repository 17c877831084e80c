internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger

/// Outcomes and labels that share an entry with payments, in the model.
extension LedgerModel {
    /// The reports of requests get the answers that they would get in entries of their own.
    mutating func follow(
        riders: [ProposedReport], _ outcome: GroupOutcome, _ stored: inout Stored, _ observed: ObservedUpdate
    ) throws(Violation) {
        guard case .reported(let answers) = outcome, answers.count == riders.count else {
            throw Violation(description: "outcomes: reports are answered as \(outcome.kind)")
        }
        for (rider, given) in zip(riders, answers) {
            switch (rider.content, given) {
            case (.outcome(let report), .outcome(let result)):
                try require(result, is: answer(report, result), "outcomes: the answer")
            case (.label(let label), .label(let outcome)):
                try require(outcome, is: answer(label, outcome, &stored, observed), "labels: the answer")
            default: throw Violation(description: "outcomes: a report has the answer of another kind")
            }
        }
    }

    /// Returns the reports of a stream's group that must be settled. The leader may fail to find a payment of an earlier
    /// entry, and then all reports about it wait.
    mutating func follow(
        reportsOf group: ProposedGroup, settled: [UInt32], _ stored: inout Stored, _ observed: ObservedUpdate
    ) -> [UInt32] {
        let ids = group.reports.map { report in
            report.references.first.map { references[$0]?.id } ?? report.content.id
        }
        let found = stored.reported.union(settled.compactMap { ids[Int($0)] })
        let inEntry = Set(Stored(observed.update.command).records.map(\.id))
        var expected: [UInt32] = []
        for (index, report) in group.reports.enumerated() {
            guard let id = ids[index], let payment = payments[id], found.contains(id) || inEntry.contains(id) else {
                continue
            }
            if inEntry.contains(id) { count(Counted.reportedWithPayment) }
            let isDone: Bool
            switch report.content.about(id) {
            case .outcome(let report):
                let result = answer(report, .accepted)
                isDone =
                    [.accepted, .unchanged].contains(result) && (report.outcome != .declined || payment.alert == nil)
            case .label(let label):
                _ = answer(label, .accepted, &stored, observed)
                isDone = payment.alert == nil
            }
            guard isDone else { continue }
            count(Counted.settled)
            expected.append(UInt32(index))
        }
        return expected
    }
}
