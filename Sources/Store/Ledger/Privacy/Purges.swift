public import Basics
public import Security

/// An erasure or a new key changes the tables and the state, but old entries and checkpoints still have the old content.
/// Each node removes those files in a *purge*, and reports it here.
public struct Purges: Sendable, Equatable, ByteCodable {
    private static let reportsKept = 32

    /// The number of the purge that is due on all nodes, or zero if there has been none.
    public internal(set) var due: UInt64 = 0
    /// The newest report of each node, the most recent one last.
    private var reports: [NodeReport] = []

    init() {}

    /// The node's newest report, or an empty one if it has not reported.
    public func report(of node: UInt64) -> NodeReport { reports.first { $0.node == node } ?? NodeReport(node: node) }

    /// The members whose files may hold what this purge removes.
    public func unpurged(_ purge: UInt64, among members: [UInt64]) -> [UInt64] {
        members.filter { report(of: $0).purge < purge }
    }

    fileprivate mutating func record(_ report: NodeReport) {
        reports = (reports.filter { $0.node != report.node } + [report]).suffix(Self.reportsKept)
    }

    public func encode(into writer: inout ByteWriter) { writer.put(due, reports) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        due = try reader.next()
        reports = try reader.readArray(atMost: Self.reportsKept)
    }
}

/// A node's own step in a purge.
public enum PurgeChange: Change {
    /// Changes nothing. A node that purges needs an entry in the new segment of its log.
    case begin
    case report(NodeReport)

    /// Purges share their tag and their outcomes with `PrivacyChange`.
    public static let kind = ChangeKind("purges", tag: 14, plain: 22, reply: 23)

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> PrivacyOutcome {
        guard case .report(let report) = self else { return .changed }
        guard report != state.purges.report(of: report.node) else { return .unchanged }
        state.purges.record(report)
        return .changed
    }

    private enum Tag: UInt8, ByteCodable {
        case begin = 10
        case report
    }

    public func encode(into writer: inout ByteWriter) {
        if case .report(let report) = self { writer.put(Tag.report, report) } else { writer.put(Tag.begin) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self = try Tag(from: &reader) == .begin ? .begin : .report(reader.next())
    }
}

/// What a node says of its keys, files and tables.
public struct NodeReport: Sendable, Equatable {
    public let node: UInt64
    /// The keys in the node's key file.
    public var keys: [KeyID] = []
    /// The last purge that the node has finished.
    public var purge: UInt64 = 0
    /// The keys of all sealed records in its tables and its state, when it looked after the last resealing.
    public var foundKeys: [KeyID] = []
    /// The node's table of payments is not partitioned, so deleting a whole month at once would take minutes.
    public var lacksPartitions = false
}

extension NodeReport: ByteCodable {
    public static let minimumByteCount = 25

    public func encode(into writer: inout ByteWriter) { writer.put(node, keys, purge, foundKeys, lacksPartitions) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            node: try reader.read(), keys: try reader.readArray(), purge: try reader.read(),
            foundKeys: try reader.readArray(), lacksPartitions: try Bool(from: &reader))
    }
}
