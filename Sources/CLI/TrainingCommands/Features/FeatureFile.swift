import Basics
import Detection
import Foundation
import Ledger
import LedgerStore
import Tables

/// The Parquet file of `redoubt features`.
///
/// Features go into their columns at once. A payment's label and outcome come much later in the history, so they are
/// looked up for a page of rows at a time. Memory therefore does not grow with the payments.
struct FeatureFile {
    /// What a row has beside the features.
    struct Payment {
        /// With its texts.
        let event: PaymentEvent
        let name: String
        let ruling: Ruling
        /// Nil for a payment from a file.
        var stored: HistoryTransaction?
        var replayedScore = Float.nan
        var laterOutcome: PaymentOutcome?
        var verdict: Verdict?
        var labelledAtMicroseconds: Int64?
    }

    private static let rowsPerPage = 5_000
    private static let facts = FeatureColumn.Fact.allCases

    private let file: FileWriter
    private let history: LedgerHistory?
    private let definitions: FeatureDefinitions
    private let columns: [FeatureColumn]
    private var parquet: ParquetWriter
    private var page: [Payment] = []
    /// Laid out as the fusion's row.
    private var row: [Float]
    private(set) var payments = 0
    private var frauds = 0

    /// - Parameter history: has the labels and outcomes of stored payments.
    init(_ file: FileWriter, _ definitions: FeatureDefinitions, history: LedgerHistory? = nil) {
        self.file = file
        self.history = history
        self.definitions = definitions
        columns = FeatureColumn.all(with: definitions.inputs)
        row = Array(repeating: OwnInput.unknown, count: FusionColumns.count + 2 * definitions.inputs.count)
        let front = Self.facts.map { (name: $0.rawValue, kind: $0.kind) }
        parquet = ParquetWriter(front + columns.map { ($0.name, $0.isText ? .text : .float) }, compresses: true)
    }

    /// - Parameter inputs: the value of each one; nil for a counter that did not exist.
    mutating func append(
        _ payment: Payment, _ observation: Observation, points: Float, inputs: [Float?]
    ) throws {
        observation.modelFeatures.withUnsafeValues { row.replaceSubrange(0..<Feature.count, with: $0) }
        row[FusionColumns.rulesScore] = points
        for (index, value) in inputs.enumerated() {
            row[FusionColumns.count + 2 * index] = value ?? OwnInput.unknown
        }
        for (index, column) in columns.enumerated() {
            let cell: ParquetCell =
                column.isText
                ? .text(column.text(of: payment.event)) : .float(row.withUnsafeBufferPointer(column.number))
            parquet.append(cell, to: Self.facts.count + index)
        }
        page.append(payment)
        payments += 1
        if page.count == Self.rowsPerPage { try closePage() }
    }

    mutating func finish(warnings: [String]) throws -> FeatureReport {
        try closePage()
        let definitions = Data(definitions.encoded).base64EncodedString()
        let footer = parquet.finish(
            metadata: [FeatureDefinitions.key: definitions, "redoubt.warnings": warnings.joined(separator: "\n")])
        try footer.withUnsafeBytes { try file.write($0) }
        try file.finish()
        return FeatureReport(
            payments: payments, frauds: frauds, features: columns.count, bytes: file.byteCount, warnings: warnings)
    }

    private mutating func closePage() throws {
        let sequels = try history?.sequels(of: page.compactMap(\.stored?.id)) ?? []
        for (index, sequel) in sequels.enumerated() {
            page[index].laterOutcome = sequel.outcome
            page[index].verdict = sequel.verdict
            page[index].labelledAtMicroseconds = sequel.labelledAtMicroseconds
        }
        for (index, fact) in Self.facts.enumerated() {
            for payment in page { parquet.append(fact.cell(of: payment), to: index) }
        }
        frauds += page.count { $0.verdict == .fraud }
        try parquet.closePage(rows: page.count).withUnsafeBytes { try file.write($0) }
        page.removeAll(keepingCapacity: true)
    }
}

extension FeatureColumn.Fact {
    fileprivate var kind: ParquetKind {
        switch self {
        case .transactionID, .reference, .decision, .course, .label: .text
        case .occurredAt, .labelledAt: .time
        case .score, .replayedScore: .float
        }
    }

    fileprivate func cell(of payment: FeatureFile.Payment) -> ParquetCell {
        switch self {
        case .transactionID: .text(payment.name)
        case .reference: .text(payment.event.texts?.reference)
        case .occurredAt: .time(payment.event.occurredAtMicroseconds)
        case .decision: .text(payment.stored?.decision.name)
        case .score: .float(payment.stored?.score ?? .nan)
        case .replayedScore: .float(payment.replayedScore)
        case .course:
            .text(Course(payment.ruling, payment.laterOutcome ?? payment.event.outcome).name)
        case .label: .text(payment.verdict?.name)
        case .labelledAt: .time(payment.labelledAtMicroseconds)
        }
    }
}
