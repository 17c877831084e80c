public import Basics

/// One partition of a topic, as a source of records.
public struct StreamPartition: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// 1...249 of the characters that Kafka allows: A-Z, a-z, 0-9, `.`, `_` and `-`.
    public let topic: String
    /// The first partition has the number 0.
    public let number: Int32

    public static let maximumTopicBytes = 249

    public init(topic: String, number: Int32) {
        precondition(Self.isValid(topic: topic) && number >= 0, "no partition \(number) of a topic \"\(topic)\"")
        self.topic = topic
        self.number = number
    }

    public static func isValid(topic: String) -> Bool {
        1...maximumTopicBytes ~= topic.utf8.count
            && topic.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-"):
                    true
                default: false
                }
            }
    }

    public static func < (left: StreamPartition, right: StreamPartition) -> Bool {
        (left.topic, left.number) < (right.topic, right.number)
    }

    public var description: String { "\(topic)[\(number)]" }
}

/// The range of one partition that the records of a group come from.
///
/// Offsets may be missing because of transaction markers and compaction. So the ledger can't count records to see
/// whether a range continues the previous one, and compares `expectedOffset` instead.
public struct StreamRange: Sendable, Equatable {
    public let partition: StreamPartition
    /// Distinguishes topics of the same name. It is the Kafka cluster's id, or anything else that changes when the
    /// topic is replaced, and has 1...`maximumClusterIDBytes` bytes.
    public let clusterID: String
    /// Where the reader continued: the `nextOffset` of the previous range.
    public let expectedOffset: Int64
    /// The offsets of the first and the last record, whatever became of them. `expectedOffset` <= `firstOffset` <=
    /// `lastOffset`, except that a range that only ends waits is empty: its `lastOffset` is the one before
    /// `expectedOffset`.
    public let firstOffset: Int64
    public let lastOffset: Int64
    /// Nil if the range holds only transaction markers.
    public let lastRecord: RecordMark?
    public let waits: StreamWaits

    public static let maximumClusterIDBytes = 128

    public init(
        partition: StreamPartition, clusterID: String, expectedOffset: Int64, firstOffset: Int64, lastOffset: Int64,
        lastRecord: RecordMark? = nil, waits: StreamWaits = StreamWaits()
    ) {
        self.partition = partition
        self.clusterID = clusterID
        self.expectedOffset = expectedOffset
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.lastRecord = lastRecord
        self.waits = waits
        precondition(
            Self.isValid(clusterID: clusterID) && hasValidOffsets,
            "no range of \(partition): \(firstOffset) to \(lastOffset) after \(expectedOffset)")
    }

    /// Where the next range must continue.
    public var nextOffset: Int64 { lastOffset + 1 }

    /// The same range, without beginning the waits at these offsets.
    func withoutWaits(at offsets: Set<Int64>) -> StreamRange {
        guard !offsets.isEmpty else { return self }
        return StreamRange(
            partition: partition, clusterID: clusterID, expectedOffset: expectedOffset, firstOffset: firstOffset,
            lastOffset: lastOffset, lastRecord: lastRecord,
            waits: StreamWaits(begun: waits.begun.filter { !offsets.contains($0) }, ended: waits.ended))
    }

    public static func isValid(clusterID: String) -> Bool { 1...maximumClusterIDBytes ~= clusterID.utf8.count }

    private var hasValidOffsets: Bool {
        guard 0 <= expectedOffset, expectedOffset <= firstOffset, lastOffset < .max else { return false }
        let onlyEndsWaits = nextOffset == expectedOffset && !waits.ended.isEmpty
        return (firstOffset <= lastOffset || onlyEndsWaits)
            && waits.begun.areAscending(from: firstOffset, through: lastOffset)
            && waits.ended.areAscending(from: 0, through: expectedOffset - 1)
    }

    /// The first offset that may have a dead letter.
    var earliestOffset: Int64 { waits.ended.first ?? firstOffset }
}

