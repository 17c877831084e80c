package import API
import Basics
package import Detection

extension SuggestionStatus {
    package mutating func finish(with found: RuleSuggestions) {
        func day(_ number: Int64) -> String { String(RFC3339.text(number * 86_400_000_000).prefix(10)) }
        func period(_ period: RuleSuggestions.Period) -> Period {
            Period(
                firstDay: day(period.days.lowerBound), lastDay: day(period.days.upperBound), payments: period.payments,
                frauds: period.frauds, chance: period.chance)
        }
        func total(_ total: SuggestionResult.Total) -> Total {
            let money = total.money.map {
                ($0.description, MinorUnits.text($1.units, exponent: $1.exponent, grouped: false))
            }
            return Total(payments: total.payments, money: Dictionary(uniqueKeysWithValues: money))
        }
        (state, progress, reason, tried) = (.finished, 1, found.reason, found.tried)
        (earlier, later) = (found.earlier.map(period), found.later.map(period))
        let days = Double(found.later?.days.count ?? 1)
        proposals = found.proposals.map {
            Proposal(
                id: $0.rule.id, when: $0.rule.when, frauds: total($0.frauds), good: total($0.good),
                customers: $0.customers, precision: $0.precision, alertsPerDay: Double($0.hits) / days)
        }
    }
}
