public import Basics
public import Raft

/// The position of an event, such as an alert or a dead letter, in the log: its entry, and its ordinal among that
/// entry's events of the same kind. It is written "index.ordinal".
public struct EntryPosition: Hashable, Comparable, Sendable {
    public let index: LogIndex
    /// The first event of an entry has the ordinal 0.
    public let ordinal: UInt32

    public init(index: LogIndex, ordinal: UInt32) {
        self.index = index
        self.ordinal = ordinal
    }

    /// The position before all events.
    public static let start = EntryPosition(index: .zero, ordinal: 0)

    /// The position behind all events of this entry and of those before it.
    public static func end(of index: LogIndex) -> EntryPosition { EntryPosition(index: index, ordinal: .max) }

    /// The position just before this one; `start` for `start`.
    public var previous: EntryPosition {
        if ordinal > 0 { return EntryPosition(index: index, ordinal: ordinal - 1) }
        return index == .zero ? .start : .end(of: LogIndex(index.rawValue - 1))
    }

    public static func < (left: EntryPosition, right: EntryPosition) -> Bool {
        (left.index, left.ordinal) < (right.index, right.ordinal)
    }
}

extension EntryPosition: CustomStringConvertible {
    public var description: String { "\(index.rawValue).\(ordinal)" }

    /// Reads what `description` writes; nil for anything else: a position has one way to be written.
    public init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let indexText = parts.first, let ordinalText = parts.last,
            let index = UInt64(indexText), let ordinal = UInt32(ordinalText),
            "\(index).\(ordinal)" == text
        else { return nil }
        self.init(index: LogIndex(index), ordinal: ordinal)
    }
}

extension EntryPosition: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(index.rawValue, ordinal) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let index = LogIndex(try reader.read())
        self.init(index: index, ordinal: try reader.read())
    }
}
