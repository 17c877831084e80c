package import Basics
package import Detection

/// What a model has seen in about a day: how its scores are distributed, and how often each input was missing.
package struct ScorePeriod: Sendable, Equatable {
    /// The inputs of every model, as the API names them. A model's own inputs follow them.
    package static let commonInputs = ["user_id", "device_id", "ip", "country"]
    /// The index of each of `commonInputs`.
    private enum CommonInput {
        static let user = 0
        static let device = 1
        static let ip = 2
        static let country = 3
    }

    /// Four bins for each doubling of a probability, from 2^-40 to 1. They are the leading bits of the Float.
    private static let binCount = 160
    private static let droppedBits: UInt32 = 21
    private static let firstBin = Int(Float(0x1p-40).bitPattern >> droppedBits)
    /// The stability index compares the groups between these quantiles: the deciles, and the two ends.
    private static let quantiles = [0.01, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.99]
    /// The quantiles of a low, a middle and a high score.
    private static let typicalQuantiles = [0.1, 0.5, 0.95]
    /// An empty group counts as half a payment, so that its logarithm is finite.
    private static let paymentsOfEmptyGroup = 0.5
    private static let naturalLogarithmOfTwo = 0.693_147_180_559_945_3
    /// The decoder refuses a bin with more payments, so that no later sum overflows.
    private static let binLimit: UInt64 = 1 << 48

    package private(set) var payments: UInt64 = 0
    /// The day on which the period began, as `ScoreHistory` counts days.
    let day: UInt32
    private var bins = [UInt64](repeating: 0, count: binCount)
    /// For each input, the number of payments that lacked it. Own inputs after the last one that was ever missing have
    /// no element.
    private var missing = [UInt64](repeating: 0, count: commonInputs.count)

    init(day: UInt32) { self.day = day }

    /// The sum of these periods.
    package init(merging periods: some Sequence<ScorePeriod>) {
        day = 0
        for period in periods {
            payments += period.payments
            for bin in bins.indices { bins[bin] += period.bins[bin] }
            for input in period.missing.indices { addMissing(input, count: period.missing[input]) }
        }
    }

    package mutating func add(_ probability: Float, of event: borrowing PaymentEvent, lacking own: MissingInputs) {
        payments += 1
        let bin = Int(probability.magnitude.bitPattern >> Self.droppedBits) - Self.firstBin
        bins[min(max(bin, 0), Self.binCount - 1)] += 1
        if event.userKey == 0 { missing[CommonInput.user] += 1 }
        if event.deviceKey == 0 { missing[CommonInput.device] += 1 }
        if event.ipKey == 0 { missing[CommonInput.ip] += 1 }
        if event.country == .unknown { missing[CommonInput.country] += 1 }
        own.forEachPosition { addMissing(Self.commonInputs.count + $0, count: 1) }
    }

    private mutating func addMissing(_ input: Int, count: UInt64) {
        while missing.count <= input { missing.append(0) }
        missing[input] += count
    }

    /// No input from this index on was ever missing.
    var inputCount: Int { missing.count }

    /// The share of the payments that had this input.
    package func share(having input: Int) -> Double {
        input < missing.count ? 1 - Double(missing[input]) / Double(max(payments, 1)) : 1
    }

    /// The score that this share of the payments do not exceed, to within an eighth.
    package func score(atQuantile quantile: Double) -> Double {
        let bin = bin(atQuantile: quantile)
        // The bin's leading bits, followed by a one, are the bit pattern of the middle of the bin.
        let middle = UInt32(2 * (Self.firstBin + bin) + 1) << (Self.droppedBits - 1)
        return bin == 0 ? 0 : Double(Float(bitPattern: middle))
    }

    /// Whether its low, middle and high scores all differ from the other's by less than this factor.
    func isWithin(_ factor: Double, of other: ScorePeriod) -> Bool {
        Self.typicalQuantiles.allSatisfy { quantile in
            let own = score(atQuantile: quantile)
            let others = other.score(atQuantile: quantile)
            return max(own, others) <= factor * min(own, others)
        }
    }

    private func bin(atQuantile quantile: Double) -> Int {
        var below: UInt64 = 0
        for bin in bins.indices {
            below += bins[bin]
            if Double(below) >= quantile * Double(payments) { return bin }
        }
        return Self.binCount - 1
    }

    /// The population stability index, Σ (q - p) · ln(q / p), over the groups between the quantiles of `earlier`.
    ///
    /// Two samples of one distribution differ by chance, so that part is subtracted. `error` is its standard deviation.
    func stability(against earlier: ScorePeriod) -> (index: Double, error: Double) {
        let cuts = Self.quantiles.map(earlier.bin(atQuantile:))
        // Scores below all usual ones get their own group, even if nearly all usual ones are equal.
        let edges = Set([0, cuts[0], Self.binCount] + cuts.map { $0 + 1 }).sorted()
        let least = Self.paymentsOfEmptyGroup / Double(max(min(payments, earlier.payments), 1))
        var index = 0.0
        for (start, end) in zip(edges, edges.dropFirst()) {
            let before = max(earlier.share(inBins: start..<end), least)
            let now = max(share(inBins: start..<end), least)
            index += (now - before) * Mathematics.log2(now / before) * Self.naturalLogarithmOfTwo
        }
        // By chance alone, the index is `unit` times a chi-squared variable. Its degrees of freedom are one fewer than
        // the groups, its mean equals them, and its variance is twice as much.
        let freedom = Double(edges.count - 2)
        let unit = 1 / Double(max(payments, 1)) + 1 / Double(max(earlier.payments, 1))
        return (max(index - freedom * unit, 0), (2 * freedom).squareRoot() * unit)
    }

    private func share(inBins range: Range<Int>) -> Double {
        Double(bins[range].reduce(0, +)) / Double(max(payments, 1))
    }
}

extension ScorePeriod: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(day, bins, missing) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        day = try reader.read()
        bins = try reader.readArray()
        missing = try reader.readArray()
        let total = bins.reduce(0, &+)
        guard bins.count == Self.binCount, bins.allSatisfy({ $0 < Self.binLimit }),
            missing.count >= Self.commonInputs.count, missing.allSatisfy({ $0 <= total })
        else { throw MalformedBytes(offset: reader.offset, reason: "an impossible period of scores") }
        payments = total
    }
}
