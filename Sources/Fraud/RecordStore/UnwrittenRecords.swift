package import Basics

/// The records of one shard that a layer in memory holds.
///
/// This module stores records as bytes, and does not know what is in them. The module above keeps them decoded, and shows
/// them through this protocol when they are to be written, scanned or summarised.
package protocol UnwrittenRecords: Sendable {
    /// The records that the layer has changed. It has only fetched the others.
    var changes: [RecordChange] { get }
    /// `RecordChange.stored` of each position, changed or not.
    var storedChecksums: [RecordChecksum?] { get }

    /// Nil unless the layer has changed this record.
    func positionOfChange(_ key: RecordKey) -> Int?
    /// Has the processor fetch a record that is about to be encoded.
    func prefetch(at position: Int)
    func encode(at position: Int, into writer: inout ByteWriter)
}

/// A changed record in `UnwrittenRecords`.
package struct RecordChange {
    let key: RecordKey
    let position: Int
    /// The log's time of the change; zero if it is unknown.
    let changedAt: Int64
    /// The checksum of the stored record. Nil if that was still being written when this one replaced it.
    let stored: RecordChecksum?

    package init(key: RecordKey, position: Int, changedAt: Int64, stored: RecordChecksum?) {
        self.key = key
        self.position = position
        self.changedAt = changedAt
        self.stored = stored
    }
}
