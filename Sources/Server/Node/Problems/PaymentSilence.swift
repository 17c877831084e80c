import Ledger

/// Judges whether payments have stopped coming, by the business's own pace.
///
/// A busy shop is in trouble after one silent minute, and a small one after days. So a silence counts if it is as long as a
/// period in which the business has just had many payments, twice in a row. Chance does not explain that. Closing time
/// does, so the same hours must have had payments a day and a week earlier.
package struct PaymentSilence {
    private static let many = 15

    private let minutes: [Int]
    private let hours: [Int]

    /// Both are numbers of payments, oldest first. The last is that of the present minute or hour.
    package init(minutes: [Int], hours: [Int]) {
        self.minutes = minutes
        self.hours = hours
    }

    init(_ activity: Activity, nowMicroseconds now: Int64) {
        func counts(_ step: Activity.Step) -> [Int] {
            activity.payments(per: step, through: now).payments.map {
                Int($0.approve) + Int($0.review) + Int($0.block) + Int($0.challenge)
            }
        }
        self.init(minutes: counts(.minute), hours: counts(.hour))
    }

    var hasPayments: Bool { hours.contains { $0 > 0 } }

    /// The least that it has lasted; nil unless it is unusual.
    package var unusualSeconds: Int64? {
        guard !isUsualAtTheseHours else { return nil }
        return Self.unusualSteps(in: minutes).map { Int64($0) * 60 }
            ?? Self.unusualSteps(in: hours).map { Int64($0) * 3_600 }
    }

    private static func unusualSteps(in counts: [Int]) -> Int? {
        guard let last = counts.lastIndex(where: { $0 > 0 }) else { return nil }
        // The present step has not ended.
        let silent = counts.count - last - 2
        for period in sequence(first: 1, next: { 2 * $0 }).prefix(while: { $0 <= silent && 2 * $0 <= last }) {
            let before = [counts[last - 2 * period..<last - period], counts[last - period..<last]]
            if before.allSatisfy({ $0.reduce(0, +) >= many }) { return silent }
        }
        return nil
    }

    private var isUsualAtTheseHours: Bool {
        guard let first = hours.firstIndex(where: { $0 > 0 }), let last = hours.lastIndex(where: { $0 > 0 }) else {
            return false
        }
        // The hour of the last payment proves nothing, because a business may close in the middle of it.
        let silent = last + 1..<max(hours.count, last + 2)
        return [24, 168].contains { shift in
            silent.lowerBound - shift > first && silent.allSatisfy { hours[$0 - shift] == 0 }
        }
    }
}
