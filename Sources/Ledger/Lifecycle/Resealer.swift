package import Security

/// Puts sealed values under a new key. Knows the associated data of each kind of value.
///
/// It leaves alone what has none of the earlier keys, or does not open. So all nodes get the same result, and one damaged
/// value can't stop them.
package struct Resealer {
    private let sealer: Sealer
    private let key: KeyID
    private let earlierKeys: [KeyID]

    /// Throws if the sealer lacks one of the keys.
    package init(_ sealer: Sealer, to key: KeyID, from earlierKeys: [KeyID]) throws(SecurityError) {
        let loaded = sealer.ring.keyIDs
        if let missing = ([key] + earlierKeys).first(where: { !loaded.contains($0) }) { throw .missingKey(missing) }
        (self.sealer, self.key, self.earlierKeys) = (sealer, key, earlierKeys.filter { $0 != key })
    }

    private func isDue(_ sealed: [UInt8]) -> Bool { KeyID(ofSealed: sealed).map(earlierKeys.contains) ?? false }

    private func reseal(_ sealed: [UInt8], _ associatedData: @autoclosure () -> [UInt8]) -> [UInt8] {
        guard isDue(sealed) else { return sealed }
        return (try? sealer.resealed(sealed, associatedData: associatedData(), with: key)) ?? sealed
    }

    package func body(_ sealed: [UInt8], of id: TransactionID) -> [UInt8] {
        reseal(sealed, id.withBigEndianBytes(Array.init))
    }

    package func note(_ sealed: [UInt8], of number: UInt128) -> [UInt8] {
        reseal(sealed, withUnsafeBytes(of: number.bigEndian, Array.init))
    }

    /// As in `SealedText`.
    package func text(_ sealed: [UInt8], key: UInt64) -> [UInt8] {
        reseal(sealed, withUnsafeBytes(of: key.littleEndian, Array.init))
    }

    package func secret(_ sealed: [UInt8], of webhook: String) -> [UInt8] { reseal(sealed, Array(webhook.utf8)) }

    /// The content of a `DeadLetter`.
    package func letter(_ sealed: [UInt8], id: TransactionID?, at offset: Int64, of partition: StreamPartition)
        -> [UInt8]
    {
        id.map { body(sealed, of: $0) } ?? reseal(sealed, DeadLetterContent.origin(offset, partition))
    }

    package func group(_ group: ProposedGroup) -> ProposedGroup {
        guard group.records.contains(where: { isDue($0.body) }) || group.stream?.deadLetters.isEmpty == false else {
            return group
        }
        let records = group.records.map {
            ProposedRecord(
                id: $0.id, fingerprint: $0.fingerprint, userKey: $0.userKey,
                occurredAtMicroseconds: $0.occurredAtMicroseconds, body: body($0.body, of: $0.id))
        }
        guard let stream = group.stream else {
            return ProposedGroup(
                key: group.key, keyFingerprint: group.keyFingerprint, records: records, mayBeKnown: group.mayBeKnown)
        }
        let letters = stream.deadLetters.map {
            DeadLetter(
                offset: $0.offset, reason: $0.reason, detail: $0.detail, transactionID: $0.transactionID,
                content: letter($0.content, id: $0.transactionID, at: $0.offset, of: stream.range.partition))
        }
        return ProposedGroup(
            stream: StreamOrigin(range: stream.range, offsets: stream.offsets, deadLetters: letters), records: records,
            mayBeKnown: group.mayBeKnown)
    }

    package func change(_ change: RegistryChange) -> RegistryChange { change.replacingTexts(text) }
}

/// Gives what takes the place of a list's sealed value or reason.
package typealias TextReplacement = (_ sealed: [UInt8], _ key: UInt64) -> [UInt8]

extension RegistryChange {
    /// The entries that the change puts into a list.
    package var listedValues: [ListedValue] {
        switch self {
        case .putList(_, _, _, let values, _), .addToList(_, let values, _): values
        default: []
        }
    }

    package func replacingTexts(_ replace: TextReplacement) -> RegistryChange {
        replacingTexts(ofValues: replace, ofReason: replace)
    }

    /// Without the ids of an erased user, and without a reason that was given for that user. The hashes stay, so a list
    /// goes on matching.
    ///
    /// - Parameter withSharedReasons: also without a reason that was given for other entries too, as in version 0.2.
    package func erasing(_ userKeys: [UInt64], withSharedReasons: Bool) -> RegistryChange {
        guard listedValues.contains(where: { userKeys.contains($0.key) }) else { return self }
        let keepsReason =
            !withSharedReasons && listedValues.contains { !userKeys.contains($0.key) && !$0.sealed.isEmpty }
        return replacingTexts(
            ofValues: { userKeys.contains($1) ? [] : $0 }, ofReason: { sealed, _ in keepsReason ? sealed : [] })
    }

    private func replacingTexts(ofValues value: TextReplacement, ofReason reason: TextReplacement) -> RegistryChange {
        let values = listedValues.map { $0.replacingText(value) }
        return switch self {
        case .putList(let name, let kind, let description, _, let details):
            .putList(
                name: name, kind: kind, description: description, values: values, details: details.replacingText(reason)
            )
        case .addToList(let name, _, let details):
            .addToList(name: name, values: values, details: details.replacingText(reason))
        default: self
        }
    }
}

extension ListedValue {
    func replacingText(_ replace: TextReplacement) -> ListedValue {
        ListedValue(key: key, keys: keys, sealed: replace(sealed, key))
    }
}

extension ListEntryDetails {
    func replacingText(_ replace: TextReplacement) -> ListEntryDetails {
        ListEntryDetails(
            reason: reason.map { SealedText(key: $0.key, sealed: replace($0.sealed, $0.key)) }, until: until)
    }
}
