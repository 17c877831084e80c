/// The references of one shard whose hashes begin with the same 16 bits. An erasure has removed at least one of them.
///
/// A backup or a snapshot that sends only changes must pass the removal on, but the journal must not keep the hash of an
/// erased reference. So the journal names this range instead, by its `marker`. A piece that has the marker removes all
/// references of the range, and then has those that are left.
package struct ErasedReferences: Hashable, Sendable {
    /// The second half of a marker. That of a real reference is random.
    private static let markerBits: UInt64 = 0x4552_4153_4544
    private static let freeBits: UInt64 = (1 << 48) - 1

    /// It sorts before all references of the range.
    package let marker: RecordKey

    /// The range that has this reference.
    package init(around key: RecordKey) {
        var high = key.high & ~Self.freeBits
        while RecordKey(.key, high).shard != key.shard { high += 1 }
        marker = RecordKey(.key, high, Self.markerBits)
    }

    /// Nil for any other key.
    package init?(marker: RecordKey) {
        guard marker.kind == .key, marker.low == Self.markerBits else { return nil }
        self.marker = marker
    }

    /// The references that the shard has in this range.
    package func keys(in shard: RecordShard) throws -> [RecordKey] {
        var keys: [RecordKey] = []
        try shard.scan(from: marker) { key, _ in
            guard key.kind == .key, key.high <= marker.high | Self.freeBits else { return false }
            keys.append(key)
            return true
        }
        return keys
    }
}
