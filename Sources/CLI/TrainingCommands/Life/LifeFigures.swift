package import Detection
package import Generator
import Training

/// What happened to the payments of one day, or of several.
package struct LifeFigures {
    /// The attempts of one kind of fraud.
    package struct Pattern {
        package var frauds = 0
        package var found = 0
        package var blocked = 0
        package var lostEuros = 0.0
    }

    struct Payment {
        let isFraud: Bool
        let pattern: FraudPattern?
        let euros: Double
        let score: Float
        let ruling: Ruling
        let choice: AlertChoice.Outcome?
        /// The issuer declines it if it gets that far, or a file says that it was stopped.
        let isDeclined: Bool
        /// It was blocked, or an analyst has cancelled the order.
        let isStopped: Bool

        var isReviewed: Bool { ruling.decisionForAlerts == .review }
        var isFound: Bool { isFraud && ruling.isAlert }
        var isLost: Bool { isFraud && !isDeclined && !isStopped }
        var isGood: Bool { !isFraud && !isDeclined }
    }

    var all: [Payment] = []

    package init(_ days: some Sequence<LifeFigures> = []) { all = days.flatMap(\.all) }

    package var payments: Int { all.count }
    /// Payments that went to review, the clear cases among them, and doubtful ones for which the budget had no room.
    package var reviewed: Int { all.count(where: \.isReviewed) }
    package var clear: Int { all.count { $0.choice == .clear } }
    package var heldBack: Int { all.count { $0.choice == .heldBack } }
    package var blocked: Int { all.count { $0.ruling.decision == .block } }
    package var frauds: Int { all.count(where: \.isFraud) }
    /// Frauds that were reviewed or blocked.
    package var found: Int { all.count(where: \.isFound) }
    package var lostEuros: Double { euros(where: \.isLost) }
    package var goodStopped: Int { all.count { $0.isGood && $0.isStopped } }
    package var goodStoppedEuros: Double { euros { $0.isGood && $0.isStopped } }
    package var goodNotApproved: Int { all.count { $0.isGood && $0.ruling.decision != .approve } }
    package var scores: [Float] { all.map(\.score) }
    package var decisions: [Decision] { all.map(\.ruling.decision) }

    package var precision: Double? { share(Double(found), of: Double(reviewed + blocked)) }
    var recall: Double? { share(Double(found), of: Double(frauds)) }
    var moneyFound: Double? { share(euros(where: \.isFound), of: euros(where: \.isFraud)) }

    func averagePrecision(by score: (Payment) -> Float) -> Double? {
        Ranking(scores: all.map(score), isFraud: all.map(\.isFraud)).averagePrecision
    }

    package var patterns: [FraudPattern: Pattern] {
        Dictionary(grouping: all.filter { $0.pattern != nil }) { $0.pattern! }.mapValues { payments in
            var part = LifeFigures()
            part.all = payments
            return Pattern(frauds: part.frauds, found: part.found, blocked: part.blocked, lostEuros: part.lostEuros)
        }
    }

    private func euros(where counts: (Payment) -> Bool) -> Double { all.reduce(0) { $0 + (counts($1) ? $1.euros : 0) } }
    private func share(_ part: Double, of whole: Double) -> Double? { whole > 0 ? part / whole : nil }
}
