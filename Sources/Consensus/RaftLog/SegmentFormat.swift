internal import Basics
internal import CChecksum
internal import Raft

/// The first block of a segment: whose it is, and what held before its first record.
/// docs/internals/log-format.md has the offsets.
struct SegmentHeader: Equatable, Sendable {
    /// The header has a block to itself, so that no later write touches it.
    static let blockBytes = 4096
    /// Version 1 has neither membership entries nor resets. Versions after 2 only keep older programs from the log.
    static let readableVersions: ClosedRange<UInt32> = 1...UInt32(ClusterVersion.latest.version(of: .log))
    static let maximumClusterIDBytes = 64
    private static let magic: [UInt8] = Array("RDBTLOG\n".utf8)

    var version: UInt32
    var sequence: UInt64
    /// Size of the whole file.
    var byteCount: Int
    var identity: LogIdentity
    /// The last entry of the log when this segment was begun.
    var precedingIndex: LogIndex
    var precedingTerm: Term
    var hardState: HardState
    /// The number of the first group commit in the segment.
    var firstBatch: UInt64

    func encode() -> (block: [UInt8], checksum: UInt32) {
        var block = [UInt8](repeating: 0, count: Self.blockBytes)
        let name = Array(identity.clusterID.utf8)
        precondition((1...Self.maximumClusterIDBytes).contains(name.count), "a cluster id has 1 to 64 bytes")
        let checksum = block.withUnsafeMutableBytes { bytes in
            bytes.copyBytes(from: Self.magic)
            bytes.storeBytes(of: version.littleEndian, toByteOffset: 8, as: UInt32.self)
            for (offset, number) in [
                (16, sequence), (24, UInt64(byteCount)), (32, identity.nodeID.rawValue), (40, precedingIndex.rawValue),
                (48, precedingTerm.rawValue), (56, hardState.term.rawValue), (64, hardState.vote?.rawValue ?? 0),
                (72, firstBatch), (80, UInt64(name.count)),
            ] {
                bytes.storeBytes(of: number.littleEndian, toByteOffset: offset, as: UInt64.self)
            }
            UnsafeMutableRawBufferPointer(rebasing: bytes[88...]).copyBytes(from: name)
            let checksum = Self.checksum(of: UnsafeRawBufferPointer(bytes))
            bytes.storeBytes(of: checksum.littleEndian, toByteOffset: 12, as: UInt32.self)
            return checksum
        }
        return (block, checksum)
    }

