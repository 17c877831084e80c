public import Basics
import Security

/// The end of the audit log.
///
/// The records are in PostgreSQL, where they could be altered. So the hash of each record covers that of the one before
/// it, and the replicated state keeps the last hash. A database that lacks or alters records does not lead to that
/// hash, which `AuditCheck` detects.
public struct AuditChain: Sendable, Equatable, ByteCodable {
    /// This is far more than a cluster has nodes.
    private static let sourcesKept = 64

    /// The number of the last record; the first has 1.
    public private(set) var count: UInt64 = 0
    /// The hash of the last record; zeros before the first.
    public private(set) var head = [UInt8](repeating: 0, count: AuditLink.hashByteCount)
    /// The last batch of each source, the most recent one last.
    private var batches: [AuditBatchID] = []

    public init() {}

    /// Whether the batch is in the chain already. A source sends its batches in order, so its last one decides.
    func has(_ id: AuditBatchID) -> Bool { batches.contains { $0.source == id.source && $0.sequence >= id.sequence } }

    /// Returns false, and changes nothing, if the block does not continue the chain.
    package mutating func append(_ block: AuditBlock) -> Bool {
        guard block.first == count + 1, !has(block.id) else { return false }
        count += UInt64(block.count)
        head = Array(block.links.suffix(AuditLink.hashByteCount))
        batches.removeAll { $0.source == block.id.source }
        batches.append(block.id)
        if batches.count > Self.sourcesKept { batches.removeFirst() }
        return true
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(count)
        writer.append(head)
        writer.writeArray(batches)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        count = try reader.read()
        head = Array(try reader.take(AuditLink.hashByteCount))
        batches = try reader.readArray(atMost: Self.sourcesKept)
    }
}

/// A record with its number and hash in the chain.
public struct AuditLink: Sendable, Equatable {
    static let hashByteCount = SHA256Digest.byteCount

    public let number: UInt64
    /// An encoded `AuditRecord`.
    public let content: [UInt8]
    /// SHA-256 of the previous record's hash, the number and the content.
    public let hash: [UInt8]

    package static func hash(after previous: [UInt8], number: UInt64, content: [UInt8]) -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: previous.count + MemoryLayout<UInt64>.size + content.count)
        writer.append(previous)
        writer.write(number)
        writer.append(content)
        return SHA256Digest(of: writer.bytes).bytes
    }

    /// Nil if the content is damaged.
    public var record: AuditRecord? {
        content.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try? AuditRecord(from: &reader)
        }
    }

    /// The links of a block, as far as they can be read. The bytes may be damaged in any way.
    package static func all(in block: [UInt8]) -> (links: [AuditLink], isWhole: Bool) {
        block.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            var links: [AuditLink] = []
            while !reader.isAtEnd {
                guard let number = try? reader.read(UInt64.self), let content = try? reader.readBlock(),
                    let hash = try? reader.take(hashByteCount)
                else { return (links, false) }
                links.append(AuditLink(number: number, content: Array(content), hash: Array(hash)))
            }
            return (links, true)
        }
    }
}

/// The records of one log entry, numbered and chained by the leader. Other nodes store it without reading it, which
/// keeps the cost of a record low.
public struct AuditBlock: Sendable, Equatable {
    /// The bytes of a link beside its content: the number, the length and the hash.
    private static let linkOverheadBytes = 44
    /// The buffer for one record begins with this capacity.
    private static let reservedRecordBytes = 256

    let id: AuditBatchID
    /// The number of the first record.
    let first: UInt64
    let count: UInt32
    /// The times of the records lie between these two.
    public let earliestMicroseconds: Int64
    public let latestMicroseconds: Int64
    /// For each record its number, its content as a block, and its hash.
    public let links: [UInt8]

    package init(_ batch: AuditBatch, after chain: AuditChain) {
        var writer = ByteWriter(reservingCapacity: batch.byteCount + Self.linkOverheadBytes * batch.records.count)
        var content = ByteWriter(reservingCapacity: Self.reservedRecordBytes)
        var number = chain.count
        var hash = chain.head
        var earliest = Int64.max
        var latest = Int64.min
        for record in batch.records {
            content.removeAll()
            record.encode(into: &content)
            number += 1
            hash = AuditLink.hash(after: hash, number: number, content: content.bytes)
            writer.write(number)
            writer.writeBlock(content.bytes)
            writer.append(hash)
            earliest = min(earliest, record.timeMicroseconds)
            latest = max(latest, record.timeMicroseconds)
        }
        id = batch.id
        first = chain.count + 1
        count = UInt32(batch.records.count)
        earliestMicroseconds = earliest
        latestMicroseconds = latest
        links = writer.bytes
    }

    func encode(into writer: inout ByteWriter) {
        id.encode(into: &writer)
        writer.write(first)
        writer.write(count)
        writer.write(earliestMicroseconds)
        writer.write(latestMicroseconds)
        writer.writeBlock(links)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try AuditBatchID(from: &reader)
        first = try reader.read()
        count = try reader.read()
        earliestMicroseconds = try reader.read()
        latestMicroseconds = try reader.read()
        links = Array(try reader.readBlock())
        guard count > 0, links.count >= Int(count) * AuditLink.hashByteCount else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) audit records in \(links.count) bytes")
        }
    }
}

extension LedgerState {
    /// Appends the records to the audit log, unless it has them already.
    public mutating func proposeAudit(_ batch: AuditBatch, nowMicroseconds: Int64) -> StateUpdate<Void> {
        let time = max(nowMicroseconds, timeMicroseconds)
        let block = AuditBlock(batch, after: control.audit)
        var audit = control.audit
        guard audit.append(block) else { return StateUpdate(()) }
        let undo = applyAhead(at: time) { state, _ in state.control.audit = audit }
        return StateUpdate(.audit(timeMicroseconds: time, block), (), undo)
    }
}
