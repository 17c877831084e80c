package import Detection

/// What training makes of payments without a label. These are the last steps before it: no payment may follow.
extension TrainingSamples {
    /// Only a payment that went through can get a chargeback, so only there the lack of a label says something. An imported
    /// payment that the cluster would block may have been blocked where it came from, unless it has an outcome.
    private func canBeReported(_ row: Int) -> Bool {
        let ruling = facts[row].ruling
        if ruling.mode == .imported, ruling.decision == .block, facts[row].outcome == nil { return false }
        return Course(ruling, facts[row].outcome) == .wentThrough
    }

    /// From the frauds that were no alerts: an analyst's verdict says nothing about how long the others take.
    ///
    /// - Parameter presumedDays: the user's setting, which overrides what was seen.
    package func labelDelays(at now: Int64, presumedDays: Int? = nil) -> LabelDelays {
        if let presumedDays { return LabelDelays(days: presumedDays) }
        let reported = times.indices.filter { isKnownFraud($0) && !facts[$0].ruling.isAlert && canBeReported($0) }
        return LabelDelays(seen: reported.map { facts[$0].labelTime! - times[$0] }, ages: times.map { now - $0 })
    }

    /// Counts each payment as honest as far as a fraud of its age would have been reported.
    package mutating func presumeGenuine(at now: Int64, _ delays: LabelDelays) {
        for row in labels.indices where labels[row] == .unknown && canBeReported(row) {
            let share = delays.share(atAge: now - times[row])
            guard share > 0 else { continue }
            labels[row] = .genuine
            weights[row] *= share
        }
    }

    /// For labels that are known to be complete before `time`.
    public mutating func presumeGenuine(before time: Int64) { presumeGenuine(at: time - 1, LabelDelays(days: 0)) }

    /// A blocked attack never gets a label, so nothing would keep a new model from forgetting it. Where a payment was
    /// blocked and the active model is sure of it, training therefore keeps that opinion until a label contradicts it.
    /// Such a row is no known fraud. A payment that only a rule blocks stays unknown.
    package mutating func keepBlocks(of active: DetectionModel) {
        for row in blocks(of: active) where labels[row] == .unknown && !canBeReported(row) { labels[row] = .fraud }
    }

    /// The blocked payments of which the model is sure, unless they have turned out honest.
    func blocks(of model: DetectionModel) -> [Int] {
        let rows = facts.indices.filter { facts[$0].ruling.decision == .block && labels[$0] != .genuine }
        // The samples lack the texts that an imported model reads.
        guard !model.isImported else { return [] }
        return zip(rows, probabilities(of: rows, by: model)).filter { $1 >= min(0.75, model.thresholds.block) }.map(\.0)
    }
}
