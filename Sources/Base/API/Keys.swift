/// The cluster's sealing keys, by their ids.
public struct KeyStatus: Codable, Equatable, Sendable {
    public struct Resealing: Codable, Equatable, Sendable {
        public var startedAt: String
        @Nullable public var finishedAt: String?
        public var rows: UInt64

        public init(startedAt: String, finishedAt: String?, rows: UInt64) {
            self.startedAt = startedAt
            self.finishedAt = finishedAt
            self.rows = rows
        }
    }

    public struct Node: Codable, Equatable, Sendable {
        public var node: UInt64
        /// In its key file.
        public var keys: [String]
        /// It has removed the entries, checkpoints and snapshots from before the end of the resealing.
        public var purged: Bool

        public init(node: UInt64, keys: [String], purged: Bool) {
            self.node = node
            self.keys = keys
            self.purged = purged
        }
    }

    public var activeKey, indexKey: String
    /// For anything that a member stores.
    public var neededKeys: [String]
    /// Nil while the cluster has its first key.
    @Nullable public var resealing: Resealing?
    public var nodes: [Node]
    /// The newest full backup still needs an earlier key.
    public var backupDue: Bool

    public init(
        activeKey: String, indexKey: String, neededKeys: [String], resealing: Resealing?, nodes: [Node], backupDue: Bool
    ) {
        self.activeKey = activeKey
        self.indexKey = indexKey
        self.neededKeys = neededKeys
        self.resealing = resealing
        self.nodes = nodes
        self.backupDue = backupDue
    }
}
