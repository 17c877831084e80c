import API
import Detection
import Ledger
import LedgerStore

/// Gives sums of money in the report's currency. Those in that currency are exact.
struct ReportMoney {
    let currency: Currency
    let rates: ExchangeRates

    /// - Parameter minorUnits: by the code of their currency. Each sum is converted and rounded once.
    func text(_ minorUnits: [String: Int128]) -> String {
        let total = minorUnits.reduce(Int128.zero) { $0 + converted($1.value, from: $1.key) }
        // A day whose labels were deleted a moment ago may have a sum below zero, until it is counted again.
        return currency.text(ofSum: UInt128(clamping: total))
    }

    private func converted(_ minorUnits: Int128, from code: String) -> Int128 {
        guard let source = Currency(code), source != currency else { return minorUnits }
        func minorUnitsPerEuro(_ currency: Currency) -> Double {
            rates.unitsPerEuro(currency.tag) * Double(MinorUnits.powersOfTen[Int(currency.exponent)])
        }
        let converted = Double(minorUnits) * minorUnitsPerEuro(currency) / minorUnitsPerEuro(source)
        // The most extreme own rates would pass the range.
        return Int128(min(max(converted, 0), 1e30).rounded())
    }
}

extension MonthlyReport.Period {
    init(month: String?, provisional: Bool, _ sums: [MonthlySum], _ money: ReportMoney) {
        var byCause = Dictionary(grouping: sums, by: \.cause)
        let all = byCause.removeValue(forKey: FigureCause.any) ?? []
        let model = byCause.removeValue(forKey: FigureCause.model)
        let rules = byCause.sorted { $0.key < $1.key }.map {
            MonthlyReport.RulePart(id: $0.key, figures: MonthlyReport.Figures($0.value, money))
        }
        self.init(
            month: month, provisional: provisional, figures: MonthlyReport.Figures(all, money),
            model: model.map { MonthlyReport.Figures($0, money) }, rules: rules)
    }
}

extension MonthlyReport.Figures {
    fileprivate init(_ sums: [MonthlySum], _ money: ReportMoney) {
        func total(_ measures: Measures, where counts: (Measures) -> Bool = { _ in true }) -> MonthlyReport.Total {
            var payments = 0
            var minorUnits: [String: Int128] = [:]
            for sum in sums where sum.measures.contains(measures) && counts(sum.measures) {
                payments += sum.payments
                minorUnits[sum.currency, default: 0] += sum.minorUnits
            }
            return MonthlyReport.Total(payments: payments, amount: money.text(minorUnits))
        }
        let known = total([.flagged, .known]).payments
        self.init(
            attempts: total([]), authorised: total(.authorised), losses: total([.authorised, .fraud]),
            chargebacks: total([.authorised, .reported]), flaggedLosses: total([.authorised, .fraud, .flagged]),
            stopped: total(.stopped) { !$0.isWronglyStopped }, stoppedFrauds: total([.stopped, .fraud]),
            reviews: total(.reviewed), blocked: total([], where: \.isBlock),
            stoppedGood: total([], where: \.isWronglyStopped),
            enforcingCost: total(.authorised) { $0.isBlock && !$0.contains(.fraud) },
            precision: known > 0 ? Double(total([.flagged, .fraud]).payments) / Double(known) : nil)
    }
}
