import ArgumentParser
import ClientCommands
import Detection
import Foundation
import Generator
import PaymentTables
import Tables
import Training

/// The options of `redoubt evaluate --life`.
struct LifeOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("With --life: how many days.", valueName: "number"))
    var days = 70

    @Option(name: .long, help: ArgumentHelp("With --life: alerts for each 1,000 payments.", valueName: "alerts"))
    var perThousand = 5.0

    @Option(name: .long, help: ArgumentHelp("With --life: from an alert to its verdict.", valueName: "hours"))
    var verdictHours = 24

    @Option(name: .long, help: ArgumentHelp("With --life: the model to begin with.", valueName: "file"))
    var model = "cluster/models/default.model"

    @Flag(name: .long, help: "With --life: keep the first model.")
    var withoutLearning = false

    func validate() throws {
        try check("--days", days, in: 1...3650)
        try check("--per-thousand", Float(perThousand), in: AlertLimit.perThousandRange)
        try check("--verdict-hours", verdictHours, in: 0...8_760)
    }

    func run(
        _ source: String, delay: Int, _ tables: ReadingOptions, _ rules: RuleProgram, curves: String?,
        scores: String?
    ) throws -> LifeReport {
        var progress = ProgressLine()
        var payments: [LabelledPayment] = []
        var patterns: [Int: FraudPattern] = [:]
        var rows: [PaymentFiles.Row]?
        if let seed = UInt64(source), !FileManager.default.fileExists(atPath: source) {
            (payments, patterns) = GeneratedEvaluation.generate(seed: seed, days: days, rules: rules)
        } else {
            let files = PaymentFiles(labelDelayDays: delay, options: tables, rules: rules)
            let read = try files.read(source, withRows: scores != nil) { progress.show(fraction: $0, "reading \($1)") }
            (payments, rows) = (read.payments, read.rows)
            let first = payments.first(where: \.isPayment)?.day ?? CalendarDay(number: 0)
            let end = first.advanced(by: days).startMicroseconds
            payments = Array(payments.prefix { $0.event.occurredAtMicroseconds < end })
        }
        var options = LifeEvaluation.Options()
        options.rules = rules
        options.limit = .perThousand(Float(perThousand))
        options.verdictHours = verdictHours
        options.learns = !withoutLearning
        let evaluation = try LifeEvaluation(
            model: try InputFile.bytes(model, maxBytes: DetectionModel.maximumBytes), options: options)
        var scoreFile = try scores.map { try ScoreFile(path: $0, payments, rows: rows) }
        let result = try evaluation.run(payments, patterns: patterns) { progress.show(fraction: $0, $1) }
        progress.finish()
        try scoreFile?.write(result)
        let report = LifeReport(result, perThousand: perThousand)
        if let curves { try Data(report.svg.utf8).write(to: URL(fileURLWithPath: curves)) }
        return report
    }
}

/// The weeks of a life.
package struct LifeReport: CommandResult {
    private struct Week: Encodable {
        let week: Int
        let payments, reviewed, clear, heldBack, blocked, frauds, found: Int
        let precision, recall, moneyFound, ap, amountAp: Double?
        let model: String
    }

    private struct Pattern: Encodable {
        let pattern: String
        let frauds, found: Int
    }

    private struct Step: Encodable {
        let day: Int
        let text: String
    }

    private let weeks: [Week]
    private let patterns: [Pattern]
    private let steps: [Step]
    private let reviewedPerDay: [Int]
    /// How far a day's reviews of doubtful payments were above the budget at most, as a share of it.
    private let largestDeviation: Double
    private let perThousand: Double

    package init(_ result: LifeEvaluation.Result, perThousand: Double) {
        self.perThousand = perThousand
        weeks = stride(from: 0, to: result.days.count, by: 7).map { start in
            let days = result.days[start..<min(start + 7, result.days.count)]
            let sum = days.reduce(into: LifeEvaluation.Figures()) { $0.add($1) }
            let byAmount = Ranking(scores: sum.euros, isFraud: sum.isFraud).averagePrecision
            return Week(
                week: start / 7 + 1, payments: sum.payments, reviewed: sum.reviewed, clear: sum.clear,
                heldBack: sum.heldBack, blocked: sum.blocked, frauds: sum.frauds, found: sum.found,
                precision: sum.precision?.rounded(places: 3), recall: sum.recall?.rounded(places: 3),
                moneyFound: sum.moneyFound?.rounded(places: 3), ap: sum.averagePrecision?.rounded(places: 3),
                amountAp: byAmount?.rounded(places: 3), model: result.models[days.endIndex - 1])
        }
        patterns = result.patterns.map {
            Pattern(pattern: $0.key.rawValue, frauds: $0.value.frauds, found: $0.value.found)
        }
        .sorted { $0.pattern < $1.pattern }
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
        if !patterns.isEmpty {
            parts.append(
                TextTable.text(["FRAUD", "PAYMENTS", "FOUND"], patterns.map { [$0.pattern, $0.frauds, $0.found] }))
        }
        if !steps.isEmpty { parts.append(steps.map { "day \($0.day): \($0.text)" }.joined(separator: "\n")) }
        return parts.joined(separator: "\n\n")
    }

    // MARK: Curve

    /// Precision and recall of each week.
    package var svg: String {
        let (width, height, left, top) = (640.0, 260.0, 50.0, 40.0)
        func place(_ week: Int, _ share: Double) -> String {
            let x = left + width * (Double(week) - 0.5) / Double(max(1, weeks.count))
            return "\((x * 10).rounded() / 10),\(((top + height * (1 - share)) * 10).rounded() / 10)"
        }
        var lines = [
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 720 350\" font-family=\"sans-serif\" font-size=\"12\">",
            "<rect width=\"720\" height=\"350\" fill=\"#ffffff\"/>",
            "<text x=\"50\" y=\"22\" font-size=\"14\">The first weeks, \(perThousand) alerts for 1,000 payments</text>",
        ]
        for quarter in 0...4 {
            let y = top + height * (1 - Double(quarter) / 4)
            lines.append("<path d=\"M\(left) \(y)h\(width)\" stroke=\"#dddddd\"/>")
            lines.append("<text x=\"\(left - 6)\" y=\"\(y + 4)\" text-anchor=\"end\">\(quarter * 25) %</text>")
        }
        for week in weeks {
            let x = place(week.week, 0).split(separator: ",")[0]
            lines.append("<text x=\"\(x)\" y=\"\(top + height + 16)\" text-anchor=\"middle\">\(week.week)</text>")
        }
        let curves: [(name: String, colour: String, value: (Week) -> Double?)] = [
            ("precision", "#c0392b", { $0.precision }), ("recall", "#3c8dbc", { $0.recall }),
            ("fraud money found", "#2e8b57", { $0.moneyFound }),
        ]
        for (position, curve) in curves.enumerated() {
            let points = weeks.compactMap { week in curve.value(week).map { place(week.week, $0) } }
            lines.append(
                "<polyline points=\"\(points.joined(separator: " "))\" fill=\"none\" stroke=\"\(curve.colour)\" stroke-width=\"2\"/>"
            )
            let x = 50 + position * 160
            lines.append(
                "<rect x=\"\(x)\" y=\"332\" width=\"14\" height=\"4\" fill=\"\(curve.colour)\"/>"
                    + "<text x=\"\(x + 19)\" y=\"338\">\(curve.name)</text>")
        }
        return (lines + ["</svg>"]).joined(separator: "\n") + "\n"
    }
}
