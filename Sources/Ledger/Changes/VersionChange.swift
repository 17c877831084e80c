public import Basics
public import Detection

/// Ends an upgrade: from the next entry on, all nodes keep to this version. Every member must know it.
public struct VersionChange: Change {
    public static let kind = ChangeKind("upgrades", tag: 10, since: .v0_1, plain: 16)

    public let version: ClusterVersion

    public init(to version: ClusterVersion) { self.version = version }

    public func resealed(by resealer: Resealer) -> Self { self }

    /// What the new version computes begins here.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard version > state.clusterVersion else { return .unchanged }
        let isNew = state.clusterVersion == .v0_1 && state.transactionCount == 0
        state.clusterVersion = version
        if state.activity == nil { state.activity = Activity(startMicroseconds: entry.timeMicroseconds) }
        _ = RegistryChange.upgrade(version, isNew: isNew).apply(to: &state, entry)
        return .changed
    }

    public func apply(to profiles: inout Profiles) { profiles.upgrade(to: version) }

    public func encode(into writer: inout ByteWriter) { version.encode(into: &writer) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { version = try ClusterVersion(from: &reader) }
}
