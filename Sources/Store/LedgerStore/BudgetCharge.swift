import Detection
package import Ledger

/// What a replay's alert budget counts for a stored payment. Either way the payment is judged again, for its rank.
package enum BudgetCharge {
    /// What the budget would choose in this replay.
    case asJudgedAgain
    /// What became of the payment. The day's figures then show what has happened, although this replay would decide otherwise.
    case asStored
}

extension Judge {
    /// Moves the budgets by a stored payment, if there was a limit at its time.
    package func charge(
        _ budgets: inout AlertBudgets, for moment: LedgerHistoryReplay.Moment, _ registry: DetectionRegistry,
        _ charge: BudgetCharge = .asJudgedAgain
    ) {
        let stored = moment.transaction
        guard let terms = registry.alertTerms(at: stored.acceptedAtMicroseconds) else { return }
        var observation = moment.observation
        observation.counts = moment.countsOfTheTime
        adopt(registry)
        stage(moment.event, observation, history: moment.history)
        guard charge == .asStored else {
            _ = judgeStaged(&budgets, terms, mode: stored.ruling.mode)
            return
        }
        var trial = budgets
        var scores = judgeStaged(&trial, terms, mode: stored.ruling.mode)[0].scores
        scores.choice = stored.choice(judgedAgain: scores.choice)
        budgets.record(moment.event, stored.ruling, scores, by: models, terms)
    }
}

extension HistoryTransaction {
    /// Nil if it did not compete for the budget. The tables don't say why a payment was reviewed, so that comes from today's
    /// judgement.
    fileprivate func choice(judgedAgain again: AlertChoice?) -> AlertChoice? {
        if wasHeldBack { return AlertChoice(rank: again?.rank ?? AlertRank(rawValue: 0), .heldBack) }
        guard let again else { return nil }
        switch ruling.decisionForAlerts {
        case .block: return nil
        case .review: return AlertChoice(rank: again.rank, again.outcome == .clear ? .clear : .chosen)
        case .approve, .challenge: return AlertChoice(rank: again.rank, .approved)
        }
    }
}
