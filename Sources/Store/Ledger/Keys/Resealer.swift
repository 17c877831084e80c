package import Security

/// Encrypts sealed values again with a new key. It knows the associated data of each kind of value.
///
/// It leaves alone what has none of the earlier keys, or does not open. So all nodes get the same result, and one damaged
/// value can't stop them.
public struct Resealer {
    private let sealer: Sealer
    private let key: KeyID
    private let earlierKeys: [KeyID]

    /// Throws if the sealer lacks one of the keys.
    package init(_ sealer: Sealer, to key: KeyID, from earlierKeys: [KeyID]) throws(SecurityError) {
        let loaded = sealer.ring.keyIDs
        if let missing = ([key] + earlierKeys).first(where: { !loaded.contains($0) }) { throw .missingKey(missing) }
        self.sealer = sealer
        self.key = key
        self.earlierKeys = earlierKeys.filter { $0 != key }
    }

    private func isDue(_ sealed: [UInt8]) -> Bool { KeyID(ofSealed: sealed).map(earlierKeys.contains) ?? false }

    private func reseal(_ sealed: [UInt8], _ associatedData: @autoclosure () -> [UInt8]) -> [UInt8] {
        guard isDue(sealed) else { return sealed }
        return (try? sealer.resealed(sealed, associatedData: associatedData(), with: key)) ?? sealed
    }

    package func body(_ sealed: [UInt8], of id: TransactionID) -> [UInt8] {
        reseal(sealed, id.withBigEndianBytes(Array.init))
    }

    package func reasons(_ sealed: [UInt8], of id: TransactionID) -> [UInt8] {
        reseal(sealed, StoredReasons.associatedData(id))
    }

    package func reviewNote(_ sealed: [UInt8], of number: UInt128) -> [UInt8] {
        reseal(sealed, withUnsafeBytes(of: number.bigEndian, Array.init))
    }

    /// Reseals a text whose associated data is its keyed hash, as in `SealedText`.
    package func text(_ sealed: [UInt8], key: UInt64) -> [UInt8] {
        reseal(sealed, withUnsafeBytes(of: key.littleEndian, Array.init))
    }

    package func secret(_ sealed: [UInt8], of webhook: String) -> [UInt8] { reseal(sealed, Array(webhook.utf8)) }

    /// Reseals the content of a `DeadLetter`.
    package func letter(_ sealed: [UInt8], id: TransactionID?, at offset: Int64, of partition: StreamPartition)
        -> [UInt8]
    {
        id.map { body(sealed, of: $0) } ?? reseal(sealed, DeadLetterContent.origin(offset, partition))
    }

    package func group(_ group: ProposedGroup) -> ProposedGroup {
        var group = group
        for (index, record) in group.records.enumerated() where isDue(record.body) {
            group.records[index].body = body(record.body, of: record.id)
        }
        group.stream = group.stream.map(origin)
        if let others = group.interleaving?.otherOrigins { group.interleaving?.otherOrigins = others.map(origin) }
        return group
    }

    private func origin(_ origin: StreamOrigin) -> StreamOrigin {
        var resealed = origin
        for (index, dead) in origin.deadLetters.enumerated() {
            resealed.deadLetters[index].content = letter(
                dead.content, id: dead.transactionID, at: dead.offset, of: origin.range.partition)
        }
        return resealed
    }
}
