public import Basics
import Events
public import Rules

/// A trained model: forest, transformer, fusion, calibration and thresholds. They are trained and replaced together.
///
/// An imported model has trees from LightGBM instead of the fusion. Its forest and its transformer only give the scores
/// that rules may read.
public struct DetectionModel: Sendable, Equatable {
    public private(set) var header: ModelHeader
    /// Its input is the features in order.
    public let forest: IsolationForest
    public let transformer: Transformer
    /// Its input is `FusionColumns`, and then the columns of `ownInputs`. It has no trees in an imported model.
    public let fusion: BoostedTrees
    package private(set) var imported: ImportedFusion?
    public let ownInputs: [OwnInput]
    public let calibration: Calibration
    public private(set) var thresholds: DecisionThresholds
    /// The number of features that the model knows. A stored model may know fewer than the program has.
    public let features: Int

    /// The maximum size of an artifact.
    public static let maximumBytes = 4 << 20

    /// Sets the header's id.
    public init(
        header: ModelHeader, forest: IsolationForest, transformer: Transformer, fusion: BoostedTrees,
        calibration: Calibration, thresholds: DecisionThresholds, ownInputs: [OwnInput] = []
    ) {
        precondition(forest.columnCount == Feature.count, "the forest's input is the features")
        precondition(
            fusion.columnCount == FusionColumns.count + 2 * ownInputs.count, "the fusion's input is its columns")
        self.ownInputs = ownInputs
        self.header = header
        self.forest = forest
        self.transformer = transformer
        self.fusion = fusion
        self.calibration = calibration
        self.thresholds = thresholds
        features = Feature.count
        self.header.id = RuleNames.fingerprintText(content)
    }

    /// With the forest and the transformer of `base`.
    init(
        header: ModelHeader, base: DetectionModel, imported: ImportedFusion, thresholds: DecisionThresholds,
        ownInputs: [OwnInput]
    ) {
        let noTrees = FlatTrees(height: 1, columnCount: FusionColumns.count + 2 * ownInputs.count)
        self.init(
            header: header, forest: base.forest, transformer: base.transformer,
            fusion: BoostedTrees(trees: noTrees, base: 0), calibration: .identity, thresholds: thresholds,
            ownInputs: ownInputs)
        self.imported = imported
        self.header.id = RuleNames.fingerprintText(content)
    }

    /// Whether LightGBM has trained it. Only a `Detector` can then give its probabilities, because it reads a payment's texts.
    public var isImported: Bool { imported != nil }
    /// The probability that an imported model gives a typical row of its training; nil for other models.
    package var typicalImportedScore: Double? { imported.map { Double(Mathematics.sigmoid($0.trees.meanMargin)) } }

    public func with(_ thresholds: DecisionThresholds) -> DetectionModel {
        if let imported {
            return DetectionModel(
                header: header, base: self, imported: imported, thresholds: thresholds, ownInputs: ownInputs)
        }
        return DetectionModel(
            header: header, forest: forest, transformer: transformer, fusion: fusion, calibration: calibration,
            thresholds: thresholds, ownInputs: ownInputs)
    }

    /// Not for an imported model.
    package func with(_ fusion: BoostedTrees) -> DetectionModel {
        DetectionModel(
            header: header, forest: forest, transformer: transformer, fusion: fusion, calibration: calibration,
            thresholds: thresholds, ownInputs: ownInputs)
    }

    /// Bytes in memory, without the header.
    package var byteCount: Int {
        forest.byteCount + fusion.byteCount + transformer.parameters.count * MemoryLayout<Float>.stride
            + (imported?.trees.byteCount ?? 0)
    }
}

// MARK: - The artifact

extension DetectionModel {
    /// "RDBTMDL" and the format's version.
    private static let magic: [UInt8] = Array("RDBTMDL".utf8) + [3]

    /// The size of what `encode` gives.
    var artifactBytes: Int { content.count + 16 }

