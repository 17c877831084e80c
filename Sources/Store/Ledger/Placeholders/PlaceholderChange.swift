public import Basics
public import Detection

/// Changes the placeholders of one field. It names differences, so two people can't undo each other's changes.
///
/// A placeholder hides a customer or a device from rules and blocks. So this is a `RegistryChange`, which four eyes cover.
/// Like the text of the rules, it is not encrypted.
public struct PlaceholderChange: Sendable, Equatable, CustomStringConvertible {
    public let field: String
    /// Whether the field first gets the values of a new cluster.
    public let resets: Bool
    public let added: [String]
    public let removed: [String]

    public init(field: String, resets: Bool = false, adding added: [String] = [], removing removed: [String] = []) {
        self.field = field
        self.resets = resets
        self.added = added
        self.removed = removed
    }

    /// A rough size in bytes of the change without its values.
    private static let headerBytes = 128

    var byteCount: Int {
        (added + removed).reduce(Self.headerBytes) { $0 + MemoryLayout<UInt16>.size + $1.utf8.count }
    }

    /// Describes the change for approvals and the audit log.
    public var description: String {
        "\(resets ? "reset" : "change") the placeholders of \(field): add \(added.count), remove \(removed.count)"
    }

    public func applied(to placeholders: Placeholders, in version: ClusterVersion) -> Placeholders {
        var values = placeholders.values
        if resets { values[field] = Placeholders.standard(in: version).values[field] }
        let before = Set(Placeholders(values).values(for: field))
        let after = before.union(added).subtracting(removed)
        if after != before { values[field] = Array(after) }
        return Placeholders(values)
    }
}

extension PlaceholderChange: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(field, resets, added, removed) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(field: reader.next(), resets: reader.next(), adding: reader.next(), removing: reader.next())
    }
}

extension DetectionRegistry {
    /// Returns false if the change has no effect.
    mutating func changePlaceholders(_ change: PlaceholderChange) throws(RegistryRefusal) -> Bool {
        let changed = change.applied(to: placeholders, in: version)
        guard changed != placeholders else { return false }
        guard changed.values(for: change.field).count <= Placeholders.maximumValues,
            changed.values.count <= Placeholders.maximumFields
        else {
            let limits = "\(Placeholders.maximumValues) values in a field, and \(Placeholders.maximumFields) fields"
            throw .unusable(reason: "must leave at most \(limits)")
        }
        placeholders = changed
        return true
    }
}
