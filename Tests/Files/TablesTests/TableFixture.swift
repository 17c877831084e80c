import CZlib
import Foundation
import Synchronization
import Tables

/// Files for tests. They are deleted with the fixture.
final class TableFixture {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("redoubt-tables-\(UUID().uuidString)")

    init() throws { try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true) }

    deinit { try? FileManager.default.removeItem(at: folder) }

    func write(_ bytes: [UInt8], _ name: String = "table.csv") throws -> String {
        let file = folder.appendingPathComponent(name)
        try Data(bytes).write(to: file)
        return file.path
    }

    func write(_ text: String) throws -> String { try write(Array(text.utf8)) }

    /// All cells of a table whose first row is the header.
    static func cells(_ path: String, options: FileOptions = FileOptions()) throws -> [[String]] {
        let reader = try TableReader(path: path, options: options) { _ throws(TableError) in }
        var rows: [[String]] = []
        while let row = try reader.next({ row in (0..<row.count).map { String(decoding: row[$0], as: UTF8.self) } }) {
            rows.append(row)
        }
        return rows
    }

    /// What the reader says while it reads all of a table.
    static func notices(_ path: String) throws -> [String] {
        let notices = Mutex<[String]>([])
        var options = FileOptions()
        options.notice = { notice in notices.withLock { $0.append(notice) } }
        _ = try cells(path, options: options)
        return notices.withLock { $0 }
    }

    /// Why a table is refused. Empty if it is not.
    func refusal(of bytes: [UInt8], options: FileOptions = FileOptions()) -> String {
        do {
            _ = try Self.cells(write(bytes), options: options)
            return ""
        } catch {
            return "\(error)"
        }
    }

    static func gzip(_ bytes: [UInt8]) -> [UInt8] { deflated(bytes, windowBits: 31) }

    /// - Parameter method: 0 for stored, 8 for deflated.
    static func zip(_ files: [(name: String, bytes: [UInt8])], method: Int = 8) -> [UInt8] {
        var archive: [UInt8] = []
        var directory: [UInt8] = []
        for file in files {
            let packed = method == 0 ? file.bytes : deflated(file.bytes, windowBits: -15)
            let checksum = Int(crc32(0, file.bytes, UInt32(file.bytes.count)))
            // Version, flags, method, time, checksum, sizes, lengths of name and extra field.
            let facts = record([
                (20, 2), (0, 2), (method, 2), (0, 4), (checksum, 4), (packed.count, 4), (file.bytes.count, 4),
                (file.name.utf8.count, 2), (0, 2),
            ])
            directory += record([(0x0201_4B50, 4), (20, 2)]) + facts
            directory += record([(0, 10), (archive.count, 4)]) + Array(file.name.utf8)
            archive += record([(0x0403_4B50, 4)]) + facts
            archive += Array(file.name.utf8) + packed
        }
        let end = record([
            (0x0605_4B50, 4), (0, 4), (files.count, 2), (files.count, 2), (directory.count, 4), (archive.count, 4),
            (0, 2),
        ])
        return archive + directory + end
    }

    /// Little-endian numbers with their sizes in bytes.
    private static func record(_ fields: [(value: Int, bytes: Int)]) -> [UInt8] {
        fields.flatMap { field in (0..<field.bytes).map { UInt8(truncatingIfNeeded: field.value >> (8 * $0)) } }
    }

    private static func deflated(_ bytes: [UInt8], windowBits: Int32) -> [UInt8] {
        var bytes = bytes
        var packed = [UInt8](repeating: 0, count: bytes.count + 1_000)
        let count = bytes.count
        return packed.withUnsafeMutableBufferPointer { output in
            bytes.withUnsafeMutableBufferPointer { input in
                var stream = z_stream()
                stream.next_in = input.baseAddress
                stream.avail_in = UInt32(count)
                stream.next_out = output.baseAddress
                stream.avail_out = UInt32(output.count)
                deflateInit2_(
                    &stream, 6, Z_DEFLATED, windowBits, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                    Int32(MemoryLayout<z_stream>.size))
                deflate(&stream, Z_FINISH)
                let written = output.count - Int(stream.avail_out)
                deflateEnd(&stream)
                return Array(output[..<written])
            }
        }
    }
}
