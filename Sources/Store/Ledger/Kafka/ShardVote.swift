public import Basics

/// A node's `kafka.shard`, `kafka.shards` and `kafka.partitioner`.
///
/// One node with a wrong file must not read another cluster's partitions or accept its customers. So the nodes vote,
/// and all follow the last setting that had a majority. A cluster whose nodes never had shards has no votes.
public struct ShardVote: Change {
    public static let kind = ChangeKind("shards", tag: 26)

    public let node: UInt64
    public let shard: ClusterShard
    /// The numbers of the cluster's nodes. The leader fills them in.
    private var members: [UInt64] = []

    public init(node: UInt64, shard: ClusterShard) {
        self.node = node
        self.shard = shard
    }

    public func resealed(by resealer: Resealer) -> Self { self }

    public mutating func prepare(for state: ControlState, by leader: LeaderView) -> ChangeEffect? {
        members = Set(leader.members).sorted()
        return nil
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard members.contains(node) else { return .refused }
        return state.shards.count(self, among: members) ? .changed : .unchanged
    }

    public func encode(into writer: inout ByteWriter) { writer.put(node, shard, members) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        node = try reader.next()
        shard = try reader.next()
        members = try reader.next()
    }
}

/// The newest `ShardVote` of each member, and their result.
public struct ShardVotes: Sendable, Equatable {
    /// Nil until a setting has had a majority.
    public private(set) var elected: ClusterShard?
    /// The votes by the number of their node.
    private var votes: [UInt64: ClusterShard] = [:]

    public init() {}

    /// Whether the vote is worth an entry.
    public func needs(_ vote: ShardVote, among members: [UInt64]) -> Bool {
        guard vote.shard != .whole || !votes.isEmpty else { return false }
        var trial = self
        return trial.count(vote, among: members)
    }

    /// Counts the vote, and drops those of former members. Returns false if nothing has changed.
    package mutating func count(_ vote: ShardVote, among members: [UInt64]) -> Bool {
        let before = self
        votes[vote.node] = vote.shard
        votes = votes.filter { members.contains($0.key) }
        let supporters = votes.values.count { $0 == vote.shard }
        if supporters > Set(members).count / 2 { elected = vote.shard }
        return self != before
    }
}

extension ShardVotes: ByteCodable {
    /// A node's number, and a shard without a partitioner.
    private static let minimumVoteBytes = 13

    public func encode(into writer: inout ByteWriter) {
        writer.put(elected, UInt32(votes.count))
        for (node, shard) in votes.sorted(by: { $0.key < $1.key }) { writer.put(node, shard) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        elected = try reader.readOptional()
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.minimumVoteBytes)) {
            let node = try reader.read(UInt64.self)
            votes[node] = try ClusterShard(from: &reader)
        }
    }
}
