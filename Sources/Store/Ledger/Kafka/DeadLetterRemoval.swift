public import Basics

/// Deletes dead letters that were replayed. They are only in PostgreSQL, so the state stays as it is.
public struct DeadLetterRemoval: Change {
    public static let kind = ChangeKind("replays of dead letters", tag: 25)

    /// A position that has no letter any more does no harm.
    public let positions: [EntryPosition]

    public init(positions: [EntryPosition]) { self.positions = positions }

    public var rowCount: Int { positions.count }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        positions.isEmpty ? .unchanged : .changed
    }

    public func encode(into writer: inout ByteWriter) { writer.writeArray(positions) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) { positions = try reader.readArray() }
}
