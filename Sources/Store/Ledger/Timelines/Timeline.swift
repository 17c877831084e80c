public import Basics

/// The identity of a cluster's history.
///
/// A cluster's id and an index do not name an entry: a cluster can be founded twice with one configuration, and a
/// recovery goes on without the entries that only the lost members had. So a founding, a recovery and a restore each begin
/// a timeline with a random id. The state, PostgreSQL and the files of backups name it.
public struct Timeline: Codable, Sendable, Equatable {
    /// A timeline that a recovery has left.
    public struct Ancestor: Codable, Sendable, Equatable {
        public let id: TimelineID
        /// The last of its entries that the survivor had.
        public let lastIndex: UInt64
    }

    public private(set) var id: TimelineID
    /// Oldest first.
    public private(set) var ancestors: [Ancestor] = []
    /// The cluster had backups before it had a timeline, so backups that name no timeline may be its own.
    public let isUpgraded: Bool

    public init(id: TimelineID, isUpgraded: Bool = false) {
        self.id = id
        self.isUpgraded = isUpgraded
    }

    /// The first timeline of the cluster. Timelines with different roots have no entry in common.
    public var root: TimelineID { ancestors.first?.id ?? id }

    /// Whether the other timeline is this one or an ancestor.
    public func includes(_ other: TimelineID) -> Bool { other == id || ancestors.contains { $0.id == other } }

    /// The timeline that goes on from this one after an entry.
    public func branch(_ newID: TimelineID, after lastIndex: UInt64) -> Timeline {
        var child = self
        child.ancestors.append(Ancestor(id: id, lastIndex: lastIndex))
        child.id = newID
        return child
    }
}

/// The random id of a timeline, written as 16 hexadecimal digits.
public struct TimelineID: RawRepresentable, Codable, Hashable, Sendable, LosslessStringConvertible {
    private static let digitCount = 16

    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    public init?(_ text: String) {
        guard let number = UInt64(text, radix: 16) else { return nil }
        rawValue = number
    }

    public static func random() -> TimelineID { TimelineID(rawValue: .random(in: .min ... .max)) }

    public var description: String {
        let digits = String(rawValue, radix: 16)
        return String(repeating: "0", count: Self.digitCount - digits.count) + digits
    }
}

// MARK: - Bytes

extension TimelineID: ByteCodable {
    public static let minimumByteCount = 8

    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { rawValue = try reader.read() }
}

extension Timeline: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(id, ancestors, isUpgraded) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try reader.next()
        ancestors = try reader.readArray()
        isUpgraded = try reader.next()
    }
}

extension Timeline.Ancestor: ByteCodable {
    public static let minimumByteCount = 16

    public func encode(into writer: inout ByteWriter) { writer.put(id, lastIndex) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(id: try reader.next(), lastIndex: try reader.read())
    }
}
