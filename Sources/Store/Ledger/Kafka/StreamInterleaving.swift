import Basics

/// What a proposed group has beside its first range if its records come from several partitions.
///
/// Counters need payments in the order of time, so the records alternate between the partitions. The ledger accepts all
/// ranges or none. In the log each range is a `LedgerGroup`, and the first one has all records.
package struct StreamInterleaving: Sendable, Equatable {
    /// The origins after the first, which is `ProposedGroup.stream`.
    package var otherOrigins: [StreamOrigin]
    /// For each record, the index of its origin. The group's first origin has the index 0.
    let order: [UInt16]
    /// Earlier records may still be unread. Each payment gets a reason that says so.
    let isOutOfOrder: Bool
}

extension ProposedGroup {
    /// - Parameters:
    ///   - origins: at least one, each of another partition.
    ///   - order: for each record the index of its origin.
    public init(
        origins: [StreamOrigin], order: [UInt16], records: [ProposedRecord], mayBeKnown: Bool,
        isOutOfOrder: Bool = false
    ) {
        self.init(records: records, mayBeKnown: mayBeKnown)
        stream = origins[0]
        if origins.count > 1 || isOutOfOrder {
            interleaving = StreamInterleaving(
                otherOrigins: Array(origins[1...]), order: order, isOutOfOrder: isOutOfOrder)
        }
        precondition(hasOffsetForEachRecord, "a record without an offset, or an offset of no record")
    }

    /// The group's ranges with their records. Empty if a request brought the group.
    public var origins: [StreamOrigin] { stream.map { [$0] + (interleaving?.otherOrigins ?? []) } ?? [] }

    public var isOutOfOrder: Bool { interleaving?.isOutOfOrder ?? false }

    public var deadLetterCount: Int { origins.reduce(0) { $0 + $1.deadLetters.count } }

    /// Where each record of a stream comes from: an index of `origins`, and the offset there.
    public var recordOffsets: [(origin: Int, offset: Int64)] {
        guard let interleaving else { return stream?.offsets.map { (0, $0) } ?? [] }
        var offsets = origins.map { $0.offsets[...] }
        return interleaving.order.map { (Int($0), offsets[Int($0)].removeFirst()) }
    }

    var hasOffsetForEachRecord: Bool {
        guard let interleaving else { return stream?.offsets.count == records.count }
        var unmatched = origins.map(\.offsets.count)
        for index in interleaving.order {
            guard index < unmatched.count else { return false }
            unmatched[Int(index)] -= 1
        }
        return interleaving.order.count == records.count && unmatched.allSatisfy { $0 == 0 }
            && Set(origins.map(\.range.partition)).count == unmatched.count
    }
}

extension StreamInterleaving {
    /// A lower bound for an encoded origin, which lets the decoder refuse an impossible count.
    private static let minimumOriginBytes = 40

    func encode(into writer: inout ByteWriter) {
        writer.put(isOutOfOrder, order, UInt32(otherOrigins.count))
        for origin in otherOrigins {
            writer.put(origin.range.lastRecord != nil, !origin.range.waits.isEmpty)
            origin.encode(into: &writer)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        isOutOfOrder = try reader.next()
        order = try reader.readArray()
        otherOrigins = []
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.minimumOriginBytes)) {
            let hasLastRecord: Bool = try reader.next()
            let hasWaits: Bool = try reader.next()
            otherOrigins.append(try StreamOrigin(from: &reader, hasLastRecord: hasLastRecord, hasWaits: hasWaits))
        }
    }
}
