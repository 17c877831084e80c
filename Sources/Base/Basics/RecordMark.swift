/// Identifies a record of a Kafka partition. If the partition has a record with another timestamp at this offset, it is
/// not the partition that was read: its topic was created again, or it lost its end and has grown since.
public struct RecordMark: Sendable, Equatable {
    public let offset: Int64
    /// As the record has it; -1 for none.
    public let timestamp: Int64

    public init(offset: Int64, timestamp: Int64) {
        self.offset = offset
        self.timestamp = timestamp
    }
}

extension RecordMark: ByteCodable {
    public static let minimumByteCount = 16

    public func encode(into writer: inout ByteWriter) {
        writer.write(offset)
        writer.write(timestamp)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        offset = try reader.read()
        timestamp = try reader.read()
        guard offset >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "offset \(offset)") }
    }
}
