import API
import ArgumentParser
import Basics
import CEmbeddedFiles
import Detection
import Foundation
import Tables

/// What `model push` needs to make an artifact of a LightGBM model.
struct LightGBMOptions: ParsableArguments {
    /// The text is several times as large as the artifact.
    private static let maximumTextBytes = 128 << 20

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The file of `redoubt features` that it was trained on, which defines its own fields and counters. "
                + "Default: the active rules define them.", valueName: "file"))
    var features: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Without an alert budget, review from here on. Default: 0.1.", valueName: "probability"))
    var reviewFrom: Float?

    @Option(
        name: .long, help: ArgumentHelp("Block from here on; 2 never blocks. Default: 0.9.", valueName: "probability"))
    var blockFrom: Float?

    @Option(name: .long, help: "The model's name. Default: the file's name.")
    var name: String?

    private var review: Float { reviewFrom ?? min(0.1, block) }
    private var block: Float { blockFrom ?? max(0.9, reviewFrom ?? 0) }

    func validate() throws {
        for (option, value) in [("--review-from", reviewFrom ?? 1), ("--block-from", blockFrom ?? 1)] {
            guard 0 < value, value <= 1 || value == 2 else {
                throw ValidationError("\(option) must be above 0 and at most 1, or 2 for never.")
            }
        }
        guard review <= block else { throw ValidationError("--review-from must be at most --block-from.") }
        guard 1...200 ~= name?.utf8.count ?? 1 else { throw ValidationError("--name must have 1 to 200 bytes.") }
    }

    /// What the nodes get for this file: a model of LightGBM is converted, and one of Redoubt stays as it is.
    func artifact(of path: String, for cluster: ClusterClient) async throws -> [UInt8] {
        let bytes = try InputFile.bytes(path, maxBytes: Self.maximumTextBytes)
        if let format = ForeignFormat(of: bytes) {
            guard format == .lightGBM else { throw CommandFailure("\(path): \(format.refusal).") }
            do {
                return try await convert(LightGBMModel(text: bytes), of: path, cluster).encode()
            } catch let refusal as LightGBMRefusal {
                throw CommandFailure("\(path): \(refusal).")
            }
        }
        guard bytes.count <= DetectionModel.maximumBytes else {
            throw CommandFailure("\(path) is larger than \(DetectionModel.maximumBytes) bytes.")
        }
        guard features == nil, reviewFrom == nil, blockFrom == nil, name == nil else {
            throw CommandFailure(
                "\(path) is no text model of LightGBM, so it takes no --features, --review-from, --block-from or --name."
            )
        }
        return bytes
    }

    private func convert(_ source: LightGBMModel, of path: String, _ cluster: ClusterClient) async throws
        -> DetectionModel
    {
        var count = 0
        let start = redoubt_default_model(&count)
        let shipped = try DetectionModel(decoding: Array(UnsafeBufferPointer(start: start, count: count)))
        let thresholds = DecisionThresholds(review: review, block: block)
            .with(doubtful: review / 10, clear: max(review, 0.5))
        let model = try source.model(
            header: header(source, of: path), thresholds: thresholds, available: await ownInputs(cluster), base: shipped
        )
        if !source.reweightingParameters.isEmpty, reviewFrom == nil || blockFrom == nil {
            StandardError.line(
                "Warning: the model was trained with \(source.reweightingParameters.joined(separator: ", ")), so its "
                    + "scores are no probabilities of fraud. It reviews from \(review) and blocks from \(block): "
                    + "choose --review-from and --block-from on payments that it has not seen.")
        }
        return model
    }

    /// It has the file's time, so that pushing a file twice gives one model.
    private func header(_ source: LightGBMModel, of path: String) -> ModelHeader {
        let written = (try? FileManager.default.attributesOfItem(atPath: path))?[.modificationDate] as? Date
        let time = Int64((written ?? Date()).timeIntervalSince1970) * 1_000_000
        var stem = path == "-" ? "lightgbm" : URL(fileURLWithPath: path).deletingPathExtension().lastPathComponent
        while stem.utf8.count > 200 { stem.removeLast() }
        return ModelHeader(
            name: name ?? stem, createdAtMicroseconds: time, trainedFromMicroseconds: time, trainedToMicroseconds: time,
            rows: source.rows, frauds: 0, seeds: [], metrics: [:])
    }

    private func ownInputs(_ cluster: ClusterClient) async throws -> [OwnInput] {
        guard let features else {
            let active: RuleVersion = try await cluster.send(.rules(version: nil))
            // A declared counter is the same in both languages, and the first one accepts all of them.
            let rules = try active.rules.map { try RuleProgram(yaml: $0, source: .stored(in: .previous)) }
            return FeatureDefinitions(of: rules ?? .standard).inputs
        }
        guard let text = try ParquetMetadata.value(of: FeatureDefinitions.key, inFile: features),
            let bytes = Data(base64Encoded: text), let definitions = try? FeatureDefinitions(decoding: Array(bytes))
        else {
            throw CommandFailure(
                "\(features) does not define its columns. Give the file as `redoubt features` wrote it.")
        }
        return definitions.inputs
    }
}
