public import Basics
import CScoring
public import Events

/// A small causal transformer over a user's payments. In each block a payment depends on itself and the 15 before it,
/// never on later ones.
///
/// Pre-norm blocks (Xiong and others 2020) with root-mean-square norms (Zhang and Sennrich 2019), attention within a
/// sliding window with trained biases for the distance (as in ALiBi and T5), and a hidden layer with ReLU. Numbers in a
/// token are embedded piecewise linearly (Gorishniy and others 2022), categories by their own vectors. The code uses
/// only + - × ÷ and √ in a fixed order, so equal payments have equal logits on every machine with IEEE 754 numbers.
public struct Transformer: Sendable, Equatable {
    public let configuration: Configuration
    /// The trained numbers, in the order of `TransformerLayout`.
    package let parameters: [Float]
    package let layout: TransformerLayout
    /// For each block and head the 16 biases twice, so that those for any rotation of the ring are 16 consecutive
    /// numbers.
    let ringBiases: [Float]
    let placement: TokenPlacement
    /// Changes the speed, never a result.
    package var usesWideVectors = redoubt_has_wide_vectors()

    /// The number of parameters must match the layout.
    package init(configuration: Configuration, parameters: [Float]) {
        precondition(configuration.isValid, "a transformer's shape is within its limits")
        let layout = TransformerLayout(configuration)
        precondition(parameters.count == layout.count, "a transformer has as many parameters as its layout")
        self.configuration = configuration
        self.parameters = parameters
        self.layout = layout
        placement = TokenPlacement(configuration)
        let window = Configuration.window
        ringBiases = layout.blocks.flatMap { block in
            (0..<configuration.heads).flatMap { head in
                (0..<2 * window).map { place in
                    parameters[block.distanceBias + head * window + (window - 1 - place) & (window - 1)]
                }
            }
        }
    }

    /// A user's state between two payments: for each block the keys and values of the last 16. About 8 KB at width 32.
    public struct UserState: Sendable, Equatable {
        /// The number of the next payment.
        var position: Int64 = 0
        /// How many earlier payments the next one can attend to: 0...15.
        var filled = 0
        var numbers: [Float]

        init(_ configuration: Configuration) {
            numbers = [Float](repeating: 0, count: configuration.stateCount)
        }
    }

    /// The state before a user's first payment.
    public func emptyState() -> UserState { UserState(configuration) }

    /// The logit of fraud for a user's next payment. Updates the state.
    public func step(_ token: SIMD16<Int8>, _ state: inout UserState) -> Float {
        precondition(state.numbers.count == configuration.stateCount, "the state has the network's shape")
        let (position, filled) = (state.position, state.filled)
        state.position += 1
        state.filled = min(filled + 1, Configuration.window - 1)
        return state.numbers.withUnsafeMutableBufferPointer { numbers in
            step(token, position: position, filled: filled, numbers.baseAddress!)
        }
    }

    /// The position of each byte between the knots of its embedding: 16 × the lower knot + the sixteenths above it.
    package func knotPlaces(_ token: SIMD16<Int8>) -> SIMD16<UInt8> { placement.places(token) }

    /// The logits of all of a user's payments, oldest first.
    public func streamedLogits(_ tokens: some Sequence<SIMD16<Int8>>) -> [Float] {
        var state = emptyState()
        return tokens.map { step($0, &state) }
    }
}

extension Transformer.Configuration {
    /// The size of `UserState.numbers`.
    package var stateCount: Int { blocks * 2 * Self.window * width }

    /// Bytes per user in a `TransformerCache`, without its bookkeeping.
    public var stateByteCount: Int { stateCount * MemoryLayout<Float>.stride }
}