    /// The artifact: magic (8 bytes), checksum of the content (8), and the content: fingerprint of the columns (8),
    /// header, forest, transformer, fusion, calibration, thresholds, and since format 2 the thresholds for a budget and
    /// the own inputs. Since format 3 counters have their definitions, and an imported model ends with its trees.
    /// Another model ends with its fusion's floor, if it has one. Equal models have equal bytes.
    public func encode() -> [UInt8] {
        let content = self.content
        var writer = ByteWriter(reservingCapacity: content.count + 16)
        writer.append(Self.magic)
        writer.write(RuleNames.fingerprint(content))
        writer.append(content)
        precondition(writer.count <= Self.maximumBytes, "a model has at most 4 MB")
        return writer.bytes
    }

    /// Decodes an artifact. Accepts any bytes, and throws if they are damaged, in another format or for other columns.
    public init(decoding bytes: [UInt8]) throws(MalformedBytes) {
        guard bytes.count <= Self.maximumBytes else {
            throw MalformedBytes(offset: 0, reason: "\(bytes.count) bytes; a model has at most \(Self.maximumBytes)")
        }
        guard bytes.starts(with: Self.magic.dropLast()) else {
            throw MalformedBytes(
                offset: 0, reason: ForeignFormat(of: bytes)?.refusal ?? "these are not the bytes of a model")
        }
        guard bytes.count >= 16, 1...3 ~= bytes[7] else {
            throw MalformedBytes(offset: 7, reason: "a model's format that this program doesn't know")
        }
        let result = bytes.withUnsafeBytes { raw in
            var reader = ByteReader(raw)
            return Result { () throws(MalformedBytes) in try Self(from: &reader) }
        }
        self = try result.get()
    }

    private init(from reader: inout ByteReader) throws(MalformedBytes) {
        let format = try reader.take(Self.magic.count)[7]
        let checksum = try reader.read(UInt64.self)
        let content = reader.bytes[reader.offset...]
        guard checksum == RuleNames.fingerprint(content) else {
            throw MalformedBytes(offset: Self.magic.count, reason: "the checksum differs: the model is damaged")
        }
        guard let known = FusionColumns.features(of: try reader.read()) else {
            throw MalformedBytes(offset: reader.offset - 8, reason: "the model was trained on other features")
        }
        header = try ModelHeader(from: &reader)
        let forest = try IsolationForest(from: &reader)
        transformer = try Transformer(from: &reader)
        var fusion = try BoostedTrees(from: &reader)
        calibration = try Calibration(from: &reader)
        thresholds = try DecisionThresholds(from: &reader)
        var inputs: [OwnInput] = []
        if format > 1 {
            thresholds = try thresholds.with(doubtful: reader.readFloat(), clear: reader.readFloat())
            for _ in 0..<(try reader.read(UInt16.self)) { inputs.append(try OwnInput(from: &reader)) }
        }
        ownInputs = inputs
        guard format < 3 || known >= Feature.fewestInModelFormat3 else {
            throw MalformedBytes(offset: 7, reason: "the model's format does not fit its features")
        }
        if format > 2, !reader.isAtEnd {
            if fusion.treeCount == 0 {
                imported = try ImportedFusion(from: &reader, ownInputs: inputs)
            } else {
                try fusion.decodeFloor(from: &reader)
            }
        }
        guard forest.columnCount == known, fusion.columnCount == known + FusionColumns.engines + 2 * inputs.count,
            (format > 1) == (known >= Int(Feature.retries.rawValue)), reader.isAtEnd
        else { throw MalformedBytes(offset: reader.offset, reason: "the model's parts don't fit together") }
        features = known
        self.forest = known < Feature.count ? forest.widened(to: Feature.count) : forest
        self.fusion = known < Feature.count ? fusion.widened(from: known) : fusion
        header.id = RuleNames.fingerprintText(content)
    }

