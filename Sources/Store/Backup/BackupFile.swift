import Basics
package import Ledger
package import Security

/// The form of every file of a backup. Numbers are little-endian:
///
///     0  magic, "RDBTBACK"
///     8  version, 4 bytes: 2, or 1 in a cluster that has no timeline yet
///    12  a random number, 16 bytes
///    28  the timeline's id, 8 bytes; not in version 1
///    36  blocks: length, 4 bytes; content, sealed with the backup key
///        the last block, and no other, has no content
///   end  SHA-256 of all before, 32 bytes: the file's hash
///
/// A block is sealed together with the file's name, random number and timeline, and the block's offset. So it opens at
/// no other place. The hash distinguishes damage from a wrong key.
package enum BackupFile {
    /// A log file ends when it has so many bytes.
    package static let usualBytes = 16 << 20
    /// The usual size, and the largest entry of a log.
    static let maximumBytes = 64 << 20

    private static let magic = Array("RDBTBACK".utf8)
    private static let version = UInt32(ClusterVersion.latest.version(of: .backup))
    private static let versionWithoutTimeline: UInt32 = 1

    package struct Opened {
        package let content: [UInt8]
        package let hash: String
        package let timeline: TimelineID?
    }

    private struct Header {
        var number = UInt128.random(in: 0...(.max))
        var timeline: TimelineID?

        func associatedData(name: String, offset: Int) -> [UInt8] {
            Array(("\(name) \(number) \(offset)" + (timeline.map { " \($0)" } ?? "")).utf8)
        }
    }

    package struct Writer {
        let name: String
        private let sealer: Sealer
        private let header: Header
        private let hash = SHA256Stream()
        private var file: ByteWriter

        package init(name: String, sealer: Sealer, timeline: TimelineID? = nil, expectedBytes: Int = 0) {
            header = Header(timeline: timeline)
            self.name = name
            self.sealer = sealer
            file = ByteWriter(reservingCapacity: expectedBytes + 256)
            file.append(magic)
            file.write(timeline == nil ? versionWithoutTimeline : version)
            file.write(header.number)
            timeline?.encode(into: &file)
            hash.update(file.bytes)
        }

        var byteCount: Int { file.bytes.count }

        package mutating func append(_ content: [UInt8]) { if !content.isEmpty { appendBlock(content) } }

        package mutating func finish() -> (bytes: [UInt8], hash: String) {
            appendBlock([])
            let digest = hash.finish()
            file.append(digest.bytes)
            return (file.bytes, "\(digest)")
        }

        private mutating func appendBlock(_ content: [UInt8]) {
            let offset = byteCount
            file.writeBlock(sealer.seal(content, associatedData: header.associatedData(name: name, offset: offset)))
            file.bytes[offset...].withUnsafeBytes { hash.update($0) }
        }
    }

    /// Checks every byte. Throws a `BackupError` that names the file.
    package static func open(_ bytes: [UInt8], name: String, sealer: Sealer) throws -> Opened {
        do {
            let hash = try checkHash(of: bytes, name: name)
            return try bytes.dropLast(SHA256Digest.byteCount).withUnsafeBytes { covered in
                var reader = ByteReader(covered)
                let header = try readHeader(&reader, name)
                let content = try readBlocks(&reader, header, name, sealer)
                return Opened(content: content, hash: hash, timeline: header.timeline)
            }
        } catch SecurityError.wrongKey(let needed, let given) {
            throw BackupError("wrong backup key: \(name) is encrypted with key \(needed), and this is key \(given)")
        } catch is SecurityError, is MalformedBytes {
            throw BackupError.damage("\(name) is damaged: it was altered, or written under another name")
        }
    }

    /// Returns the hash. It needs no key.
    @discardableResult
    static func checkHash(of bytes: [UInt8], name: String) throws -> String {
        let digest = bytes.dropLast(SHA256Digest.byteCount).withUnsafeBytes { SHA256Digest(of: $0) }
        guard bytes.suffix(SHA256Digest.byteCount).elementsEqual(digest.bytes) else {
            throw BackupError.damage("\(name) is damaged: its \(bytes.count) bytes do not fit its hash")
        }
        return "\(digest)"
    }

    /// The timeline that a file claims, for one whose key is not at hand.
    static func timeline(of bytes: [UInt8]) -> TimelineID? {
        bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try? readHeader(&reader, "").timeline
        }
    }

    private static func readHeader(_ reader: inout ByteReader, _ name: String) throws -> Header {
        guard try reader.take(magic.count).elementsEqual(magic) else { throw SecurityError.tampered }
        let found = try reader.read(UInt32.self)
        guard found == version || found == versionWithoutTimeline else {
            throw BackupError("\(FileError.unknownVersion(path: name, found: found, known: version))")
        }
        return Header(number: try reader.read(), timeline: found == version ? try TimelineID(from: &reader) : nil)
    }

    private static func readBlocks(
        _ reader: inout ByteReader, _ header: Header, _ name: String, _ sealer: Sealer
    ) throws -> [UInt8] {
        var (content, block): ([UInt8], [UInt8]) = ([], [])
        content.reserveCapacity(reader.remaining)
        repeat {
            let place = header.associatedData(name: name, offset: reader.offset)
            let sealed = try reader.readBlock()
            try place.withUnsafeBytes { try sealer.open(sealed, associatedData: $0, into: &block) }
            content += block
        } while !block.isEmpty
        try reader.expectEnd()
        return content
    }
}
