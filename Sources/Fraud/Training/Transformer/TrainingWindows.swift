import Detection

/// One user's payments in order of arrival, and their labels.
public struct TrainingSequence: Sendable, Equatable {
    /// Payments with the label `unknown` are only context.
    public enum Label: UInt8, Sendable {
        case genuine = 0
        case fraud = 1
        case unknown = 2
    }

    /// A unique number. It also determines the user's fold.
    public var user: UInt64
    public var tokens: [SIMD16<Int8>]
    /// One for each token.
    public var labels: [Label]

    public init(user: UInt64, tokens: [SIMD16<Int8>] = [], labels: [Label] = []) {
        precondition(tokens.count == labels.count, "every token has a label")
        self.user = user
        self.tokens = tokens
        self.labels = labels
    }

    public mutating func append(_ token: SIMD16<Int8>, _ label: Label) {
        tokens.append(token)
        labels.append(label)
    }
}

/// Consecutive payments of one user to train on, and the earlier ones that can influence their logits.
struct TrainingWindow: Sendable {
    let sequence: Int
    /// First token of the context.
    let first: Int
    /// The tokens whose logits are trained.
    let learnt: Range<Int>
    let hasFraud: Bool

    /// The first token whose row is needed at `level`: 0 is the input of the first block, `blocks` the output of the
    /// last. Each block sees 15 rows further back, so later levels need fewer rows.
    func start(level: Int, blocks: Int) -> Int {
        max(first, learnt.lowerBound - (blocks - level) * (Transformer.Configuration.window - 1))
    }

    /// Splits the labelled parts of the sequences into windows of at most `length` payments.
    static func windows(
        of sequences: [TrainingSequence], length: Int, reach: Int, including: (TrainingSequence) -> Bool = { _ in true }
    ) -> [TrainingWindow] {
        var windows: [TrainingWindow] = []
        for (index, sequence) in sequences.enumerated() where including(sequence) {
            var next = 0
            while let start = sequence.labels[next...].firstIndex(where: { $0 != .unknown }) {
                let limit = min(start + length, sequence.labels.count)
                let end = sequence.labels[start..<limit].lastIndex { $0 != .unknown }! + 1
                windows.append(
                    TrainingWindow(
                        sequence: index, first: max(0, start - reach), learnt: start..<end,
                        hasFraud: sequence.labels[start..<end].contains(.fraud)))
                next = end
            }
        }
        return windows
    }
}

/// The rows of many windows, packed without padding, for each level of the network.
struct WindowBatch {
    /// Rows of one window in one level.
    struct Span {
        let start: Int
        let count: Int
    }

    /// levels[level][window]; level 0 is the input of the first block, the last level that of the head.
    private(set) var levels: [[Span]]
    /// For each row of level 0: `Transformer.knotPlaces`.
    private(set) var places: [SIMD16<UInt8>] = []
    /// For each row of the last level: 0 for genuine, 1 for fraud; and its weight, 0 if unknown.
    private(set) var targets: [Float] = []
    private(set) var weights: [Float] = []

    var weightSum: Float { weights.reduce(0, +) }

    func rows(level: Int) -> Int { levels[level].last.map { $0.start + $0.count } ?? 0 }

    /// `genuineWeight`: the weight of payments in windows without fraud, to compensate for windows that were left out.
    /// All others have weight 1.
    init(
        _ windows: ArraySlice<TrainingWindow>, of sequences: [TrainingSequence], for transformer: Transformer,
        genuineWeight: Float
    ) {
        let blocks = transformer.configuration.blocks
        levels = (0...blocks).map { level in
            var next = 0
            return windows.map { window in
                let count = window.learnt.upperBound - window.start(level: level, blocks: blocks)
                defer { next += count }
                return Span(start: next, count: count)
            }
        }
        for window in windows {
            let sequence = sequences[window.sequence]
            for position in window.start(level: 0, blocks: blocks)..<window.learnt.upperBound {
                places.append(transformer.knotPlaces(sequence.tokens[position]))
            }
            for label in sequence.labels[window.learnt] {
                targets.append(label == .fraud ? 1 : 0)
                weights.append(label == .unknown ? 0 : window.hasFraud ? 1 : genuineWeight)
            }
        }
    }
}
