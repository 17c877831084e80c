public import Basics
import Detection

/// Changes the placeholders of one field. It names differences, so two people can't undo each other's changes.
public struct PlaceholderChange: Change {
    public enum Outcome: UInt8, ChangeOutcome {
        case changed, unchanged, tooMany
        /// A placeholder hides a customer or a device from rules and blocks, so one person must not add it alone.
        case fourEyes

        public var effect: ChangeEffect { self == .changed ? .changed : self == .unchanged ? .unchanged : .refused }
    }

    public static let kind = ChangeKind("changes of placeholders", tag: 35, since: .v0_4)

    public let field: String
    /// The field first gets the values of a new cluster.
    public let resets: Bool
    public let added: [String]
    public let removed: [String]

    public init(field: String, resets: Bool = false, adding added: [String] = [], removing removed: [String] = []) {
        self.field = field
        self.resets = resets
        self.added = added
        self.removed = removed
    }

    public var byteCount: Int { (added + removed).reduce(128) { $0 + 2 + $1.utf8.count } }

    /// Placeholders are settings like the text of the rules, and are not encrypted.
    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> Outcome {
        guard state.clusterVersion >= Self.kind.since else { return .unchanged }
        var values = state.placeholders.values
        if resets { values[field] = Placeholders.standard.values[field] }
        let before = Set(Placeholders(values).values(for: field))
        let after = before.union(added).subtracting(removed)
        if after != before { values[field] = Array(after) }
        let changed = Placeholders(values)
        guard changed != state.placeholders else { return .unchanged }
        guard after.count <= Placeholders.maximumValues, values.count <= Placeholders.maximumFields else {
            return .tooMany
        }
        guard !state.approvals.isRequired else { return .fourEyes }
        state.placeholders = changed
        return .changed
    }

    public func encode(into writer: inout ByteWriter) { writer.put(field, resets, added, removed) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(field: reader.next(), resets: reader.next(), adding: reader.next(), removing: reader.next())
    }
}
