import Detection

/// The payments on which models are compared.
///
/// The active model's alerts get verdicts within days, and the frauds that it misses are reported after months. Taken as
/// they are, recent labels would show only what that model finds. So an alert counts only as far as the other payments of
/// its day are known.
struct Evidence {
    /// An alert's label within this time is an analyst's verdict.
    private static let verdictTime = 7 * CalendarDay.microseconds

    /// A new model blocks from here on, where `ShippedFloor` puts the shipped model's threshold. From a lower value on it
    /// would block what that model only reviews. Labels can't justify one, because wrong blocks seldom get any.
    static let blockProbability: Float = 0.97

    let samples: TrainingSamples
    let selection: TrainingSamples.Selection
    let delays: LabelDelays
    let now: Int64
    /// The share of payments that analysts look at.
    let alertShare: Double
    /// By row, as in the training; nil: all count alike.
    let recency: [Float]?

    /// Without a model the rules' points compete.
    func scores(of model: DetectionModel?) -> [Float] {
        model.map { samples.probabilities(of: selection.rows, by: $0) }
            ?? selection.rows.map { samples.facts[$0].points }
    }

    /// Only the payments that came later.
    func after(_ time: Int64) -> Evidence {
        let later = selection.filter { samples.times[$0] > time }
        return Evidence(
            samples: samples, selection: later, delays: delays, now: now, alertShare: alertShare, recency: recency)
    }

    /// - Parameter since: only what a model of this time can't have learned from counts. Older payments then count less. Otherwise
    ///   the months before a new kind of fraud would keep a model that does not know it.
    func trial(_ scores: [Float], against rival: [Float], since: Int64? = nil) -> ModelTrial {
        let all = payments(since: since)
        let places = all.indices.filter { all[$0].weight > 0 }
        var trial = ModelTrial(
            places.map { all[$0] }, scores: places.map { scores[$0] }, rivalScores: places.map { rival[$0] },
            share: alertShare)
        trial.isStrict = since == nil
        return trial
    }

    func payments(since: Int64? = nil) -> [ModelTrial.Payment] {
        zip(selection.rows, selection.weights).map { row, weight in
            let facts = samples.facts[row]
            let time = samples.times[row]
            let isFraud = samples.labels[row] == .fraud
            // A fraud without a label is a block that is kept.
            let isEarly = facts.labelTime.map { facts.ruling.isAlert && $0 - time <= Self.verdictTime } ?? isFraud
            var share = isEarly ? delays.share(atAge: now - time) : 1
            if let since { share *= unseenShare(of: row, at: since) * (recency?[row] ?? 1) }
            return ModelTrial.Payment(victim: isFraud ? facts.victim : nil, weight: weight * share)
        }
    }

    /// How much of what is known of the payment was not known at `time`.
    private func unseenShare(of row: Int, at time: Int64) -> Float {
        let facts = samples.facts[row]
        let occurred = samples.times[row]
        // A block that is kept is that model's own opinion.
        if samples.labels[row] == .fraud, facts.labelTime == nil { return 0 }
        if occurred > time { return 1 }
        if facts.ruling.decision != .approve { return 0 }
        if let labelTime = facts.labelTime { return labelTime > time ? 1 : 0 }
        return 1 - delays.share(atAge: time - occurred) / delays.share(atAge: now - occurred)
    }

    /// A new model's threshold rises until no more good payments reach it than reach the rival's. It stops at a
    /// probability from which on such payments are more likely frauds that nobody has reported.
    func thresholds(
        _ new: DecisionThresholds, _ scores: [Float], like rival: DecisionThresholds, _ rivalScores: [Float]
    ) -> DecisionThresholds {
        let payments = payments()
        let good = payments.indices.filter { payments[$0].victim == nil }.sorted { scores[$0] > scores[$1] }
        func level(_ path: KeyPath<DecisionThresholds, Float>, atMost limit: Float) -> Float {
            var room = good.reduce(0) { $0 + (rivalScores[$1] >= rival[keyPath: path] ? payments[$1].weight : 0) }
            let tooMany = good.first { place in
                room -= payments[place].weight
                return room < 0
            }
            return min(max(new[keyPath: path], tooMany.map { scores[$0].nextUp } ?? 0), limit)
        }
        let raised = DecisionThresholds(review: level(\.review, atMost: 0.9), block: Self.blockProbability)
        // Budget and clear cases count together, so a better model gets room for more of either. What it adds to the
        // count is in part frauds that nobody has reported.
        let most = 1.15 * goodStopped(payments, rivalScores, rival)
        for doubtful in stride(from: level(\.doubtful, atMost: 0.2), to: rival.doubtful, by: 0.03) {
            for clear in [0.3, 0.35, 0.4, 0.45, 0.5, 0.6, 0.7] as [Float] {
                let candidate = raised.with(doubtful: doubtful, clear: clear)
                if goodStopped(payments, scores, candidate) <= most { return candidate }
            }
        }
        return raised.with(doubtful: rival.doubtful, clear: 0.7)
    }

    /// About as many good payments as a cluster would not approve: the clear cases, and those that the budget chooses.
    private func goodStopped(_ payments: [ModelTrial.Payment], _ scores: [Float], _ thresholds: DecisionThresholds)
        -> Float
    {
        let budget = Float(alertShare) * payments.reduce(0) { $0 + $1.weight }
        func loss(_ place: Int) -> Float {
            scores[place] * samples.table[selection.rows[place], Int(Feature.amount.rawValue)]
        }
        var chosen: Float = 0
        var good: Float = 0
        for place in scores.indices.filter({ 10 * scores[$0] >= thresholds.doubtful }).sorted(by: {
            loss($0) > loss($1)
        }) {
            if scores[place] < thresholds.clear {
                guard chosen < (scores[place] < thresholds.doubtful ? budget / 2 : budget) else { continue }
                chosen += payments[place].weight
            }
            if payments[place].victim == nil { good += payments[place].weight }
        }
        return good
    }
}
