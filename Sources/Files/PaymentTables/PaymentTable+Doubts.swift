import Detection
import Tables

/// Finds what a table leaves open about money and the fate of its payments.
///
/// A row that says nothing else counts as a payment that went through, in major units. So a column without a role that
/// plainly says something else, or amounts that look like cents, would be stored wrongly and teach the profiles that. Each
/// doubt names an option for either answer.
extension PaymentTable {
    /// Parts of the names of other steps, which also fail or succeed.
    private static let otherSteps = [
        "cvc", "cvv", "avs", "3ds", "threeds", "check", "verif", "kyc", "deliver", "ship", "fulfil", "mail", "refund",
        "payout", "dispute", "subscription", "login", "previous", "last", "count", "attempts",
    ]
    /// Parts of the names of flags and codes that say whether a payment went through.
    private static let outcomeNames = [
        "declin", "approved", "success", "failed", "failure", "cancel", "void", "responsecode", "ispaid", "rejected",
    ]
    private static let kindNames: Set = [
        "isrefund", "refund", "isreversal", "drcr", "debitcredit", "creditdebit", "creditdebitindicator", "sollhaben",
        "direction",
    ]

    /// The columns whose values may raise a doubt.
    var doubtfulPlaces: [Int] {
        unreadPlaces
            + (isGuessed(.outcome) && table.columns.provider == nil ? table.columns[.outcome].map { [$0] } ?? [] : [])
    }

    /// After the last row.
    func checkDoubts() throws(TableError) {
        for column in unreadValues.columns {
            let words = column.words
            guard !words.isEmpty else { continue }
            let name = table.columns.header[column.place].shown
            let otherwise = "and otherwise --column fields.\(OwnColumns.name(for: name) ?? "other")='\(name)'"
            if mayBeOutcome(column, words) {
                let role = table.columns.keys[column.place].contains("decision") ? "course" : "outcome"
                let areKnown = words.allSatisfy { StatusWords.meaning(of: $0) != nil }
                let meanings = areKnown ? "" : " with --value \(role):WORD=MEANING"
                table.doubt(
                    "\(name) may say which payments failed, but every row would count as gone through. If it does, give "
                        + "--column \(role)='\(name)'\(meanings), \(otherwise)")
            } else if mayBeKind(column, words) {
                table.doubt(
                    "\(name) may mark refunds, but they would count as payments. If it does, give --column kind='\(name)' "
                        + "with --value kind:WORD=refund, \(otherwise)")
            } else if counts.withoutCurrency > 0, mayBeCurrency(column, words) {
                table.doubt(
                    "\(name) may have the currency, but amounts would be read as \(Self.usualCurrency). If it has, give "
                        + "--column currency='\(name)', and otherwise --currency")
            }
        }
        checkUnit()
        guard !table.doubts.isEmpty else { return }
        throw TableError(table.doubts.map { $0 + "." }.joined(separator: "\n  "), in: reader.path)
    }

    private func checkUnit() {
        guard !hasMinorUnits, table.options.mapping.hasMinorUnits == nil, let doubt = counts.amounts.doubt else {
            return
        }
        let isEstablished = table.columns.provider != nil || table.columns.isExport
        guard counts.amounts.areLikelyMinorUnits, !isEstablished else { return table.say("Warning:", doubt) }
        table.doubt(doubt + ", and otherwise --no-minor-units")
    }

    private func mayBeOutcome(_ column: UnreadValues.Column, _ words: Set<String>) -> Bool {
        guard !table.hasStatuses, !has(.course) else { return false }
        if column.place == table.columns[.outcome] { return words.count > 1 }
        let key = table.columns.keys[column.place]
        guard !has(.outcome) || isGuessed(.outcome), !Self.otherSteps.contains(where: key.contains) else {
            return false
        }
        if Self.outcomeNames.contains(where: key.contains) {
            return words.count > 1 || column.hasGaps && !words.isSubset(of: ["0", "false", "no"])
        }
        let meanings = words.compactMap { StatusWords.meaning(of: $0) }
        let hasUnpaid = meanings.contains(ColumnMapping.skip) && meanings.contains("authorised")
        return 2 * meanings.count >= words.count && (meanings.contains("declined") || hasUnpaid)
    }

    private func mayBeKind(_ column: UnreadValues.Column, _ words: Set<String>) -> Bool {
        guard !has(.kind), negative == nil, counts.negatives == 0 else { return false }
        if Self.kindNames.contains(table.columns.keys[column.place]) { return words.count > 1 }
        return words.contains("refund") && !words.isDisjoint(with: ["payment", "sale", "purchase", "charge"])
    }

    private func mayBeCurrency(_ column: UnreadValues.Column, _ words: Set<String>) -> Bool {
        let areCodes = words.allSatisfy { CurrencyTag($0.uppercased()).flatMap(exponent) != nil }
        let isNamed = ["currency", "ccy"].contains(where: table.columns.keys[column.place].contains)
        return (areCodes || isNamed) && words != [Self.usualCurrency.lowercased()]
    }
}
