/// How long it takes until a fraud that nobody has looked at is reported.
///
/// If a third of the frauds is known after 50 days, then a payment of that age without a label counts as a third of an
/// honest one. Frauds and honest payments of every age are then missing in the same proportion, and the latest weeks look
/// neither safer nor worse than they are.
package struct LabelDelays: Sendable {
    /// Later labels come from clearing up old data, and not from disputes.
    private static let longest = 180 * CalendarDay.microseconds
    /// Until so many frauds are reported, the others are assumed to take as long as chargebacks usually do.
    private static let leastReports = 8
    private static let usualDays: ClosedRange<Int64> = 20...120

    /// Ascending, each with the share of the reports that take at most so long.
    private var delays: [Int64] = []
    private var shares: [Float] = []

    /// Every report takes this long.
    package init(days: Int) {
        delays = [Int64(days) * CalendarDay.microseconds]
        shares = [1]
    }

    /// - Parameters:
    ///   - seen: the delays of the reports so far, in microseconds.
    ///   - ages: of the payments. Only the oldest can have shown a long delay yet, so such a delay counts for more.
    package init(seen: [Int64], ages: [Int64]) {
        let ages = ages.sorted()
        var reports = seen.filter { $0 <= Self.longest }.map { delay in
            let oldEnough = ages.count - Self.count(upTo: delay - 1, in: ages)
            return (delay: delay, weight: 1 / max(Double(oldEnough) / Double(max(ages.count, 1)), 0.1))
        }
        let missing = max(Self.leastReports - reports.count, 0)
        for delay in Self.usualDays.map({ $0 * CalendarDay.microseconds }) {
            // No report can speak against a delay that no payment has reached.
            let assumed = delay > ages.last ?? 0 ? Self.leastReports : missing
            reports.append((delay, Double(assumed) / Double(Self.usualDays.count)))
        }
        let total = reports.reduce(0) { $0 + $1.weight }
        var sum = 0.0
        for report in reports.sorted(by: { $0.delay < $1.delay }) {
            sum += report.weight
            delays.append(report.delay)
            shares.append(Float(sum / total))
        }
    }

    /// The share of the reports that have come when their payments are so many microseconds old.
    package func share(atAge age: Int64) -> Float {
        let count = Self.count(upTo: age, in: delays)
        return count == 0 ? 0 : shares[count - 1]
    }

    package var medianDays: Int { Int(delays[shares.firstIndex { $0 >= 0.5 }!] / CalendarDay.microseconds) }

    private static func count(upTo limit: Int64, in sorted: [Int64]) -> Int {
        var range = sorted.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = sorted[middle] <= limit ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }
}
