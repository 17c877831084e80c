import ClientCommands
package import Training

/// The measures of each engine, and the data of the evaluation.
package struct EvaluationReport: CommandResult {
    private let engines: [(engine: Evaluation.Engine, mean: EngineMetrics, deviation: EngineMetrics)]
    private let about: About

    private struct About: Encodable {
        let train, test: String
        let delayDays: Int
        let history: Bool
        let seeds, trainingRows, trainingFrauds, judgedRows, judgedFrauds: Int
        let alertPercent, seconds: Double
    }

    package init(
        _ result: Evaluation.Result, windows: EvaluationWindows, usesHistory: Bool, alertShare: Double, seconds: Double
    ) {
        engines = Evaluation.Engine.allCases.compactMap { engine in
            guard let runs = result.runs[engine], !runs.isEmpty else { return nil }
            let summary = EngineMetrics.summary(of: runs)
            return (engine, summary.mean, summary.deviation)
        }
        about = About(
            train: "\(windows.train)", test: "\(windows.test)", delayDays: windows.delayDays, history: usesHistory,
            seeds: result.runs.values.first?.count ?? 0, trainingRows: result.trainingRows,
            trainingFrauds: result.trainingFrauds, judgedRows: result.judgedRows, judgedFrauds: result.judgedFrauds,
            alertPercent: (100 * alertShare).rounded(places: 6), seconds: seconds.rounded(places: 1))
    }

    private struct Name: CodingKey {
        let stringValue: String
        init(stringValue: String) { self.stringValue = stringValue }
        var intValue: Int? { nil }
        init?(intValue: Int) { nil }
    }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Name.self)
        for engine in engines {
            try object.encode(engine.mean.rounded, forKey: Name(stringValue: engine.engine.rawValue))
        }
        let deviations = Dictionary(
            uniqueKeysWithValues: engines.map { ($0.engine.rawValue, $0.deviation.rounded) })
        try object.encode(deviations, forKey: Name(stringValue: "standard_deviations"))
        try object.encode(about, forKey: Name(stringValue: "about"))
    }

    package var text: String {
        let table = TextTable.text(
            [
                "ENGINE", "AUC", "AP", "CP@100", "RECALL@100", "RECALL@\(about.alertPercent)%",
                "MONEY@\(about.alertPercent)%",
            ],
            engines.map { engine, mean, deviation in
                func cell(_ measure: KeyPath<EngineMetrics, Double>) -> String {
                    "\(mean[keyPath: measure].rounded(places: 3))"
                        + (about.seeds > 1 ? " ±\(deviation[keyPath: measure].rounded(places: 3))" : "")
                }
                return [
                    engine.rawValue, cell(\.auc), cell(\.ap), cell(\.cp100), cell(\.recall100), cell(\.recallAtShare),
                    cell(\.moneyAtShare),
                ]
            })
        return """
            train \(about.history ? "everything known by then" : about.train), \(about.trainingRows) payments, \
            \(about.trainingFrauds) known frauds
            test \(about.test), \(about.judgedRows) payments, \(about.judgedFrauds) frauds; labels after \
            \(about.delayDays) days; \(about.seeds) seed\(about.seeds == 1 ? "" : "s"), \(about.seconds) s

            \(table)
            """
    }
}

struct ForestReport: CommandResult {
    private let aucMean, apMean, aucStd, apStd: Double
    private let rows, columns, anomalies, seeds: Int

    init(_ evaluation: ForestEvaluation) {
        let runs = zip(evaluation.auc, evaluation.ap).map { EngineMetrics(auc: $0, ap: $1, cp100: 0, recall100: 0) }
        let summary = EngineMetrics.summary(of: runs)
        let (mean, deviation) = (summary.mean.rounded, summary.deviation.rounded)
        (aucMean, apMean) = (mean.auc, mean.ap)
        (aucStd, apStd) = (deviation.auc, deviation.ap)
        rows = evaluation.rows
        columns = evaluation.columns
        anomalies = evaluation.anomalies
        seeds = evaluation.seeds.count
    }

    var text: String {
        """
        \(rows) rows, \(columns) columns, \(anomalies) anomalies, \(seeds) seeds
        AUC ROC \(aucMean) ±\(aucStd), average precision \(apMean) ±\(apStd)
        """
    }
}

extension EngineMetrics {
    fileprivate var rounded: EngineMetrics {
        var metrics = self
        for measure in Self.measures { metrics[keyPath: measure] = self[keyPath: measure].rounded(places: 4) }
        return metrics
    }
}
