public import Basics
import Events

/// The degree of suspicion of a payment that is neither blocked nor decided by a rule.
public enum Suspicion: Sendable {
    /// It is approved, whatever room the budget has.
    case ordinary
    /// It is reviewed only if it ranks very high among the cluster's payments, whose scores may all be too low.
    case faint
    /// It competes for the budget.
    case doubtful
    /// It is reviewed, whatever room the budget has.
    case clear
}

/// The budget's decision about a payment that competed for it.
public struct AlertChoice: Sendable, Equatable {
    public enum Outcome: UInt8, Sendable, ByteCodable {
        case approved, chosen, heldBack, clear
    }

    public let rank: AlertRank
    public let outcome: Outcome

    public init(rank: AlertRank, _ outcome: Outcome) {
        self.rank = rank
        self.outcome = outcome
    }

    public var isChosen: Bool { outcome == .chosen || outcome == .clear }
}

/// A payment's priority, by its score or its expected loss: the higher it is, the sooner the payment is reviewed.
public struct AlertRank: Sendable, Equatable {
    /// The upper byte is the bin in `ScoreDistribution`, and the lower byte is the position within that bin.
    public let rawValue: UInt16

    /// The number of raw values in each bin.
    private static let stepsPerBin: Float = 256
    /// The natural logarithm of 2, which turns a binary logarithm into a natural one.
    private static let ln2: Float = 0.693_147_2
    /// The number of bins for each factor of e in the odds or in the expected loss. So all bins cover a factor of e³².
    private static let binsPerLogUnit: Float = 8
    /// The lowest bin begins at odds of e⁻¹⁶, so even odds are in the middle.
    private static let logOddsOffset: Float = 16
    /// The lowest bin begins at an expected loss of e⁻¹² euros.
    private static let logEurosOffset: Float = 12
    /// Points are ranked in steps of 1/40.
    private static let binsOfPoints: Float = 40
    /// The least probability or loss, which keeps its logarithm finite.
    private static let leastValue: Float = 1e-9
    /// The least probability that a payment is honest, which keeps the odds finite.
    private static let leastComplement: Float = 1e-7

    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Ranks by the log odds of a model's probability.
    public init(probability: Float) {
        let odds = Double(max(probability, Self.leastValue)) / Double(max(1 - probability, Self.leastComplement))
        self.init(bin: (Float(Mathematics.log2(odds)) * Self.ln2 + Self.logOddsOffset) * Self.binsPerLogUnit)
    }

    /// Ranks by the rules' points, 0...1. Many payments have equal points, so `draw`, 0..<1, orders those.
    public init(points: Float, draw: Float) {
        self.init(bin: (min(max(points, 0), 1) * Self.binsOfPoints).rounded(.down) + draw)
    }

    /// Ranks by the logarithm of an expected loss in euros. `draw`, 0..<1, adds up to one bin.
    init(expectedLoss: Float, draw: Float) {
        let logEuros = Mathematics.log2(max(expectedLoss, Self.leastValue)) * Self.ln2
        self.init(bin: (logEuros + Self.logEurosOffset) * Self.binsPerLogUnit + draw)
    }

    private init(bin: Float) { rawValue = UInt16(min(max(bin * Self.stepsPerBin, 0), Float(UInt16.max))) }

    var bin: Int { Int(rawValue >> 8) }
    /// The position within the bin, 0..<1.
    var fraction: Float { Float(rawValue & 0xFF) / Self.stepsPerBin }
}

/// A histogram of the ranks of the latest payments. Older payments count less.
struct ScoreDistribution: Sendable, Equatable {
    /// The number of bins.
    static let size = 256
    /// When the bins hold so many payments, all counts are halved.
    private static let capacity: UInt32 = 1 << 14

    private var counts = RecentCounts(bins: size, capacity: capacity)

    /// Whether at most `share` of the payments rank as high. The payment itself counts as `ownWeight` payments.
    func isAtTop(_ rank: AlertRank, share: Float, ownWeight: Float) -> Bool {
        let most = share * Float(counts.total + 1)
        var above = ownWeight
        // Most payments are far from the top, so the loop ends after a few bins.
        var bin = Self.size - 1
        while bin > rank.bin, above <= most {
            above += Float(counts[bin])
            bin -= 1
        }
        return above + Float(counts[rank.bin]) * (1 - rank.fraction) <= most
    }

    mutating func add(_ rank: AlertRank) { counts.add(rank.bin) }
}

extension ScoreDistribution: ByteCodable {
    static var minimumByteCount: Int { 4 * size }

    func encode(into writer: inout ByteWriter) { counts.encode(into: &writer) }

    init(from reader: inout ByteReader) throws(MalformedBytes) { try counts.decode(from: &reader) }
}

extension AlertChoice: ByteCodable {
    public static var minimumByteCount: Int { 3 }

    public func encode(into writer: inout ByteWriter) {
        writer.write(rank.rawValue)
        outcome.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        rank = AlertRank(rawValue: try reader.read())
        outcome = try Outcome(from: &reader)
    }
}
