package import Basics
package import Detection

/// The form in which snapshots and backups carry the state's records, whichever store a node has.
///
/// A piece is a run of ascending keys. Each is followed by the length of its record, 4 bytes, and the record. A length of
/// zero removes the key. A marker of `ErasedReferences` removes its range.
package enum RecordPiece {
    /// A piece ends with the record that reaches this size.
    package static let usualBytes = 1 << 20

    typealias Entry = (key: RecordKey, bytes: UnsafeRawBufferPointer)

    /// The entries are valid only during the call.
    static func withEntries<Result>(of piece: [UInt8], _ body: ([Entry]) throws -> Result) throws -> Result {
        try piece.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            var entries: [Entry] = []
            while !reader.isAtEnd {
                let key = try RecordKey(from: &reader)
                guard entries.last.map({ $0.key < key }) ?? true else {
                    throw MalformedBytes(offset: reader.offset, reason: "the keys of a piece do not ascend")
                }
                entries.append((key, try reader.readBlock()))
            }
            return try body(entries)
        }
    }

    package static func keys(of piece: [UInt8]) throws -> [RecordKey] { try withEntries(of: piece) { $0.map(\.key) } }
}

/// Computes the summaries of a base and its changes without a store. It keeps only the changed keys in memory.
package struct RecordTally {
    package private(set) var summaries = [ShardSummary](repeating: ShardSummary(), count: RecordKey.shardCount)
    private var superseded = Set<RecordKey>()
    /// The ranges that newer runs remove, and those that the present run does.
    private var erased = Set<ErasedReferences>()
    private var erasedByRun = Set<ErasedReferences>()

    package init() {}

    /// The newest run of changes comes first, and the base last. `endRun` must follow the pieces of each.
    package mutating func add(_ piece: [UInt8], isBase: Bool) throws {
        try RecordPiece.withEntries(of: piece) { entries in
            for (key, bytes) in entries where isBase ? !superseded.contains(key) : superseded.insert(key).inserted {
                if let range = ErasedReferences(marker: key) { erasedByRun.insert(range) }
                if key.kind == .key, !erased.isEmpty, erased.contains(ErasedReferences(around: key)) { continue }
                summaries[key.shard].add(key, bytes)
            }
        }
    }

    package mutating func endRun() { erased.formUnion(exchange(&erasedByRun, with: [])) }
}

/// A shard as an earlier state of the same log had it.
package struct EarlierShard: Sendable {
    let summary: ShardSummary
    let timeMicroseconds: Int64

    package init(_ summary: ShardSummary, timeMicroseconds: Int64) {
        self.summary = summary
        self.timeMicroseconds = timeMicroseconds
    }
}

/// Asks for one piece of a shard.
package struct RecordRequest: Sendable {
    let shard: Int
    /// Only what has changed since then. Nil: all records.
    var earlier: EarlierShard?
    /// Nil: from the shard's beginning.
    var first: RecordKey?
}

package struct RecordAnswer: Sendable {
    /// Nil if the sender does not know what has changed.
    var piece: [UInt8]?
    /// Where the next piece begins; nil after the last one.
    var next: RecordKey?
}

// MARK: - Bytes

extension EarlierShard: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        ShardSummary.encode([summary], into: &writer)
        writer.write(timeMicroseconds)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        summary = try ShardSummary.decodeAll(from: &reader)[0]
        timeMicroseconds = try reader.read()
    }
}

extension RecordRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(UInt8(shard), earlier, first) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        shard = Int(try reader.read(UInt8.self))
        earlier = try reader.readOptional()
        first = try reader.readOptional()
        if let first, first.shard != shard {
            throw MalformedBytes(offset: reader.offset, reason: "a key of another shard")
        }
    }
}

extension RecordAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(piece, next) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        piece = try reader.readOptional()
        next = try reader.readOptional()
    }
}
