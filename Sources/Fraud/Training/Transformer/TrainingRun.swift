import Detection
import Foundation

/// Runs the optimiser over batches.
struct TrainingRun {
    private let options: TransformerTrainer.Options
    private let sequences: [TrainingSequence]
    private var optimiser: Adam
    /// One for each half of a batch. The result depends on their number.
    private let passes: [TransformerPass]
    /// Used only for its shape and the places of tokens.
    private let shape: Transformer

    init(parameters: [Float], options: TransformerTrainer.Options, sequences: [TrainingSequence]) {
        self.options = options
        self.sequences = sequences
        optimiser = Adam(
            weights: parameters,
            decays: TransformerInitialisation.decays(options.configuration, decay: options.weightDecay),
            averaging: options.averaging)
        passes = (0..<2).map { _ in TransformerPass(options.configuration) }
        shape = Transformer(configuration: options.configuration, parameters: parameters)
    }

    var average: [Float] { optimiser.average }

    /// Trains on all windows once, in order, while the schedule runs from `start` to `end`. Returns the mean loss.
    mutating func epoch(
        _ windows: [TrainingWindow], genuineWeight: Float, from start: Double, to end: Double
    ) -> Double {
        let batches = batches(windows)
        var loss = 0.0
        var weight = 0.0
        for (index, batch) in batches.enumerated() {
            let middle = (batch.lowerBound + batch.upperBound) / 2
            let halves = [batch.lowerBound..<middle, middle..<batch.upperBound].map {
                WindowBatch(windows[$0], of: sequences, for: shape, genuineWeight: genuineWeight)
            }
            let sum = halves[0].weightSum + halves[1].weightSum
            guard sum > 0 else { continue }
            let results = gradients(halves, share: 1 / sum)
            loss += results[0].loss + results[1].loss
            weight += Double(sum)
            let progress = start + (end - start) * (Double(index) + 0.5) / Double(batches.count)
            optimiser.step(
                zip(results[0].gradients, results[1].gradients).map(+),
                rate: options.learningRate * Self.schedule(progress))
        }
        return weight > 0 ? loss / weight : 0
    }

    /// Rises from 0 to 1 over the first tenth, then falls to 0.01 by half a cosine; `progress` is 0...1.
    private static func schedule(_ progress: Double) -> Float {
        guard progress >= 0.1 else { return Float(progress / 0.1) }
        return Float(0.01 + 0.495 * (1 + cos(.pi * (progress - 0.1) / 0.9)))
    }

    /// Splits the windows into batches of at least `batchLabels` labels, except for the last one.
    private func batches(_ windows: [TrainingWindow]) -> [Range<Int>] {
        var batches: [Range<Int>] = []
        var start = 0
        var labels = 0
        for (index, window) in windows.enumerated() {
            labels += window.learnt.count
            if labels >= options.batchLabels || index == windows.count - 1 {
                batches.append(start..<index + 1)
                start = index + 1
                labels = 0
            }
        }
        return batches
    }

    /// The gradients of both halves, computed at the same time if there are two cores.
    private func gradients(_ halves: [WindowBatch], share: Float) -> [(loss: Double, gradients: [Float])] {
        let weights = optimiser.weights
        var results = halves.map { _ in (loss: 0.0, gradients: [Float](repeating: 0, count: weights.count)) }
        results.withUnsafeMutableBufferPointer { results in
            // Each iteration uses its own pass, half and result.
            nonisolated(unsafe) let results = results
            nonisolated(unsafe) let passes = passes
            perform(halves.count, concurrently: options.usesAllProcessors) { half in
                var gradients = results[half].gradients
                results[half].gradients = []
                let loss = weights.withUnsafeBufferPointer { weights in
                    gradients.withUnsafeMutableBufferPointer { gradients in
                        passes[half].learn(
                            halves[half], weights.baseAddress!, share: share, gradients: gradients.baseAddress!)
                    }
                }
                results[half] = (loss, gradients)
            }
        }
        return results
    }

    /// Mean loss of the windows' labelled payments with these weights.
    func loss(of windows: [TrainingWindow], by weights: [Float]) -> Double {
        var loss = 0.0
        var weight = 0.0
        for range in batches(windows) {
            let batch = WindowBatch(windows[range], of: sequences, for: shape, genuineWeight: 1)
            let logits = weights.withUnsafeBufferPointer { passes[0].logits(batch, $0.baseAddress!) }
            for row in logits.indices {
                loss +=
                    Double(batch.weights[row]) * TransformerPass.loss(logit: logits[row], target: batch.targets[row])
                weight += Double(batch.weights[row])
            }
        }
        return weight > 0 ? loss / weight : 0
    }
}

/// Adam with decoupled weight decay (Kingma and Ba 2015; Loshchilov and Hutter 2019). The result of a training is the
/// running average of the weights (Polyak and Juditsky 1992), because it varies less than the last step.
private struct Adam {
    private(set) var weights: [Float]
    /// The running average, corrected for its start at zero.
    var average: [Float] { averageShare > 0 ? averageSum.map { $0 / averageShare } : weights }

    private var first: [Float]
    private var second: [Float]
    private var averageSum: [Float]
    private var averageShare: Float = 0
    private var firstPower: Float = 1
    private var secondPower: Float = 1
    /// Zero for gains and biases, which must not decay.
    private let decays: [Float]
    private let averaging: Float

    init(weights: [Float], decays: [Float], averaging: Float) {
        self.weights = weights
        self.decays = decays
        self.averaging = averaging
        first = [Float](repeating: 0, count: weights.count)
        second = first
        averageSum = first
    }

    /// Makes one step. The gradients are clipped to a length of at most 1.
    mutating func step(_ gradients: [Float], rate: Float) {
        precondition(gradients.count == weights.count, "every weight has a gradient")
        firstPower *= 0.9
        secondPower *= 0.99
        averageShare = averageShare * averaging + 1 - averaging
        let length = gradients.reduce(0) { $0 + $1 * $1 }.squareRoot()
        let cut = length > 1 ? 1 / length : 1
        let (firstScale, secondScale) = (1 / (1 - firstPower), 1 / (1 - secondPower))
        for index in weights.indices {
            let gradient = gradients[index] * cut
            first[index] += 0.1 * (gradient - first[index])
            second[index] += 0.01 * (gradient * gradient - second[index])
            let direction = first[index] * firstScale / ((second[index] * secondScale).squareRoot() + 1e-8)
            weights[index] -= rate * (direction + decays[index] * weights[index])
            averageSum[index] += (1 - averaging) * (weights[index] - averageSum[index])
        }
    }
}