/// What a group has beside its records when a stream brought it.
///
/// Unlike a request, such a group is not refused because of one record. A duplicate is dropped, a record that can't be
/// accepted becomes a dead letter, and the stream continues behind it.
public struct StreamOrigin: Sendable, Equatable {
    public let range: StreamRange
    /// The offsets of the group's records. They rise, and lie within the range.
    public let offsets: [Int64]
    /// The records that could not even be read, or whose wait ends without effect, in the order of their offsets.
    public var deadLetters: [DeadLetter]

    public init(range: StreamRange, offsets: [Int64], deadLetters: [DeadLetter]) {
        self.range = range
        self.offsets = offsets
        self.deadLetters = deadLetters
        precondition(hasValidOffsets, "records outside their range of \(range.partition)")
    }

    private var hasValidOffsets: Bool {
        offsets.areAscending(from: range.firstOffset, through: range.lastOffset)
            && deadLetters.map(\.offset).areAscending(from: range.earliestOffset, through: range.lastOffset)
    }
}

/// What became of a range of a stream.
public struct StreamReceipt: Sendable, Equatable {
    /// Where the next range of the group's first partition must continue.
    public let nextOffset: Int64
    /// The number of records that were new.
    public let accepted: Int
    /// The number of records that had been accepted before or are of an erased customer.
    public let duplicates: Int
    /// The number of dead letters: those that the group brought, and records whose ids belong to other records.
    public let deadLetters: Int
    /// The indexes of the group's reports that need not wait: see `Admission+Reports`.
    public var settledReports: [UInt32] = []
    /// How many of `duplicates` are of an erased customer.
    public var erased = 0
    /// How many of `settledReports` only repeated what was known.
    public var repeatedReports = 0

    public init(nextOffset: Int64, accepted: Int, duplicates: Int, deadLetters: Int) {
        self.nextOffset = nextOffset
        self.accepted = accepted
        self.duplicates = duplicates
        self.deadLetters = deadLetters
    }
}

// MARK: - Between nodes, and in the log

extension StreamPartition: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.writeString(topic)
        writer.write(number)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        topic = try reader.readString(where: Self.isValid(topic:))
        number = try reader.read()
        guard number >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "partition \(number)") }
    }
}

extension StreamRange {
    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.writeString(clusterID)
        writer.write(expectedOffset)
        writer.write(firstOffset)
        writer.write(lastOffset)
        lastRecord?.encode(into: &writer)
        if !waits.isEmpty { waits.encode(into: &writer) }
    }

    init(from reader: inout ByteReader, hasLastRecord: Bool, hasWaits: Bool) throws(MalformedBytes) {
        partition = try StreamPartition(from: &reader)
        clusterID = try reader.readString(where: Self.isValid(clusterID:))
        expectedOffset = try reader.read()
        firstOffset = try reader.read()
        lastOffset = try reader.read()
        lastRecord = hasLastRecord ? try RecordMark(from: &reader) : nil
        waits = hasWaits ? try StreamWaits(from: &reader) : StreamWaits()
        guard hasValidOffsets, hasWaits != waits.isEmpty else {
            throw MalformedBytes(
                offset: reader.offset, reason: "offsets \(firstOffset) to \(lastOffset) after \(expectedOffset)")
        }
    }
}

extension StreamOrigin {
    func encode(into writer: inout ByteWriter) {
        range.encode(into: &writer)
        writer.writeArray(offsets)
        writer.writeArray(deadLetters)
    }

    init(from reader: inout ByteReader, hasLastRecord: Bool, hasWaits: Bool) throws(MalformedBytes) {
        range = try StreamRange(from: &reader, hasLastRecord: hasLastRecord, hasWaits: hasWaits)
        offsets = try reader.readArray()
        deadLetters = try reader.readArray()
        guard hasValidOffsets else {
            throw MalformedBytes(offset: reader.offset, reason: "records outside their range of a stream")
        }
    }
}

extension StreamReceipt {
    func encode(into writer: inout ByteWriter) {
        writer.write(nextOffset)
        for number in [accepted, duplicates, deadLetters] { writer.write(UInt32(number)) }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        nextOffset = try reader.read()
        accepted = Int(try reader.read(UInt32.self))
        duplicates = Int(try reader.read(UInt32.self))
        deadLetters = Int(try reader.read(UInt32.self))
    }
}
