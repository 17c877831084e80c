public import Basics
public import Detection

/// Gives new counters a stretch of the payments that were stored before them. The leader reads those from its PostgreSQL,
/// and the entry has only keyed hashes, times and numbers.
public struct CounterFill: Change {
    public static let kind = ChangeKind("counters", tag: 19)

    public let step: FillStep
    public let parts: [FillPart]
    /// `PrivacyState.erasureCount` before the payments were read.
    private let erasures: UInt64

    public init(_ step: FillStep, parts: [FillPart], afterErasures erasures: UInt64) {
        (self.step, self.parts, self.erasures) = (step, parts, erasures)
    }

    public var byteCount: Int { parts.reduce(128) { $0 + 12 + $1.contributions.count * Contribution.minimumByteCount } }
    public var rowCount: Int { 1 }

    public func resealed(by resealer: Resealer) -> Self { self }

    /// It must not bring an erased customer back.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        erasures == state.privacy.erasureCount ? .changed : .refused
    }

    public func apply(to profiles: inout Profiles) { profiles.fill(step, with: parts) }

    public func encode(into writer: inout ByteWriter) { writer.put(step, parts, erasures) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        (step, parts, erasures) = try (reader.next(), reader.next(), reader.next())
    }
}

extension LedgerState {
    /// Follows every change, which may have brought other rules, models, lists or rates.
    mutating func adoptCounters() {
        guard control.clusterVersion.isSupported else { return }
        profiles.counters.adopt(control.registry, hasHistory: control.transactionCount > 0)
    }
}

extension Counters {
    public mutating func adopt(_ registry: DetectionRegistry, hasHistory: Bool) {
        adopt(
            registry.programWithInputs, lists: registry.valueLists,
            filling: hasHistory ? Filling(revision: registry.revision) : nil)
    }
}
