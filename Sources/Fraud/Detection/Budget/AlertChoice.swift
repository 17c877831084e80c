public import Basics
import Events

/// How suspicious a payment is that no rule decides and that is not blocked.
public enum Suspicion: Sendable {
    /// It is approved, whatever room the budget has.
    case ordinary
    /// It is reviewed only if it stands out among the cluster's payments: a model's scores may all be too low there.
    case faint
    /// It competes for the budget.
    case doubtful
    /// It is reviewed, whatever room the budget has.
    case clear
}

/// What the budget has made of a payment.
public struct AlertChoice: Sendable, Equatable {
    public enum Outcome: UInt8, Sendable, ByteCodable {
        case approved, chosen, heldBack, clear
    }

    public let rank: AlertRank
    public let outcome: Outcome

    public init(rank: AlertRank, _ outcome: Outcome) { (self.rank, self.outcome) = (rank, outcome) }

    public var isChosen: Bool { outcome == .chosen || outcome == .clear }
}

/// A payment's place among others by its score or its expected loss: the higher, the sooner it is reviewed.
public struct AlertRank: Sendable, Equatable {
    /// 256 for each bin of `ScoreDistribution`.
    public let rawValue: UInt16

    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// By a model's probability: eight bins for each unit of the log odds.
    public init(probability: Float) {
        let odds = Double(max(probability, 1e-9)) / Double(max(1 - probability, 1e-7))
        self.init(bin: (Float(Mathematics.log2(odds)) * 0.693_147_2 + 16) * 8)
    }

    /// By the rules' points, 0...1. Many payments have equal ones; `draw`, 0..<1, decides among them.
    public init(points: Float, draw: Float) {
        self.init(bin: (min(max(points, 0), 1) * 40).rounded(.down) + draw)
    }

    /// By an expected loss in euros: eight bins for each factor of e. `draw`, 0..<1, adds up to one bin.
    init(expectedLoss: Float, draw: Float) {
        self.init(bin: (Mathematics.log2(max(expectedLoss, 1e-9)) * 0.693_147_2 + 12) * 8 + draw)
    }

    private init(bin: Float) { rawValue = UInt16(min(max(bin * 256, 0), 65_535)) }

    var bin: Int { Int(rawValue >> 8) }
    /// Within the bin, 0..<1.
    var fraction: Float { Float(rawValue & 255) / 256 }
}

/// How the latest payments scored. Older ones count less.
struct ScoreDistribution: Sendable, Equatable {
    static let size = 256

    private var counts = RecentCounts(bins: size, capacity: 1 << 14)

    /// Whether at most `share` of the payments score as high. The payment itself counts as `own`.
    func holds(_ rank: AlertRank, within share: Float, own: Float) -> Bool {
        let most = share * Float(counts.total + 1)
        var above = own
        // Most payments are far from the top, and known to be so after a few steps.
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
