public import Basics
import OrderedCollections

/// Why an entry is in a list, and until when. What a change leaves out stays as it is.
public struct ListEntryDetails: Sendable, Equatable {
    public var reason: SealedText?
    /// Microseconds since 1970 UTC.
    public var until: Int64?

    /// As the end in a change: entries that have one lose it.
    public static let never = Int64.max

    public init(reason: SealedText? = nil, until: Int64? = nil) {
        self.reason = reason
        self.until = until
    }

    mutating func change(to new: ListEntryDetails) {
        // The same text has other bytes each time it is sealed.
        if let reason = new.reason, reason.key != self.reason?.key { self.reason = reason }
        if let until = new.until { self.until = until == Self.never ? nil : until }
    }
}

/// A text for people that equals another one if their keys are equal.
public struct SealedText: Sendable, Equatable {
    /// The keyed hash of the text.
    public let key: UInt64
    /// The associated data are the 8 little-endian bytes of `key`.
    public let sealed: [UInt8]

    public init(key: UInt64, sealed: [UInt8]) {
        self.key = key
        self.sealed = sealed
    }
}

extension DetectionRegistry {
    /// Removes the entries of one list whose end has come; nil: no list has any. The leader proposes it, so no other node
    /// needs a clock. Ends within the same second are one change.
    public func removalOfEnded(at time: Int64) -> RegistryChange? {
        let second = time - time % 1_000_000
        guard firstEnd <= second else { return nil }
        for (name, list) in lists {
            let ended = list.values.entries(endedAt: second)
            if !ended.isEmpty { return .removeFromList(name: name, keys: ended.map(\.value.key)) }
        }
        return nil
    }

    /// Whether a label or an erasure has ended an entry that is not removed yet.
    package var hasRevokedEntries: Bool { firstEnd <= 0 }

    mutating func noteFirstEnd() {
        firstEnd = lists.values.lazy.map(\.values.firstEnd).min() ?? .max
    }

    /// Stands apart from the lists: version 0.1 has no details.
    func encodeDetails(into writer: inout ByteWriter) {
        for list in lists.values {
            var runs: [DetailsRun] = []
            for value in list.values.values {
                if runs.last?.details == value.details {
                    runs[runs.count - 1].count += 1
                } else {
                    runs.append(DetailsRun(count: 1, details: value.details))
                }
            }
            writer.writeArray(runs)
        }
    }

    mutating func decodeDetails(from reader: inout ByteReader) throws(MalformedBytes) {
        for (name, var list) in lists {
            let entries = list.values.values
            var place = 0
            for run in try reader.readArray(of: DetailsRun.self) {
                guard Int(run.count) <= list.count - place else {
                    throw MalformedBytes(offset: reader.offset, reason: "details of more than \(list.count) entries")
                }
                for var entry in entries[place..<place + Int(run.count)] where entry.details != run.details {
                    entry.details = run.details
                    list.values.put(entry)
                }
                place += Int(run.count)
            }
            guard place == list.count else {
                throw MalformedBytes(offset: reader.offset, reason: "details of \(place) of \(list.count) entries")
            }
            lists[name] = list
        }
        noteFirstEnd()
    }
}

/// Neighbours in a list mostly came with one request and have the same details.
private struct DetailsRun {
    var count: UInt32
    let details: ListEntryDetails
}

extension DetailsRun: ByteCodable {
    static var minimumByteCount: Int { 4 + ListEntryDetails.minimumByteCount }

    func encode(into writer: inout ByteWriter) { writer.put(count, details) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        count = try reader.read()
        details = try ListEntryDetails(from: &reader)
    }
}

extension ListEntryDetails: ByteCodable {
    public static let minimumByteCount = 2

    public func encode(into writer: inout ByteWriter) { writer.put(reason, until) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        reason = try reader.readOptional()
        until = try reader.readOptional()
    }
}

extension SealedText: ByteCodable {
    public static let minimumByteCount = 12

    public func encode(into writer: inout ByteWriter) { writer.put(key, sealed) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        key = try reader.read()
        let bytes = try reader.readBlock()
        guard bytes.count <= ListedValue.maximumSealedBytes else {
            throw MalformedBytes(offset: reader.offset, reason: "a text of \(bytes.count) bytes")
        }
        sealed = [UInt8](bytes)
    }
}
