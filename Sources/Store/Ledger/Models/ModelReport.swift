public import Basics
import Detection
import Glibc

/// The distribution of a model's scores, and how often it was right about labelled payments. It is part of the
/// replicated state.
public struct ModelReport: Sendable, Equatable, ByteCodable {
    /// The scores from 0 to 1 are counted in so many bins of equal width.
    public static let binCount = 20
    /// The number of scores in a complete window.
    public static let windowSize: UInt32 = 10_000
    /// A distribution of fewer scores says nothing.
    static let leastScores: UInt32 = 500
    /// The stability index gives each bin at least this share, so that its logarithm is finite.
    private static let leastShare = 1e-4

    /// The payments that the model scored, live or in shadow.
    public internal(set) var scored: UInt64 = 0
    /// The labelled payments. A positive is one that the model flagged for review or a block.
    public internal(set) var truePositives: UInt64 = 0
    public internal(set) var falsePositives: UInt64 = 0
    public internal(set) var falseNegatives: UInt64 = 0
    public internal(set) var trueNegatives: UInt64 = 0
    /// The distribution of its first scores, of the window before the present one, and of the present one.
    private(set) var first = Window()
    private(set) var last = Window()
    private(set) var present = Window()

    struct Window: Sendable, Equatable {
        var counts = [UInt32](repeating: 0, count: ModelReport.binCount)
        var total: UInt32 = 0

        mutating func add(_ score: Float) {
            counts[min(ModelReport.binCount - 1, max(0, Int(score * Float(ModelReport.binCount))))] += 1
            total += 1
        }
    }

    public init() {}

    mutating func addScore(_ score: Float) {
        scored += 1
        if first.total < Self.windowSize { first.add(score) }
        if present.total == Self.windowSize {
            last = present
            present = Window()
        }
        present.add(score)
    }

    /// Counts a label, or with `isAdded` false subtracts one that was replaced or withdrawn.
    mutating func countLabel(isFraud: Bool, isFlagged: Bool, isAdded: Bool) {
        func change(_ number: inout UInt64) { number = isAdded ? number + 1 : number - min(1, number) }
        switch (isFraud, isFlagged) {
        case (true, true): change(&truePositives)
        case (false, true): change(&falsePositives)
        case (true, false): change(&falseNegatives)
        case (false, false): change(&trueNegatives)
        }
    }

    /// The share of frauds among the flagged payments that have a label; nil if there are none. Chargebacks make it too
    /// high, so `FlaggedPayments.precision` is shown instead for a model that has a `ModelWatch`.
    public var precision: Double? { share(truePositives, of: truePositives + falsePositives) }
    /// The share of the known frauds that the model flagged; nil if there are none.
    public var recall: Double? { share(truePositives, of: truePositives + falseNegatives) }

    private func share(_ part: UInt64, of all: UInt64) -> Double? { all == 0 ? nil : Double(part) / Double(all) }

    /// The distribution of scores now: the last whole window, or the present one where there is none yet.
    private var recent: Window { present.total >= last.total ? present : last }

    /// The share of each bin among the first scores and among the recent ones; nil if there are too few scores.
    private var distributions: (first: [Double], recent: [Double])? {
        let recent = recent
        guard first.total >= Self.leastScores, recent.total >= Self.leastScores else { return nil }
        func shares(_ window: Window) -> [Double] { window.counts.map { Double($0) / Double(window.total) } }
        return (shares(first), shares(recent))
    }

    /// How much the recent scores differ from the first ones: the population stability index, Σ (q - p) · ln(q / p).
    /// Below 0.1 is called stable, above 0.25 a shift. Nil if there are too few scores.
    ///
    /// It is only shown to people, and the replicated state does not depend on it. `ScoreHistory` detects drift.
    public var stabilityIndex: Double? {
        guard let (first, recent) = distributions else { return nil }
        var sum = 0.0
        for (firstShare, recentShare) in zip(first, recent) {
            let p = max(firstShare, Self.leastShare)
            let q = max(recentShare, Self.leastShare)
            sum += (q - p) * log(q / p)
        }
        return sum
    }

    public func encode(into writer: inout ByteWriter) {
        for number in [scored, truePositives, falsePositives, falseNegatives, trueNegatives] { writer.write(number) }
        for window in [first, last, present] {
            for count in window.counts { writer.write(count) }
        }
    }

    /// An encoded report has five counts and three windows.
    static let byteCount = 5 * MemoryLayout<UInt64>.size + 3 * binCount * MemoryLayout<UInt32>.size

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        scored = try reader.read()
        truePositives = try reader.read()
        falsePositives = try reader.read()
        falseNegatives = try reader.read()
        trueNegatives = try reader.read()
        first = try Window(from: &reader)
        last = try Window(from: &reader)
        present = try Window(from: &reader)
    }
}

extension ModelReport.Window {
    fileprivate init(from reader: inout ByteReader) throws(MalformedBytes) {
        let start = reader.offset
        var sum: UInt64 = 0
        for bin in counts.indices {
            counts[bin] = try reader.read()
            sum += UInt64(counts[bin])
        }
        guard sum <= UInt64(ModelReport.windowSize) else {
            throw MalformedBytes(offset: start, reason: "a window of \(sum) scores")
        }
        total = UInt32(sum)
    }
}

/// The reports of all models that are kept, by their ids.
struct ModelReports: Sendable, Equatable {
    private(set) var reports: [ModelID: ModelReport] = [:]

    subscript(model: ModelID) -> ModelReport? { reports[model] }

    mutating func count(_ records: some Sequence<LedgerRecord>, _ models: JudgingModels) {
        if let id = models.active {
            update(id) { report in
                for record in records { if let scores = record.scores.model { report.addScore(scores.probability) } }
            }
        }
        if let id = models.shadow {
            update(id) { report in
                for record in records { if let score = record.scores.shadow { report.addScore(score.probability) } }
            }
        }
    }

    mutating func count(_ label: LedgerLabel) {
        guard label.verdict != label.previous else { return }
        let judged = label.judged
        for (model, isFlagged) in [(judged.model, judged.isFlagged), (judged.shadowModel, judged.isFlaggedByShadow)] {
            guard let model else { continue }
            update(model) { report in
                if let previous = label.previous {
                    report.countLabel(isFraud: previous == .fraud, isFlagged: isFlagged, isAdded: false)
                }
                if let verdict = label.verdict {
                    report.countLabel(isFraud: verdict == .fraud, isFlagged: isFlagged, isAdded: true)
                }
            }
        }
    }

    /// Follows a change of the registry, and leaves exactly one report for each stored model.
    mutating func reconcile(with registry: DetectionRegistry) {
        reports = reports.filter { id, _ in registry.model(id) != nil }
        for model in registry.models where reports[model.id] == nil { reports[model.id] = ModelReport() }
    }

    /// Does nothing if the model is no longer stored.
    private mutating func update(_ model: ModelID, _ change: (inout ModelReport) -> Void) {
        guard let index = reports.index(forKey: model) else { return }
        change(&reports.values[index])
    }

    init() {}

    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(reports.count))
        for (id, report) in reports.sorted(by: { $0.key < $1.key }) {
            writer.put(id.rawValue, report)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        let count = try reader.readCount(elementsOfAtLeast: ModelID.minimumByteCount + ModelReport.byteCount)
        for _ in 0..<count {
            let id = ModelID(rawValue: try reader.read())
            reports[id] = try ModelReport(from: &reader)
        }
    }
}
