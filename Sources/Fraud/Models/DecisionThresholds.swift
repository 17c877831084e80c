package import Basics
public import Events

/// The probabilities from which a payment is reviewed or blocked.
public struct DecisionThresholds: Sendable, Equatable {
    public let review: Float
    public let block: Float
    /// With an alert budget: from the first a payment competes for it, and from the second it needs none.
    public private(set) var doubtful: Float
    public private(set) var clear: Float

    /// Both are above 0, and `review` is at most `block`. Thresholds above 1 are never reached.
    public init(review: Float, block: Float) {
        precondition(Self.areValid(review, block), "thresholds out of order or bounds")
        self.review = review
        self.block = block
        (doubtful, clear) = (min(0.01, review), block)
    }

    /// Both are kept within 0...`block`.
    public func with(doubtful: Float, clear: Float) -> Self {
        var thresholds = self
        thresholds.clear = clear >= 0 ? min(clear, block) : 0
        thresholds.doubtful = doubtful >= 0 ? min(doubtful, block) : 0
        return thresholds
    }

    public func decision(_ probability: Float) -> Decision {
        if probability >= block { return .block }
        return probability >= review ? .review : .approve
    }

    private static func areValid(_ review: Float, _ block: Float) -> Bool {
        0 < review && review <= block && block <= 2
    }
}

// MARK: - Selection

extension DecisionThresholds {
    /// The costs of mistakes and reviews, in any unit. The thresholds minimise the expected cost.
    ///
    /// An approved fraud costs `missedFraud`, a blocked genuine payment `falseBlock`. A review always costs `review`
    /// and finds the truth.
    public struct Costs: Sendable, Equatable {
        public var missedFraud: Double
        public var falseBlock: Double
        public var review: Double

        public init(missedFraud: Double, falseBlock: Double, review: Double) {
            precondition(min(missedFraud, falseBlock, review) > 0, "a cost is above zero")
            self.missedFraud = missedFraud
            self.falseBlock = falseBlock
            self.review = review
        }
    }

    public init(costs: Costs) {
        let reviewFrom = costs.review / costs.missedFraud
        let blockFrom = 1 - costs.review / costs.falseBlock
        // If reviews are never worth their cost, one threshold remains, where approving and blocking cost the same.
        let either = costs.falseBlock / (costs.falseBlock + costs.missedFraud)
        let (review, block) = reviewFrom < blockFrom ? (reviewFrom, blockFrom) : (either, either)
        self.init(review: max(Float(review), .leastNormalMagnitude), block: max(Float(block), .leastNormalMagnitude))
    }

    /// At most `alertsPerDay` payments a day are reviewed or blocked, on average over `days` with payments of these
    /// probabilities. Payments are blocked from `block` on, or from the review threshold on if that is higher.
    ///
    /// - Parameter weights: how many payments each probability represents; nil: one.
    public init(alertsPerDay: Double, probabilities: [Float], weights: [Float]? = nil, days: Double, block: Float = 0.9)
    {
        precondition(alertsPerDay >= 0 && days > 0 && 0 < block && block <= 2, "a budget out of bounds")
        precondition(weights.map { $0.count == probabilities.count } ?? true, "a probability has a weight")
        let order = probabilities.indices.sorted { probabilities[$0] > probabilities[$1] }
        var left = alertsPerDay * days
        var review = Float.leastNormalMagnitude
        for position in order {
            left -= Double(weights?[position] ?? 1)
            guard left < 0 else { continue }
            // This payment is one too many. The threshold excludes it and all equal ones.
            review = probabilities[position].nextUp
            break
        }
        review = min(max(review, .leastNormalMagnitude), 2)
        self.init(review: review, block: max(review, block))
    }
}

extension DecisionThresholds {
    package func encode(into writer: inout ByteWriter) {
        writer.write(review)
        writer.write(block)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        let review = try reader.readFloat()
        let block = try reader.readFloat()
        guard Self.areValid(review, block) else {
            throw MalformedBytes(offset: reader.offset, reason: "thresholds out of order or bounds")
        }
        self.init(review: review, block: block)
    }
}
