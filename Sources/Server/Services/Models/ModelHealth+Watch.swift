import API
import Basics
import Ledger

extension ModelHealth {
    /// - Parameter time: that of the log, so that all nodes give the same answer.
    init(_ watch: ModelWatch, ownInputs: [String], at time: Int64) {
        let names = ScorePeriod.commonInputs + ownInputs
        // The country can be an own input too, and is then shown as that.
        let positions = names.indices.filter { names.lastIndex(of: names[$0]) == $0 }
        let inputs = positions.map { Input(names[$0], at: $0, in: watch.scores) }
        self.init(drift: Drift(watch.scores), inputs: inputs, frauds: Frauds(watch.frauds, at: time))
    }
}

extension ModelHealth.Status {
    fileprivate init(_ finding: ScoreHistory.Finding, ifUnusual unusual: Self) {
        switch finding {
        case .tooFew: self = .tooFew
        case .usual: self = .ok
        case .unusual: self = unusual
        }
    }
}

extension ModelHealth.Drift {
    fileprivate init(_ history: ScoreHistory) {
        let before = ScorePeriod(merging: history.earlier)
        var quantiles: [ModelHealth.Quantile] = []
        if let now = history.latest, before.payments > 0 {
            quantiles = [0.1, 0.5, 0.9, 0.99].map {
                ModelHealth.Quantile(quantile: $0, before: before.score(atQuantile: $0), now: now.score(atQuantile: $0))
            }
        }
        let status = ModelHealth.Status(history.drift.finding, ifUnusual: .shifted)
        self.init(status: status, payments: history.latest?.payments ?? 0, quantiles: quantiles)
    }
}

extension ModelHealth.Input {
    fileprivate init(_ name: String, at position: Int, in history: ScoreHistory) {
        // A business may never send devices, but a model has an own input only if its training had it.
        let isAbsent = position >= ScorePeriod.commonInputs.count && history.neverHad(position)
        let status = ModelHealth.Status(isAbsent ? .unusual : history.presence(of: position), ifUnusual: .missing)
        self.init(
            name: name, status: status, missingBefore: history.shareBefore(having: position).map { 1 - $0 },
            missingNow: history.latest.map { 1 - $0.share(having: position) })
    }
}

extension ModelHealth.Frauds {
    fileprivate init(_ forecast: FraudForecast, at time: Int64) {
        let status: ModelHealth.Status =
            switch forecast.finding(at: time) {
            case .tooFew: .tooFew
            case .asPredicted: .ok
            case .moreReported: .moreReported
            case .fewerReported: .fewerReported
            }
        let weeks = forecast.weeks.map { week in
            let start = RFC3339.text(Int64(max(week.firstDay, 0)) * ModelWatch.dayMicroseconds)
            return ModelHealth.Week(
                start: String(start.prefix(10)), payments: week.payments, predicted: week.predicted,
                due: week.predicted * week.shareDue(at: time), reported: week.reported)
        }
        self.init(status: status, weeks: weeks)
    }
}
