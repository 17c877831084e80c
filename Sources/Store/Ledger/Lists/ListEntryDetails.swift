public import Basics
import OrderedCollections

/// Why an entry is in a list, and until when. In a change, a property that is nil leaves the entry's value as it is.
public struct ListEntryDetails: Sendable, Equatable {
    public var reason: SealedText?
    /// Microseconds since 1970 UTC.
    public var until: Int64?

    /// A change with this value as `until` removes the end of its entries.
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

/// An encrypted text for people. Two of them have the same plain text if their keys are equal.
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
    private static let secondMicroseconds: Int64 = 1_000_000

    /// The change that removes the ended entries of one list; nil if no list has any. The leader proposes it, so no
    /// other node needs a clock. Entries that end within the same second are removed together.
    public func removalOfEnded(at time: Int64) -> RegistryChange? {
        let second = time - time % Self.secondMicroseconds
        guard firstEnd <= second else { return nil }
        for (name, list) in lists {
            let ended = list.values.entries(endedAt: second)
            if !ended.isEmpty { return .removeFromList(name: name, keys: ended.map(\.value.key)) }
        }
        return nil
    }

    /// Whether a label or an erasure has ended an entry that is not removed yet. They set its end to zero.
    package var hasRevokedEntries: Bool { firstEnd <= 0 }

    mutating func updateFirstEnd() {
        firstEnd = lists.values.lazy.map(\.values.firstEnd).min() ?? .max
    }

    /// The details are stored apart from their lists, in the same order, as runs of entries with equal details.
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
            var index = 0
            for run in try reader.readArray(of: DetailsRun.self) {
                guard Int(run.count) <= list.count - index else {
                    throw MalformedBytes(offset: reader.offset, reason: "details of more than \(list.count) entries")
                }
                for var entry in entries[index..<index + Int(run.count)] where entry.details != run.details {
                    entry.details = run.details
                    list.values.put(entry)
                }
                index += Int(run.count)
            }
            guard index == list.count else {
                throw MalformedBytes(offset: reader.offset, reason: "details of \(index) of \(list.count) entries")
            }
            lists[name] = list
        }
        updateFirstEnd()
    }
}

/// Consecutive entries with the same details. Neighbours in a list mostly came with one request, so runs are long.
private struct DetailsRun {
    var count: UInt32
    let details: ListEntryDetails
}

extension DetailsRun: ByteCodable {
    static var minimumByteCount: Int { MemoryLayout<UInt32>.size + ListEntryDetails.minimumByteCount }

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
