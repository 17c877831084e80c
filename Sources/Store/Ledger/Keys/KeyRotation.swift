public import Basics
import OrderedCollections
public import Security

/// The newest change of the sealing key.
public struct KeyRotation: Sendable, Equatable {
    public struct End: Sendable, Equatable {
        /// From this entry on, the tables have no earlier key.
        public let index: UInt64
        public let purge: UInt64
        public let timeMicroseconds: Int64
    }

    public let indexKey: KeyID
    /// The key that seals all new data.
    public let key: KeyID
    /// The keys that `key` replaces.
    public let earlierKeys: [KeyID]
    public let startMicroseconds: Int64
    /// Where resealing goes on; nil after the last table.
    public internal(set) var next: ResealStep.Position? = ResealStep.Position(table: .payments, row: 0)
    /// The number of rows that are resealed so far.
    public internal(set) var rows: UInt64 = 0
    public internal(set) var end: End?

    /// Makes the sealer seal with the key. Throws if it has the keys of another cluster, or lacks this one.
    public func activate(in sealer: Sealer) throws(SecurityError) {
        let found = sealer.ring.indexKeyID
        guard found == indexKey else { throw .wrongIndexKey(found: found, expected: indexKey) }
        try sealer.activate(key)
    }
}

extension KeyRotation: ByteCodable {
    public static let minimumByteCount = 30

    public func encode(into writer: inout ByteWriter) {
        writer.put(indexKey, key, earlierKeys, startMicroseconds, next, rows, end)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            indexKey: try KeyID(from: &reader), key: try KeyID(from: &reader), earlierKeys: try reader.readArray(),
            startMicroseconds: try reader.read(), next: try reader.readOptional(), rows: try reader.read(),
            end: try reader.readOptional())
    }
}

extension KeyRotation.End: ByteCodable {
    public static let minimumByteCount = 24

    public func encode(into writer: inout ByteWriter) { writer.put(index, purge, timeMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(index: try reader.read(), purge: try reader.read(), timeMicroseconds: try reader.read())
    }
}

extension ControlState {
    /// The keys that the members need for what they store, the active one first. Nil while the cluster has its first key.
    public func neededKeys(of members: [UInt64]) -> [KeyID]? {
        guard let rotation else { return nil }
        guard let purge = rotation.end?.purge, purges.unpurged(purge, among: members).isEmpty else {
            return [rotation.key] + rotation.earlierKeys
        }
        let found = Set(members.flatMap { purges.report(of: $0).foundKeys }).subtracting([rotation.key])
        return [rotation.key] + found.sorted { $0.rawValue < $1.rawValue }
    }

    /// Makes the sealer seal with the cluster's key. Throws if it has the keys of another cluster, or lacks that one.
    public func activateKey(in sealer: Sealer) throws(SecurityError) {
        if let rotation { return try rotation.activate(in: sealer) }
        let found = sealer.ring.indexKeyID
        if let indexKey, found != indexKey { throw .wrongIndexKey(found: found, expected: indexKey) }
    }

    /// Throws if the sealer can't open all that the tables hold at this entry.
    public func checkKeys(of sealer: Sealer) throws(SecurityError) {
        try activateKey(in: sealer)
        if let rotation, rotation.next != nil { _ = try Resealer(sealer, to: rotation.key, from: rotation.earlierKeys) }
    }

    /// The keys of all sealed values in the state.
    public var sealingKeys: Set<KeyID> {
        let entries = registry.lists.values.flatMap(\.values.values)
        let sealed =
            entries.map(\.value.sealed) + entries.compactMap(\.details.reason?.sealed)
            + deliveries.webhooks.values.map(\.secret) + privacy.holds.map(\.sealedUser)
        let waiting = approvals.pending.flatMap { $0.change?.listedValues ?? [] }.map(\.sealed)
        let nextSecrets = deliveries.webhooks.values.compactMap(\.nextSecret)
        return Set((sealed + waiting + nextSecrets).compactMap(KeyID.init(ofSealed:)))
    }
}
