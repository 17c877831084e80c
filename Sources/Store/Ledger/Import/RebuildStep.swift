public import Basics
public import Detection
import Raft

/// Replaces records by those that a replay of the stored history has made: see `ImportUndo`.
///
/// Payments come between the comparison and the step, so the leader leaves out each record that has changed since. The
/// next pass finds it again. Busy records and the `SharedProfiles` change with every payment. So the last step is
/// accepted only if no entry at all has come since its comparison, and the leader lets proposals wait for that moment.
public struct RebuildStep: Change {
    public static let kind = ChangeKind("rebuilds of profiles", tag: 28)

    /// What only the last step has.
    package struct End: Sendable, Equatable {
        /// The last entry that both sides had when they were compared.
        fileprivate let index: UInt64
        fileprivate let shared: SharedProfiles
        fileprivate let budgets: AlertBudgets
        fileprivate let hasPayments: Bool
    }

    /// `ImportUndo.revision` and `PrivacyState.erasureCount` at the comparison. Both must be the same when the step is
    /// applied.
    private let revision: UInt64
    private let erasures: UInt64
    private var records: [RecordReplacement]
    package private(set) var end: End?

    /// - Parameter state: the committed state with which the records were compared.
    package init(_ records: [RecordReplacement], comparedWith state: LedgerState) {
        revision = state.importUndo?.revision ?? 0
        erasures = state.privacy.erasureCount
        self.records = records
    }

    /// Makes the last step, which must have all records that still differ.
    package init(
        _ records: [RecordReplacement], comparedWith state: LedgerState, ending wanted: Profiles, budgets: AlertBudgets,
        hasPayments: Bool
    ) {
        self.init(records, comparedWith: state)
        end = End(
            index: state.applied.rawValue, shared: SharedProfiles(of: wanted), budgets: budgets,
            hasPayments: hasPayments)
    }

    /// Estimates, in bytes, of a step and of the last step, both without their records and shared profiles.
    private static let stepByteCount = 64
    private static let lastStepByteCount = 8_192

    public var byteCount: Int {
        let withoutRecords = end.map { Self.lastStepByteCount + $0.shared.byteCount } ?? Self.stepByteCount
        return records.reduce(withoutRecords) { $0 + $1.byteCount }
    }

    public func resealed(by resealer: Resealer) -> Self { self }

    public mutating func reconcile(with state: borrowing LedgerState) -> ChangeEffect? {
        if let end { return end.index == state.applied.rawValue + UInt64(state.pendingCount) ? nil : .refused }
        var unchanged: [RecordReplacement] = []
        for record in records where state.profiles.isUnchanged(since: record) { unchanged.append(record) }
        records = unchanged
        return records.isEmpty ? .unchanged : nil
    }

    /// Refuses the step after any erasure since the comparison, because it must not bring an erased customer back.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard let undo = state.importUndo, undo.revision == revision, undo.targets.isEmpty,
            state.privacy.erasureCount == erasures
        else { return .refused }
        guard let end else { return .changed }
        state.importUndo = nil
        state.budgets = end.budgets
        // These sums can't separate the import's part from the rest, so they begin again.
        state.ruleHits = RuleHits()
        state.reports = ModelReports()
        state.reports.reconcile(with: state.registry)
        state.watches.restart(at: end.hasPayments ? entry.timeMicroseconds + 1 : 0)
        return .changed
    }

    public func apply(to profiles: inout Profiles, after state: ControlState) {
        profiles.replace(records)
        if let end { profiles.replace(end.shared) }
    }

    public func encode(into writer: inout ByteWriter) { writer.put(revision, erasures, records, end) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        revision = try reader.next()
        erasures = try reader.next()
        records = try reader.next()
        end = try reader.next()
    }
}

extension RebuildStep.End: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(index, shared, hasPayments)
        budgets.encodeWhole(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        index = try reader.next()
        shared = try reader.next()
        hasPayments = try reader.next()
        budgets = try AlertBudgets(decodingWhole: &reader)
    }
}
