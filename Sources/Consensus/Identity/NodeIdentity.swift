public import Basics
public import Raft

/// A node's identity, as its data directory says: the file `identity`.
public struct NodeIdentity: Equatable, Sendable {
    /// 1 to 64 bytes.
    public let clusterID: String
    /// Its number and life, its newest boot and the witnesses of that.
    public let record: BootRecord
    /// The members that founded the cluster, if this node is one of them; else `.none`.
    public let founding: Membership

    public init(clusterID: String, record: BootRecord, founding: Membership) {
        self.clusterID = clusterID
        self.record = record
        self.founding = founding
    }

    /// For a life that starts with an empty directory in an existing cluster. `life` is random and not zero;
    /// `witnesses` are the nodes that said that the cluster exists.
    public static func newLife(clusterID: String, number: UInt64, life: UInt64, witnesses: [NodeID]) -> NodeIdentity {
        precondition(life != 0, "life 0 is a founder's")
        let record = BootRecord(
            node: NodeID(number: number, life: life), boot: 0, nonce: 0, witnesses: witnesses)
        return NodeIdentity(clusterID: clusterID, record: record, founding: .none)
    }

    public var node: NodeID { record.node }

    /// The same life's next boot. To be durable before it is claimed.
    public func nextBoot(nonce: UInt64) -> NodeIdentity {
        with(BootRecord(node: node, boot: record.boot + 1, nonce: nonce, witnesses: record.witnesses))
    }

    func with(_ record: BootRecord) -> NodeIdentity {
        NodeIdentity(clusterID: clusterID, record: record, founding: founding)
    }
}

extension NodeIdentity: DurableRecord {
    public static let magic = "RDBTIDN1"

    public func encode(into writer: inout ByteWriter) {
        writer.writeString(clusterID)
        record.encode(into: &writer)
        writer.writeBlock(founding.encode())
        writer.write(UInt8(0))  // Reserved.
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        clusterID = try reader.readString()
        record = try BootRecord(from: &reader)
        guard let founding = Membership(decoding: [UInt8](try reader.readBlock())) else {
            throw MalformedBytes(offset: reader.offset, reason: "no membership")
        }
        self.founding = founding
        _ = try Bool(from: &reader)
    }
}
