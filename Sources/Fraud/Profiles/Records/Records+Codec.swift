public import Basics
import RecordStore

/// All records in one piece of memory, for states that have no store: each key with a block of its bytes, in order.
extension Records {
    public func encode(into writer: inout ByteWriter) {
        do {
            for index in 0..<RecordKey.shardCount {
                try self[shard: index].scan { key, bytes in
                    key.encode(into: &writer)
                    writer.writeBlock(bytes)
                    return true
                }
            }
        } catch {
            stored.storage?.fail(error)
        }
    }

    /// Adds the records up to the reader's end.
    public mutating func decode(from reader: inout ByteReader) throws(MalformedBytes) {
        while !reader.isAtEnd { try replace(RecordKey(from: &reader), by: reader.readBlock()) }
    }
}
