public import Basics

/// A cluster's share of the topics that several clusters read.
public struct ClusterShard: Sendable, Equatable, CustomStringConvertible {
    /// The hash by which producers choose the partition of a key.
    public enum Partitioner: String, Sendable, CaseIterable {
        /// The default of the Java client.
        case murmur2
        /// The default of librdkafka.
        case crc32
        /// The default of Sarama.
        case fnv1a
    }

    /// A cluster that shares nothing.
    public static let whole = ClusterShard(number: 0, of: 1)

    /// The first shard has the number 0.
    public let number: Int
    public let count: Int
    /// Without it, the cluster does not know which shard a customer belongs to.
    public let partitioner: Partitioner?

    public init(number: Int, of count: Int, partitioner: Partitioner? = nil) {
        precondition(0..<count ~= number, "a shard's number is below their count")
        self.number = number
        self.count = count
        self.partitioner = partitioner
    }

    public func reads(partition: Int32) -> Bool { Int(partition) % count == number }

    public var description: String { "shard \(number) of \(count)" + (partitioner.map { " by \($0.rawValue)" } ?? "") }
}

extension ClusterShard: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(UInt16(number), UInt16(count), partitioner?.rawValue)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        number = Int(try reader.read(UInt16.self))
        count = Int(try reader.read(UInt16.self))
        let name = try reader.readOptional(String.self)
        partitioner = name.flatMap(Partitioner.init)
        guard number < count, partitioner?.rawValue == name else {
            throw MalformedBytes(offset: reader.offset, reason: "no shard")
        }
    }
}
