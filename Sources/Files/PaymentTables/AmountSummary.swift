import Detection
import Tables

/// The smallest, median and largest amount of each currency, so that a reader of the report notices a wrong unit.
///
/// It counts how often each amount occurs. Once a currency has too many different amounts, it keeps only their first three
/// digits. That bounds the memory, and leaves the median right within 0.5 %.
struct AmountSummary {
    private struct Tally {
        static let mostExactAmounts = 4_096

        let currency: CurrencyTag
        let decimals: Int
        var smallest = Int64.max
        var largest = Int64.min
        var count = 0
        var isExact = true
        var occurrences: [Int64: Int] = [:]

        /// Minor units in a major one.
        var unit: Int64 { (0..<decimals).reduce(1) { product, _ in 10 * product } }

        mutating func add(_ amount: Int64) {
            smallest = min(smallest, amount)
            largest = max(largest, amount)
            count += 1
            occurrences[isExact ? amount : Self.rounded(amount), default: 0] += 1
            guard isExact, occurrences.count > Self.mostExactAmounts else { return }
            occurrences = Dictionary(occurrences.map { (Self.rounded($0.key), $0.value) }, uniquingKeysWith: +)
            isExact = false
        }

        private static func rounded(_ amount: Int64) -> Int64 {
            var step: Int64 = 1
            while amount / step >= 1_000 { step *= 10 }
            return (amount / step + (2 * (amount % step) >= step ? 1 : 0)) * step
        }

        private func amount(atRank rank: Int) -> Int64 {
            var seen = 0
            for (amount, times) in occurrences.sorted(by: { $0.key < $1.key }) {
                seen += times
                if seen > rank { return min(max(amount, smallest), largest) }
            }
            return largest
        }

        var median: Int64 {
            let lower = amount(atRank: (count - 1) / 2)
            return lower + (amount(atRank: count / 2) - lower) / 2
        }

        func text(_ amount: Int64) -> String { DecimalNumber(units: amount, decimals: decimals).text }
    }

    /// Fewer amounts like 120.00 may all be whole by chance.
    private static let fewAmounts = 20
    /// ISO 4217 gives them decimals that nobody pays with, and their prices are large.
    private static let usuallyWhole: Set<String> = ["COP", "CZK", "HUF", "IDR", "PKR", "RSD", "TWD"]

    private var tallies: [Tally] = []
    private var hasFractions = false
    /// Some cell is like 120.00 or €120.
    var hasWrittenDecimals = false

    mutating func add(_ money: PaymentRow.Money) {
        let index = tallies.firstIndex { $0.currency == money.currency } ?? tallies.count
        if index == tallies.count { tallies.append(Tally(currency: money.currency, decimals: Int(money.exponent))) }
        tallies[index].add(money.minorUnits)
        hasFractions = hasFractions || money.minorUnits % tallies[index].unit != 0
    }

    /// One for each currency, the most frequent first.
    var lines: [String] {
        tallies.sorted { $0.count > $1.count }.map { tally in
            "\(tally.currency): smallest \(tally.text(tally.smallest)), median \(tally.isExact ? "" : "about ")"
                + "\(tally.text(tally.median)), largest \(tally.text(tally.largest))"
        }
    }

    /// Few shops have a usual order of 500 without cents, but many have one of 5.00. Prices such as 199 may be either, and
    /// so may smaller amounts if none is below 100.
    var areLikelyMinorUnits: Bool {
        !hasWrittenDecimals
            && tallies.contains { tally in
                guard tally.decimals > 0, !Self.usuallyWhole.contains("\(tally.currency)") else { return false }
                let endInNine = tally.occurrences.filter { $0.key / tally.unit % 10 == 9 }.values.reduce(0, +)
                let usual: Int64 = 2 * endInNine >= tally.count ? 99 : tally.smallest >= 100 * tally.unit ? 250 : 500
                return tally.median >= usual * tally.unit
            }
    }

    /// Nil unless the amounts may be minor units.
    var doubt: String? {
        let large = tallies.filter { $0.decimals > 0 && $0.largest >= 100 * $0.unit }
        guard !hasFractions, let tally = large.max(by: { $0.count < $1.count }),
            !hasWrittenDecimals || tally.count >= Self.fewAmounts
        else { return nil }
        let written = tally.largest / tally.unit
        return "all amounts are whole numbers. If they are cents, so that \(written) is \(tally.text(written)) "
            + "\(tally.currency), give --minor-units"
    }
}
