import ClientCommands

/// The result of `redoubt evaluate --life`: detection by week, and money by month.
package struct LifeReport: CommandResult {
    private struct Week: Encodable {
        let week: Int
        let payments, reviewed, clear, heldBack, blocked, frauds, found: Int
        let precision, recall, moneyFound, ap, amountAp: Double?
        let model: String
    }

    private struct Step: Encodable {
        let day: Int
        let text: String
    }

    private let weeks: [Week]
    private let months: [LifeMonth]
    private let monthsWithoutLearning: [LifeMonth]?
    private let patterns: [LifeMonth.Pattern]
    private let steps: [Step]
    private let reviewedPerDay: [Int]
    /// How far a day's reviews of doubtful payments were above the budget at most, as a share of it.
    private let largestDeviation: Double
    private let perThousand: Double

    package init(_ result: LifeEvaluation.Result, withoutLearning: LifeEvaluation.Result? = nil, perThousand: Double) {
        months = LifeMonth.all(in: result)
        monthsWithoutLearning = withoutLearning.map(LifeMonth.all)
        self.perThousand = perThousand
        weeks = stride(from: 0, to: result.days.count, by: 7).map { start in
            let days = result.days[start..<min(start + 7, result.days.count)]
            let sum = LifeFigures(days)
            let byAmount = sum.averagePrecision { Float($0.euros) }
            return Week(
                week: start / 7 + 1, payments: sum.payments, reviewed: sum.reviewed, clear: sum.clear,
                heldBack: sum.heldBack, blocked: sum.blocked, frauds: sum.frauds, found: sum.found,
                precision: sum.precision?.rounded(places: 3), recall: sum.recall?.rounded(places: 3),
                moneyFound: sum.moneyFound?.rounded(places: 3),
                ap: sum.averagePrecision(by: \.score)?.rounded(places: 3),
                amountAp: byAmount?.rounded(places: 3), model: result.models[days.endIndex - 1])
        }
        patterns = LifeMonth.Pattern.all(in: LifeFigures(result.days))
        steps = result.steps.map { Step(day: $0.day, text: $0.text) }
        reviewedPerDay = result.days.map(\.reviewed)
        var excess = 0.0
        for day in result.days where day.payments > 0 && perThousand > 0 {
            let budget = Double(day.payments) * perThousand / 1_000
            excess = max(excess, Double(day.reviewed - day.clear) / budget - 1)
        }
        largestDeviation = excess.rounded(places: 3)
    }

    package var text: String {
        let header = [
            "WEEK", "PAYMENTS", "REVIEWED", "CLEAR", "HELD BACK", "BLOCKED", "FRAUDS", "FOUND", "PRECISION", "RECALL",
            "MONEY", "AP", "AMOUNT AP", "MODEL",
        ]
        let rows = weeks.map { week -> [(any CustomStringConvertible)?] in
            [
                week.week, week.payments, week.reviewed, week.clear, week.heldBack, week.blocked, week.frauds,
                week.found, week.precision, week.recall, week.moneyFound, week.ap, week.amountAp, week.model,
            ]
        }
        let reviewed = reviewedPerDay.map { "\($0)" }.joined(separator: " ")
        let excess = largestDeviation > 0 ? "at most \((largestDeviation * 100).rounded(places: 1)) %" : "never"
        var parts = [
            TextTable.text(header, rows), "reviewed a day: \(reviewed); doubtful cases were \(excess) above the budget",
        ]
        // A year's weeks would hide its months.
        if monthsWithoutLearning != nil { parts = [] }
        parts.append(LifeMonth.table(months, beside: monthsWithoutLearning))
        if !patterns.isEmpty {
            parts.append(
                TextTable.text(
                    ["FRAUD", "PAYMENTS", "FOUND", "BLOCKED", "EUR LOST"],
                    patterns.map { [$0.pattern, $0.frauds, $0.found, $0.blocked, $0.lost] }))
        }
        if !steps.isEmpty { parts.append(steps.map { "day \($0.day): \($0.text)" }.joined(separator: "\n")) }
        return parts.joined(separator: "\n\n")
    }

    // MARK: Curve

    /// Precision and recall of each week.
    package var svg: String {
        func line(_ name: String, _ share: (Week) -> Double?) -> LineChart.Line {
            LineChart.Line(name: name, values: weeks.map { share($0).map { 100 * $0 } })
        }
        let lines = [line("recall", \.recall), line("precision", \.precision), line("fraud money found", \.moneyFound)]
        return LineChart.svg([
            LineChart(title: "Percent by week, \(perThousand) alerts for 1,000 payments", lines: lines)
        ])
    }

    package var monthsSVG: String {
        func chart(_ title: String, _ figure: (LifeMonth) -> Int) -> LineChart {
            var lines = [LineChart.Line(name: "the cluster", values: months.map { Double(figure($0)) })]
            if let months = monthsWithoutLearning {
                lines.append(LineChart.Line(name: "without learning", values: months.map { Double(figure($0)) }))
            }
            return LineChart(title: title, lines: lines)
        }
        return LineChart.svg([
            chart("Fraud money lost by month, EUR", \.fraudMoneyLost),
            chart("Good money stopped by month, EUR", \.goodMoneyStopped), chart("Reviews by month", \.reviewed),
        ])
    }
}
