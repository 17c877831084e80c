public import Basics
internal import CChecksum

/// A value with a small file of its own, which is always complete. Eight bytes that name the file's kind and a CRC-32C
/// precede the value. All calls block.
public protocol DurableRecord: ByteCodable {
    /// Eight ASCII characters.
    static var magic: String { get }
}

extension DurableRecord {
    public static var minimumByteCount: Int { 1 }

    /// nil if there is no such file.
    public static func read(path: String) throws(FileError) -> Self? {
        guard let bytes = try FileSystem.contents(of: path) else { return nil }
        do throws(MalformedBytes) {
            return try bytes.withUnsafeBufferPointer { buffer throws(MalformedBytes) in
                var reader = ByteReader(UnsafeRawBufferPointer(buffer))
                guard try reader.take(magic.utf8.count).elementsEqual(magic.utf8) else {
                    throw MalformedBytes(offset: 0, reason: "it does not begin with \(magic)")
                }
                let stored = try reader.read(UInt32.self)
                guard stored == checksum(of: bytes[reader.offset...]) else {
                    throw MalformedBytes(offset: reader.offset, reason: "its checksum is wrong")
                }
                let value = try Self(from: &reader)
                try reader.expectEnd()
                return value
            }
        } catch {
            throw .damaged(path: path, reason: error.reason)
        }
    }

    /// The new value is durable when this returns; a crash leaves the old one or the new one.
    public func write(path: String) throws(FileError) {
        var content = ByteWriter()
        encode(into: &content)
        var file = ByteWriter()
        file.append(Array(Self.magic.utf8))
        file.write(Self.checksum(of: content.bytes[...]))
        file.append(content.bytes)
        try FileSystem.replace(path, by: file.bytes)
    }

    private static func checksum(of bytes: ArraySlice<UInt8>) -> UInt32 {
        bytes.withUnsafeBytes { bytes in bytes.baseAddress.map { redoubt_crc32c(0, $0, bytes.count) } ?? 0 }
    }
}
