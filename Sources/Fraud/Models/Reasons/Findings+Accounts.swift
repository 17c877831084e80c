import Events

extension Findings {
    /// What has happened in the account just before.
    var account: Finding? {
        var facts: [String] = []
        if self[.accountDeviceIsNew] == 1 { facts.append("from a device that is new to the account") }
        if self[.payeeIsNew] == 1 { facts.append("to a new payee") }
        if let hours = self[.hoursSinceChange], hours <= 168 {
            facts.append("within \(Words.period(3_600 * hours)) of a change of the account")
        }
        if let logins = self[.failedLogins24h], logins >= 3 {
            facts.append("after \(Words.decimal(logins)) failed logins")
        }
        guard !facts.isEmpty else { return nil }
        let kind = self[.isPayout] == 1 ? "payout" : "payment"
        return Finding(topic: .account, strength: Float(facts.count), text: "\(kind) \(facts.joined(separator: ", "))")
    }

    /// Frauds of other customers that lead to this one, or to the payee.
    var linkedFrauds: Finding? {
        func finding(_ feature: Feature, _ rest: String) -> Finding? {
            guard let frauds = self[feature], frauds >= 1 else { return nil }
            let text = "\(Words.plural(Int64(frauds), "known fraud")) \(rest)"
            return Finding(topic: .linkedFrauds, strength: 2.5, text: text)
        }
        return finding(.receivedFrauds, "paid to this customer")
            ?? finding(.counterpartyReceivedFrauds, "paid to the payee")
            ?? finding(.payeeFrauds, "among the payouts to this payee")
            ?? SharedDetail.allCases.compactMap { finding($0.frauds, "of other customers with this \($0.noun)") }.first
    }
}
