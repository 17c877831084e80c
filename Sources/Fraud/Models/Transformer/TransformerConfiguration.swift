import Events

extension Transformer {
    /// The shape of the network, and how it reads tokens.
    public struct Configuration: Sendable, Equatable {
        /// Numbers per payment between the blocks: a multiple of 32, 32...128.
        public var width = 32
        /// 1 or 2. With two blocks a payment depends on the 30 before it, which `TokenSequence` holds.
        public var blocks = 2
        /// Width of the hidden layer of each block: a multiple of 32, 32...256.
        public var feedForward = 64
        /// Bit f: byte f of a token is read. Other bytes count as 0.
        public var readFields: UInt16 = .max
        /// Bit f: -1 in byte f means unknown, and has its own knot.
        public var absentFields: UInt16 = 0
        /// Factors for the bytes before the embedding, 1...16. With 16 each of the categories 0...7 has its own knot.
        /// Smaller factors spread a small range over more knots.
        public var factors = SIMD16<Int8>(repeating: 1)

        public init() {}

        /// Positions that a payment attends to, including its own.
        public static let window = 16
        /// Each head uses this many of a payment's numbers.
        public static let headWidth = 8
        package static let fields = 16
        /// Points in a byte's range, 16 apart, that have a trained vector.
        package static let knots = 17

        public var heads: Int { width / Self.headWidth }

        /// Earlier payments that can influence a logit.
        package var reach: Int { blocks * (Self.window - 1) }

        var isValid: Bool {
            (32...128).contains(width) && width.isMultiple(of: 32) && (1...2).contains(blocks)
                && (32...256).contains(feedForward) && feedForward.isMultiple(of: 32)
                && factors.min() >= 1 && factors.max() <= 16
        }
    }
}

extension Transformer.Configuration {
    /// For tokens as `TokenField` describes them; `usesMerchantLabels`: whether to read the fields from merchants'
    /// labels.
    public init(usesMerchantLabels: Bool) {
        self.init()
        for field in TokenField.allCases {
            let bit: UInt16 = 1 << field.rawValue
            if TokenField.merchantLabelFields.contains(field.rawValue), !usesMerchantLabels { readFields &= ~bit }
            switch field.categories {
            case nil: absentFields |= bit
            case .some(...8): factors[field.rawValue] = 16
            case .some: factors[field.rawValue] = 4
            }
        }
    }

    public var usesMerchantLabels: Bool {
        TokenField.merchantLabelFields.allSatisfy { readFields >> $0 & 1 == 1 }
    }
}

/// The position of each part of the network in the array of parameters. Matrices are stored input by input: the weights
/// of input 0 for all outputs, then those of input 1.
package struct TransformerLayout: Sendable, Equatable {
    package struct Block: Sendable, Equatable {
        /// width: gain of the norm before attention.
        package let attentionGain: Int
        /// width × width and width.
        package let query: Int
        package let queryBias: Int
        /// width × 2 width: a key's numbers, then a value's.
        package let keyValue: Int
        /// heads × window: the bias for each distance, 0 first.
        package let distanceBias: Int
        /// width × width.
        package let output: Int
        /// width: gain of the norm before the hidden layer.
        package let hiddenGain: Int
        /// width × feedForward and feedForward.
        package let expand: Int
        package let expandBias: Int
        /// feedForward × width and width.
        package let contract: Int
        package let contractBias: Int
    }

    /// fields × knots × width.
    package let embedding: Int
    package let blocks: [Block]
    /// width: the gain of the last norm; width: the weights of the logit; and its bias.
    package let finalGain: Int
    package let head: Int
    package let headBias: Int
    /// Parameters in all.
    package let count: Int

    package init(_ configuration: Transformer.Configuration) {
        let width = configuration.width
        let hidden = configuration.feedForward
        var next = 0
        func take(_ count: Int) -> Int {
            defer { next += count }
            return next
        }
        embedding = take(Transformer.Configuration.fields * Transformer.Configuration.knots * width)
        blocks = (0..<configuration.blocks).map { _ in
            Block(
                attentionGain: take(width), query: take(width * width), queryBias: take(width),
                keyValue: take(2 * width * width),
                distanceBias: take(configuration.heads * Transformer.Configuration.window),
                output: take(width * width), hiddenGain: take(width), expand: take(width * hidden),
                expandBias: take(hidden), contract: take(hidden * width), contractBias: take(width))
        }
        finalGain = take(width)
        head = take(width)
        headBias = take(1)
        count = next
    }
}

/// The positions of a token's bytes between the knots of their embeddings.
struct TokenPlacement: Sendable, Equatable {
    /// The places of all 256 values of each field: 4 KB.
    private let table: [UInt8]

    init(_ configuration: Transformer.Configuration) {
        table = (0..<Transformer.Configuration.fields).flatMap { field in
            (0...UInt8.max).map { Self.place(Int8(bitPattern: $0), field, configuration) }
        }
    }

    private static func place(_ byte: Int8, _ field: Int, _ configuration: Transformer.Configuration) -> UInt8 {
        let isRead = configuration.readFields >> field & 1 == 1
        let isAbsent = byte == -1 && configuration.absentFields >> field & 1 == 1
        guard isRead else { return 0x80 }
        let factor = configuration.factors[field]
        // The product must fit in a byte.
        let limit = 127 / factor
        let spread = isAbsent ? -16 : min(max(byte, -limit), limit) * factor
        return UInt8(bitPattern: spread) ^ 0x80
    }

    /// For each byte 16 × the lower knot + the sixteenths above it; 0 is at knot 8.
    @inline(__always)
    func places(_ token: SIMD16<Int8>) -> SIMD16<UInt8> {
        table.withUnsafeBufferPointer { table in
            var places = SIMD16<UInt8>.zero
            for field in 0..<16 { places[field] = table[field << 8 | Int(UInt8(bitPattern: token[field]))] }
            return places
        }
    }
}