    /// nil if these bytes are no undamaged header.
    static func decode(
        _ bytes: UnsafeRawBufferPointer, file: String
    ) throws(RaftLogError) -> (header: SegmentHeader, checksum: UInt32)? {
        guard bytes.count >= blockBytes else { return nil }
        let block = UnsafeRawBufferPointer(rebasing: bytes[..<blockBytes])
        let checksum = UInt32(littleEndian: block.loadUnaligned(fromByteOffset: 12, as: UInt32.self))
        guard block.prefix(8).elementsEqual(magic), checksum == Self.checksum(of: block) else { return nil }
        let version = UInt32(littleEndian: block.loadUnaligned(fromByteOffset: 8, as: UInt32.self))
        guard readableVersions.contains(version) else { throw .unsupportedVersion(file: file, version: version) }
        func number(_ offset: Int) -> UInt64 {
            UInt64(littleEndian: block.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        let nameBytes = number(80)
        let vote = NodeID(validating: number(64))
        guard let nodeID = NodeID(validating: number(32)), vote != nil || number(64) == 0,
            (1...UInt64(maximumClusterIDBytes)).contains(nameBytes), number(24) <= UInt64(1) << 40
        else {
            throw .damaged(file: file, offset: 0, reason: "the header is whole but makes no sense")
        }
        let header = SegmentHeader(
            version: version, sequence: number(16), byteCount: Int(number(24)),
            identity: LogIdentity(
                clusterID: String(decoding: block[88..<88 + Int(nameBytes)], as: UTF8.self), nodeID: nodeID),
            precedingIndex: LogIndex(number(40)), precedingTerm: Term(number(48)),
            hardState: HardState(term: Term(number(56)), vote: vote),
            firstBatch: number(72))
        return (header, checksum)
    }

    /// The checksum of the whole block except the checksum itself.
    private static func checksum(of block: UnsafeRawBufferPointer) -> UInt32 {
        redoubt_crc32c(redoubt_crc32c(0, block.baseAddress!, 12), block.baseAddress! + 16, blockBytes - 16)
    }
}

/// The head of a record; its payload follows, padded with zeros to eight bytes.
/// docs/internals/log-format.md has the offsets.
struct Record: Equatable, Sendable {
    static let headBytes = 48

    enum Content: Equatable, Sendable {
        /// Replaces every entry at and after `index` that was written before.
        case entry(index: LogIndex, term: Term, kind: EntryKind, previousTerm: Term)
        case hardState(HardState)
        /// Drops every entry that was written before; the log continues after `index`.
        case reset(index: LogIndex, term: Term)
    }

    var content: Content
    var payloadBytes: Int
    /// The checksum of the payload and its padding.
    var payloadChecksum: UInt32
    /// The number of the group commit that wrote it.
    var batch: UInt64
    var endsBatch: Bool

    /// The bytes of a record with its payload and padding.
    static func span(payloadBytes: Int) -> Int { headBytes + (payloadBytes + 7) & ~7 }
    var span: Int { Self.span(payloadBytes: payloadBytes) }

    func encode(into head: UnsafeMutableRawPointer, seed: UInt32) {
        let kind: (record: UInt8, entry: UInt8, term: UInt64, index: UInt64, previousTerm: UInt64) =
            switch content {
            case .entry(let index, let term, let kind, let previousTerm):
                (1, kind.rawValue, term.rawValue, index.rawValue, previousTerm.rawValue)
            case .hardState(let state): (2, 0, state.term.rawValue, state.vote?.rawValue ?? 0, 0)
            case .reset(let index, let term): (3, 0, term.rawValue, index.rawValue, 0)
            }
        head.storeBytes(of: UInt32(payloadBytes).littleEndian, as: UInt32.self)
        head.storeBytes(of: kind.record, toByteOffset: 8, as: UInt8.self)
        head.storeBytes(of: kind.entry, toByteOffset: 9, as: UInt8.self)
        head.storeBytes(of: endsBatch ? 1 : 0, toByteOffset: 10, as: UInt8.self)
        head.storeBytes(of: 0, toByteOffset: 11, as: UInt8.self)
        head.storeBytes(of: payloadChecksum.littleEndian, toByteOffset: 12, as: UInt32.self)
        head.storeBytes(of: batch.littleEndian, toByteOffset: 16, as: UInt64.self)
        head.storeBytes(of: kind.term.littleEndian, toByteOffset: 24, as: UInt64.self)
        head.storeBytes(of: kind.index.littleEndian, toByteOffset: 32, as: UInt64.self)
        head.storeBytes(of: kind.previousTerm.littleEndian, toByteOffset: 40, as: UInt64.self)
        head.storeBytes(of: Self.checksum(of: head, seed: seed).littleEndian, toByteOffset: 4, as: UInt32.self)
    }

    enum Reading {
        /// Only zeros: never written.
        case empty
        /// The checksum is wrong.
        case invalid
        /// The checksum is right, but this program writes no such record.
        case unknown(String)
        case record(Record)
    }

    /// Reads the `headBytes` at `head`.
    static func read(_ head: UnsafeRawPointer, seed: UInt32) -> Reading {
        if UnsafeRawBufferPointer(start: head, count: headBytes).isZero { return .empty }
        let stored = UInt32(littleEndian: head.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
        guard stored == checksum(of: head, seed: seed) else { return .invalid }
        func number(_ offset: Int) -> UInt64 {
            UInt64(littleEndian: head.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        let flags = head.load(fromByteOffset: 10, as: UInt8.self)
        let kind = head.load(fromByteOffset: 8, as: UInt8.self)
        let content: Content
        switch kind {
        case 1:
            guard let entryKind = EntryKind(rawValue: head.load(fromByteOffset: 9, as: UInt8.self)) else {
                return .unknown("an entry of an unknown kind")
            }
            guard number(32) > 0 else { return .unknown("an entry at index zero") }
            content = .entry(
                index: LogIndex(number(32)), term: Term(number(24)), kind: entryKind, previousTerm: Term(number(40)))
        case 2:
            let vote = NodeID(validating: number(32))
            guard vote != nil || number(32) == 0 else { return .unknown("a vote for no node") }
            content = .hardState(HardState(term: Term(number(24)), vote: vote))
        case 3: content = .reset(index: LogIndex(number(32)), term: Term(number(24)))
        default: return .unknown("a record of unknown kind \(kind)")
        }
        guard flags <= 1 else { return .unknown("unknown flags \(flags)") }
        return .record(
            Record(
                content: content, payloadBytes: Int(UInt32(littleEndian: head.loadUnaligned(as: UInt32.self))),
                payloadChecksum: UInt32(littleEndian: head.loadUnaligned(fromByteOffset: 12, as: UInt32.self)),
                batch: number(16), endsBatch: flags & 1 == 1))
    }

    /// Whether the bytes at `head` could be those of a record. This is cheaper than the checksum, for searching.
    static func isPlausible(_ head: UnsafeRawPointer) -> Bool {
        let kind = head.load(fromByteOffset: 8, as: UInt8.self)
        return (1...3).contains(kind) && head.load(fromByteOffset: 10, as: UInt8.self) <= 1
            && head.load(fromByteOffset: 11, as: UInt8.self) == 0
    }

    /// Whether the payload after `head` has the right checksum.
    func hasPayload(after head: UnsafeRawPointer, seed: UInt32) -> Bool {
        redoubt_crc32c(seed, head + Self.headBytes, span - Self.headBytes) == payloadChecksum
    }

    private static func checksum(of head: UnsafeRawPointer, seed: UInt32) -> UInt32 {
        redoubt_crc32c(redoubt_crc32c(seed, head, 4), head + 8, headBytes - 8)
    }
}

extension UnsafeRawBufferPointer {
    var isZero: Bool { endOfNonzero == 0 }

    /// The offset after the last byte that isn't zero; zero if there is none.
    var endOfNonzero: Int {
        var end = count
        while end >= 8, loadUnaligned(fromByteOffset: end - 8, as: UInt64.self) == 0 { end -= 8 }
        while end > 0, self[end - 1] == 0 { end -= 1 }
        return end
    }
}
