import ClientCommands
import Generator

/// What thirty days have cost the business. Money is in approximate euros.
struct LifeMonth: Encodable {
    struct Pattern: Encodable {
        let pattern: String
        let frauds, found, blocked, lost: Int

        static func all(in figures: LifeFigures) -> [Pattern] {
            figures.patterns.sorted { $0.key.rawValue < $1.key.rawValue }.map { pattern, part in
                Pattern(
                    pattern: pattern.rawValue, frauds: part.frauds, found: part.found, blocked: part.blocked,
                    lost: Int(part.lostEuros.rounded()))
            }
        }
    }

    private static let days = 30

    let month, payments, fraudMoneyLost, goodMoneyStopped, goodStopped, goodNotApproved, reviewed, blocked: Int
    let model: String
    let patterns: [Pattern]

    static func all(in result: LifeEvaluation.Result) -> [LifeMonth] {
        stride(from: 0, to: result.days.count, by: days).map { start in
            let part = result.days[start...].prefix(days)
            let sum = LifeFigures(part)
            return LifeMonth(
                month: start / days + 1, payments: sum.payments, fraudMoneyLost: Int(sum.lostEuros.rounded()),
                goodMoneyStopped: Int(sum.goodStoppedEuros.rounded()), goodStopped: sum.goodStopped,
                goodNotApproved: sum.goodNotApproved, reviewed: sum.reviewed, blocked: sum.blocked,
                model: result.models[part.endIndex - 1], patterns: Pattern.all(in: sum))
        }
    }

    /// The figures of `reference` are in brackets.
    static func table(_ months: [LifeMonth], beside reference: [LifeMonth]?) -> String {
        let columns: [KeyPath<LifeMonth, Int>] = [
            \.fraudMoneyLost, \.goodMoneyStopped, \.goodStopped, \.goodNotApproved, \.reviewed, \.blocked,
        ]
        func cells(_ range: Range<Int>) -> [String] {
            columns.map { column in
                func sum(_ months: [LifeMonth]) -> Int { months[range].reduce(0) { $0 + $1[keyPath: column] } }
                return "\(sum(months))" + (reference.map { " (\(sum($0)))" } ?? "")
            }
        }
        var rows = months.indices.map { ["\($0 + 1)"] + cells($0..<$0 + 1) + [months[$0].model] }
        let half = months.count / 2
        if half > 1 { rows.append(["\(half + 1) to \(months.count)"] + cells(half..<months.count) + [""]) }
        let header = [
            "MONTH", "FRAUD EUR LOST", "GOOD EUR STOPPED", "GOOD STOPPED", "GOOD NOT APPROVED", "REVIEWED", "BLOCKED",
            "MODEL",
        ]
        return TextTable.text(header, rows) + (reference == nil ? "" : "\nIn brackets: without learning.")
    }
}
