public import Basics
public import Detection
import Security

/// Removes a part of a customer's counters, right before the erasure.
///
/// A busy customer has a record for each card, say, that a counter has seen. The erasure's own entry would remove them all
/// at once, and every payment would wait for seconds. So the node that takes the request removes them in steps first.
public struct CellErasure: Change {
    public static let kind = ChangeKind("erasures of counters", tag: 43, since: .v0_6)
    /// So many records take a few milliseconds. The erasure itself removes what is left.
    public static let maximumCount = 500

    public let user: UInt64
    /// See `RecordShard.groupsOfCells`.
    public let groups: [UInt64]

    public init(user: UInt64, groups: [UInt64]) {
        self.user = user
        self.groups = groups
    }

    public var byteCount: Int { MemoryLayout<UInt64>.size * (groups.count + 2) }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        state.privacy.hold(of: [user]) == nil ? .changed : .refused
    }

    public func apply(to profiles: inout Profiles, after state: ControlState) {
        profiles.removeCells(ofUser: user, inGroups: groups)
    }

    public func encode(into writer: inout ByteWriter) { writer.put(user, groups) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(user: reader.next(), groups: reader.readArray(atMost: Self.maximumCount))
    }
}