extension Transformer {
    /// The shape, the fields to read, and the parameters as 32-bit floats.
    public func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(UInt8(configuration.width))
        writer.write(UInt8(configuration.blocks))
        writer.write(UInt16(configuration.feedForward))
        writer.write(configuration.readFields)
        writer.write(configuration.absentFields)
        for field in 0..<Configuration.fields { writer.write(configuration.factors[field]) }
        writer.write(UInt32(parameters.count))
        for parameter in parameters { writer.write(parameter) }
    }

    /// Accepts any bytes, and throws if the shape, the number of parameters or a parameter is invalid.
    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let offset = reader.offset
        func malformed(_ reason: String) -> MalformedBytes { MalformedBytes(offset: offset, reason: reason) }
        let version = try reader.read(UInt8.self)
        guard version == Self.formatVersion else { throw malformed("transformer of unknown format \(version)") }
        var configuration = Configuration()
        configuration.width = Int(try reader.read(UInt8.self))
        configuration.blocks = Int(try reader.read(UInt8.self))
        configuration.feedForward = Int(try reader.read(UInt16.self))
        configuration.readFields = try reader.read()
        configuration.absentFields = try reader.read()
        for field in 0..<Configuration.fields { configuration.factors[field] = try reader.read() }
        guard configuration.isValid else { throw malformed("transformer's shape is beyond its limits") }
        let count = try reader.readCount(elementsOfAtLeast: 4)
        guard count == TransformerLayout(configuration).count else {
            throw malformed("\(count) parameters are not those of the transformer's shape")
        }
        var parameters: [Float] = []
        parameters.reserveCapacity(count)
        for _ in 0..<count {
            let parameter = try reader.readFloat()
            guard abs(parameter) < 1e4 else { throw malformed("transformer's parameter is beyond 10,000") }
            parameters.append(parameter)
        }
        self.init(configuration: configuration, parameters: parameters)
    }

    private static let formatVersion: UInt8 = 1
}

extension Transformer {
    /// The state of a user with this history, identical to the bit to that after `step` for every payment. No logit
    /// depends on more payments than the history holds.
    public func state(after history: TokenSequence) -> UserState {
        var state = emptyState()
        guard history.length > 0 else { return state }
        _ = step(history[history.length - 1], afterFirst: history.length - 1, of: history, &state.numbers)
        state.position = history.count
        state.filled = min(history.length, Configuration.window - 1)
        return state
    }

    /// The logit of `token`, the user's payment number `position`, which attends to `filled` earlier ones in `state`.
    func step(_ token: Token, position: Int64, filled: Int, _ state: UnsafeMutablePointer<Float>) -> Float {
        withUnsafeBytes(of: placement.places(token)) { advance($0, position: position, filled: filled, state) }
    }

    /// The logit of `token` after so many tokens of the history. Builds the state, whatever it held.
    func step(
        _ token: Token, afterFirst length: Int, of history: TokenSequence,
        _ state: UnsafeMutablePointer<Float>
    ) -> Float {
        let first = max(0, length - configuration.reach)
        let position = history.count - Int64(history.length - first)
        return withUnsafeTemporaryAllocation(of: SIMD16<UInt8>.self, capacity: length - first + 1) { places in
            for place in first..<length { places[place - first] = placement.places(history[place]) }
            places[length - first] = placement.places(token)
            return advance(UnsafeRawBufferPointer(places), position: position, filled: 0, state)
        }
    }

    private func advance(
        _ places: UnsafeRawBufferPointer, position: Int64, filled: Int, _ state: UnsafeMutablePointer<Float>
    ) -> Float {
        func block(_ part: TransformerLayout.Block) -> redoubt_block {
            redoubt_block(
                attentionGain: part.attentionGain, query: part.query, queryBias: part.queryBias,
                keyValue: part.keyValue, output: part.output, hiddenGain: part.hiddenGain, expand: part.expand,
                expandBias: part.expandBias, contract: part.contract, contractBias: part.contractBias)
        }
        var shape = redoubt_transformer(
            width: configuration.width, feedForward: configuration.feedForward, blocks: configuration.blocks,
            embedding: layout.embedding, finalGain: layout.finalGain, head: layout.head, headBias: layout.headBias,
            first: block(layout.blocks[0]), last: block(layout.blocks[configuration.blocks - 1]))
        let payments = redoubt_payments(
            places: places.assumingMemoryBound(to: UInt8.self).baseAddress, count: places.count / Configuration.fields,
            position: Int(position), filled: filled)
        return redoubt_transformer_advance(&shape, parameters, ringBiases, payments, state, usesWideVectors)
    }
}
