public import Basics
package import Detection
import OrderedCollections
package import Security

/// A value in a list: the keyed hashes by which payments match it, and its encrypted text.
public struct ListedValue: Sendable, Equatable {
    /// Identifies the value within its list.
    public let key: UInt64
    /// The numbers that rules compare with, of which most values have one. A merchant has one for its id and one for
    /// its name, and an allowance has several.
    public let keys: [UInt64]
    /// The sealed text, for people to read. The associated data are the 8 little-endian bytes of `key`.
    public let sealed: [UInt8]

    /// The longest text, in characters.
    public static let maximumLength = 256
    package static let maximumKeys = Int(UInt8.max)
    static let maximumSealedBytes = maximumCharacterBytes * maximumLength + Sealer.overhead
    /// UTF-8 needs at most so many bytes for a Unicode scalar.
    private static let maximumCharacterBytes = 4

    public init(key: UInt64, keys: [UInt64], sealed: [UInt8]) {
        self.key = key
        self.keys = keys
        self.sealed = sealed
    }

    /// The `keys` of an entry with this text, with its own `key` first. A merchant is found by its id and by its name. The
    /// result is empty for a country or a currency that is no code.
    package static func keys(of text: String, _ kind: ListKind, _ blindIndex: BlindIndex) -> [UInt64] {
        switch kind {
        case .user: [blindIndex.index(text, in: .user)]
        case .merchant: [blindIndex.merchant(id: text), blindIndex.merchant(name: text)]
        case .device: [blindIndex.index(text, in: .device)]
        case .country: CountryTag(text).map { [UInt64($0.rawValue)] } ?? []
        case .currency: CurrencyTag(text).map { [UInt64($0.rawValue)] } ?? []
        default: kind.entry(text, blindIndex.field).map { [$0.key] } ?? []
        }
    }
}

extension ListedValue: ByteCodable {
    public static let minimumByteCount = 19

    public func encode(into writer: inout ByteWriter) {
        writer.put(key, UInt8(keys.count))
        for key in keys { writer.write(key) }
        writer.write(UInt16(sealed.count))
        writer.append(sealed)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        key = try reader.read()
        let count = Int(try reader.read(UInt8.self))
        guard count > 0 else {
            throw MalformedBytes(offset: reader.offset, reason: "a value of \(count) numbers")
        }
        var keys: [UInt64] = []
        for _ in 0..<count { keys.append(try reader.read()) }
        self.keys = keys
        let bytes = Int(try reader.read(UInt16.self))
        guard bytes <= Self.maximumSealedBytes else {
            throw MalformedBytes(offset: reader.offset, reason: "a value of \(bytes) bytes")
        }
        sealed = [UInt8](try reader.take(bytes))
    }
}

/// Returns the replacement for a sealed value or reason of a list.
package typealias TextReplacement = (_ sealed: [UInt8], _ key: UInt64) -> [UInt8]

extension RegistryChange {
    /// The entries that the change puts into a list.
    package var listedValues: [ListedValue] {
        switch self {
        case .putList(_, _, _, let values, _), .addToList(_, let values, _): values
        default: []
        }
    }

    /// The reason that the change gives for its entries.
    package var listedReason: SealedText? {
        switch self {
        case .putList(_, _, _, _, let details), .addToList(_, _, let details): details.reason
        default: nil
        }
    }

    package func replacingTexts(_ replace: TextReplacement) -> RegistryChange {
        replacingTexts(ofValues: replace, ofReason: replace)
    }

    /// The change without the values of an erased user, and without a reason that was given for that user or names them.
    /// The hashes stay, so a list goes on matching.
    ///
    /// - Parameter withSharedReasons: also removes a reason that was given for other entries too. A stored erasure
    ///   without `unread` does that: see `PrivacyChange.erase`.
    package func erasing(_ userKeys: Set<UInt64>, withSharedReasons: Bool) -> RegistryChange {
        let namesUser = listedReason.map { userKeys.contains($0.key) } ?? false
        guard namesUser || listedValues.contains(where: { userKeys.contains($0.key) }) else { return self }
        let keepsReason =
            !withSharedReasons && !namesUser
            && listedValues.contains { !userKeys.contains($0.key) && !$0.sealed.isEmpty }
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

/// These functions handle the sealed texts. Rules compare only hashes, so a new text makes no new revision.
extension DetectionRegistry {
    mutating func replaceTexts(_ replace: TextReplacement) {
        for list in lists.values.indices { lists.values[list].values.replaceTexts(replace) }
    }

    /// The reserved ones included.
    package var allListNames: [String] { Array(lists.keys) }

    /// The number of entries that have one of these keys, with a text that no erasure has removed.
    package func readableEntries(among keys: [UInt64]) -> Int {
        lists.values.reduce(0) { count, list in count + keys.count { list[$0]?.value.sealed.isEmpty == false } }
    }

    /// Does to the lists what `RegistryChange.erasing` does to a change. Only entries that were added together have the
    /// same sealed reason.
    mutating func erase(_ userKeys: [UInt64], withSharedReasons: Bool) {
        let entries = lists.values.flatMap { list in userKeys.compactMap { list[$0] } }
        let erased = Set(userKeys)
        // The first key is never that of a reason.
        let namesUser = userKeys.count > 1 && lists.values.contains { $0.values.hasReason(among: erased) }
        guard !entries.isEmpty || namesUser else { return }
        endAllowances(ofUsers: userKeys)
        let reasons = withSharedReasons ? entries.compactMap(\.details.reason?.sealed) : []
        replaceTexts { erased.contains($1) || reasons.contains($0) ? [] : $0 }
        for list in lists.values.indices {
            for key in userKeys {
                guard var entry = lists.values[list][key] else { continue }
                entry.details = entry.details.replacingText { _, _ in [] }
                lists.values[list].values.put(entry)
            }
        }
    }
}