    private var content: [UInt8] {
        var writer = ByteWriter()
        writer.write(FusionColumns.fingerprint)
        header.encode(into: &writer)
        forest.encode(into: &writer)
        transformer.encode(into: &writer)
        fusion.encode(into: &writer)
        calibration.encode(into: &writer)
        thresholds.encode(into: &writer)
        writer.write(thresholds.doubtful)
        writer.write(thresholds.clear)
        writer.write(UInt16(ownInputs.count))
        for input in ownInputs { input.encode(into: &writer) }
        imported?.encode(into: &writer)
        fusion.floor?.encode(into: &writer)
        return writer.bytes
    }
}

/// Information about a model.
public struct ModelHeader: Sendable, Equatable {
    /// 16 hexadecimal digits, a hash of the model's content. Equal models have equal ids.
    public internal(set) var id = ""
    /// For people; at most 200 bytes.
    public var name: String
    /// Since 1970, as the two below.
    public var createdAtMicroseconds: Int64
    /// The training payments are from this time on,
    public var trainedFromMicroseconds: Int64
    /// and before this time.
    public var trainedToMicroseconds: Int64
    /// The number of training payments.
    public var rows: Int
    /// The known frauds among them.
    public var frauds: Int
    /// The seeds of the training; at most 100.
    public var seeds: [UInt64]
    /// Results on payments that the model was not trained on, by the metric's name; at most 200.
    public var metrics: [String: Double]

    public init(
        name: String, createdAtMicroseconds: Int64, trainedFromMicroseconds: Int64, trainedToMicroseconds: Int64,
        rows: Int, frauds: Int, seeds: [UInt64], metrics: [String: Double]
    ) {
        precondition(name.utf8.count <= Self.maximumName, "a model's name is at most 200 bytes long")
        precondition(seeds.count <= Self.maximumSeeds && metrics.count <= Self.maximumMetrics, "a header out of bounds")
        precondition(rows >= 0 && frauds >= 0, "a number of rows is not below zero")
        self.name = name
        self.createdAtMicroseconds = createdAtMicroseconds
        self.trainedFromMicroseconds = trainedFromMicroseconds
        self.trainedToMicroseconds = trainedToMicroseconds
        self.rows = rows
        self.frauds = frauds
        self.seeds = seeds
        self.metrics = metrics
    }

    private static let maximumName = 200
    private static let maximumSeeds = 100
    private static let maximumMetrics = 200

    /// Without the id, which is a hash of the bytes.
    func encode(into writer: inout ByteWriter) {
        writer.writeString(name)
        for time in [createdAtMicroseconds, trainedFromMicroseconds, trainedToMicroseconds] { writer.write(time) }
        writer.write(UInt64(rows))
        writer.write(UInt64(frauds))
        writer.write(UInt32(seeds.count))
        for seed in seeds { writer.write(seed) }
        writer.write(UInt32(metrics.count))
        for (name, value) in metrics.sorted(by: { $0.key < $1.key }) {
            writer.writeString(name)
            writer.write(value)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        name = try reader.readString()
        createdAtMicroseconds = try reader.read()
        trainedFromMicroseconds = try reader.read()
        trainedToMicroseconds = try reader.read()
        rows = Int(clamping: try reader.read(UInt64.self))
        frauds = Int(clamping: try reader.read(UInt64.self))
        let seedCount = try reader.readCount(elementsOfAtLeast: 8)
        guard name.utf8.count <= Self.maximumName, seedCount <= Self.maximumSeeds else {
            throw MalformedBytes(offset: reader.offset, reason: "a model's header out of bounds")
        }
        seeds = []
        for _ in 0..<seedCount { seeds.append(try reader.read()) }
        let metricCount = try reader.readCount(elementsOfAtLeast: 10)
        guard metricCount <= Self.maximumMetrics else {
            throw MalformedBytes(offset: reader.offset, reason: "\(metricCount) metrics are too many")
        }
        metrics = [:]
        for _ in 0..<metricCount {
            let name = try reader.readString()
            let value = try reader.readDouble()
            guard value.isFinite else { throw MalformedBytes(offset: reader.offset, reason: "a metric is no number") }
            metrics[name] = value
        }
    }
}
