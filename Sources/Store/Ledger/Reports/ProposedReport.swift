public import Basics
import Detection

/// An outcome or a label that shares an entry with payments, on its way to the leader.
///
/// Counters read outcomes and labels, so a backlog must have each at its position among the payments. With an entry for
/// each, it would wait for two commits a payment. A live outcome also costs less in the entry of the next decision.
public struct ProposedReport: Sendable, Equatable {
    public enum Content: Sendable, Equatable {
        case outcome(OutcomeReport)
        case label(ProposedLabel)

        /// The payment's id.
        public var id: TransactionID {
            switch self {
            case .outcome(let report): report.id
            case .label(let label): label.id
            }
        }
    }

    /// A record of a stream.
    public struct Source: Sendable, Equatable {
        /// An index of the group's `origins`.
        public let origin: Int
        /// The record's offset. It is among the range's `StreamWaits.begun`, from which the leader removes it if it
        /// settles the report.
        public let offset: Int64

        public init(origin: Int, offset: Int64) {
            self.origin = origin
            self.offset = offset
        }
    }

    public let content: Content
    /// The number of the group's records that come before it.
    public let after: Int
    /// If there are any, they name the payment instead of the content's id. The first one that some payment has counts.
    public let references: [IdempotencyKey]
    /// Nil if a request brought it.
    public let source: Source?

    public init(_ content: Content, after: Int = 0, references: [IdempotencyKey] = [], source: Source? = nil) {
        self.content = content
        self.after = after
        self.references = references
        self.source = source
    }

    /// An estimate, in bytes, of a report without its own fields.
    private static let estimatedBytes = 128

    package var byteCount: Int {
        guard case .outcome(let report) = content else { return Self.estimatedBytes }
        return Self.estimatedBytes + report.fields.bytes.count
    }
}

/// What became of a `ProposedReport`.
public enum ReportAnswer: Sendable, Equatable {
    case outcome(ReportResult)
    case label(LabelOutcome)

    /// Whether the payment now has what the report says, or something later.
    var hasTakenEffect: Bool {
        switch self {
        case .outcome(let result): !result.isRefusal
        case .label(let outcome): outcome != .unknownTransaction
        }
    }
}

extension ProposedReport.Content {
    /// Whether a review may have to follow if its payment has an alert: see `LedgerState.reviewsThatClose`.
    package var mayCloseAlert: Bool {
        if case .outcome(let report) = self { report.outcome == .declined } else { true }
    }

    package func about(_ id: TransactionID) -> Self {
        switch self {
        case .outcome(var report):
            report.id = id
            return .outcome(report)
        case .label(var label):
            label.id = id
            return .label(label)
        }
    }
}

extension ProposedGroup {
    /// Makes a group of the reports of one request. Its answer is `GroupOutcome.reported`.
    package init(reports: [ProposedReport.Content]) {
        self.init(records: [], mayBeKnown: false)
        self.reports = reports.map { ProposedReport($0) }
    }

    /// Returns the group's ranges as the log holds them, without the waits of the settled reports.
    ///
    /// - Parameter settled: see `StreamReceipt.settledReports`.
    public func ranges(settling settled: [UInt32]) -> [StreamRange] {
        var offsets = [Set<Int64>](repeating: [], count: origins.count)
        for case let source? in settled.map({ reports[Int($0)].source }) {
            offsets[source.origin].insert(source.offset)
        }
        return zip(origins, offsets).map { $0.range.withoutWaits(at: $1) }
    }

    /// Whether each report of a stream is in order, and has a wait of its own.
    var hasWaitForEachReport: Bool {
        var waits = origins.map { Set($0.range.waits.begun) }
        var previous = 0
        for report in reports {
            guard previous <= report.after, let source = report.source, source.origin < waits.count,
                waits[source.origin].remove(source.offset) != nil
            else { return false }
            previous = report.after
        }
        return previous <= records.count
    }
}

// MARK: - Between nodes

extension ProposedReport: ByteCodable {
    public static let minimumByteCount = 39

    public func encode(into writer: inout ByteWriter) {
        guard let source else { preconditionFailure("the reports of requests get their group at the leader") }
        switch content {
        case .outcome(let report): writer.put(false, report)
        case .label(let label): writer.put(true, label)
        }
        writer.put(UInt32(after), references, UInt32(source.origin), source.offset)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let isLabel: Bool = try reader.next()
        content = try isLabel ? .label(reader.next()) : .outcome(reader.next())
        after = Int(try reader.read(UInt32.self))
        references = try reader.readArray()
        source = try Source(origin: Int(reader.read(UInt32.self)), offset: reader.read())
    }
}

extension ReportAnswer: ByteCodable {
    public static let minimumByteCount = 2

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .outcome(let result): writer.put(false, result)
        case .label(let outcome): writer.put(true, outcome)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let isLabel: Bool = try reader.next()
        self = try isLabel ? .label(reader.next()) : .outcome(reader.next())
    }
}
