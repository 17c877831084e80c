import Basics
import CArchive
import Foundation
import Tables
import TestSupport
import Testing

@Suite("A packed table")
struct PackedTableTests {
    private static let compressions = ["gzip", "xz", "bzip2", "zstd"]
    private static let kinds = compressions + ["zip", "zip64", "pax"]
    private let rows = (0..<150).map { [String($0), String($0 * 7_919)] }
    private let fixture: TableFixture

    init() throws { fixture = try TableFixture() }

    private var text: [UInt8] { Array(("a,b\n" + rows.map { "\($0[0]),\($0[1])\n" }.joined()).utf8) }

    private func pack(_ bytes: [UInt8], _ kind: String) -> [UInt8] {
        let (archive, entry) = (archive_write_new(), archive_entry_new())
        let isRaw = Self.compressions.contains(kind)
        archive_write_set_format_by_name(archive, isRaw ? "raw" : String(kind.prefix(3)))
        if isRaw { archive_write_add_filter_by_name(archive, kind) }
        if kind == "zip64" { archive_write_set_options(archive, "zip64") }
        let file = fixture.folder.appendingPathComponent("packed")
        archive_write_open_filename(archive, file.path)
        archive_entry_set_pathname(entry, "t.csv")
        archive_entry_set_mode(entry, 0o100600)
        archive_entry_set_size(entry, Int64(bytes.count))
        archive_write_header(archive, entry)
        archive_write_data(archive, bytes, bytes.count)
        archive_entry_free(entry)
        archive_write_free(archive)
        return Array((try? Data(contentsOf: file)) ?? Data())
    }

    @Test("is read, also in several layers or parts", arguments: kinds)
    func whole(kind: String) throws {
        var files = [pack(text, kind), pack(pack(text, "pax"), kind), pack(pack(text, kind), "zip")]
        if Self.compressions.contains(kind) {
            files.append(pack(Array(text[..<9]), kind) + pack(Array(text[9...]), kind))
        }
        for file in files { #expect(try TableFixture.cells(fixture.write(file)) == rows) }
        #expect(fixture.refusal(of: pack([], kind)).hasSuffix("the file is empty"))
    }

    @Test("is refused if it is cut, changed, or joined with other rows", arguments: kinds)
    func damaged(kind: String) throws {
        let file = pack(text, kind)
        var refused = [file + Array("1,2\n".utf8), file + [0x31], file + text, Array(file.dropLast())]
        if !Self.compressions.contains(kind) { refused.append(file + file) }
        for bytes in refused { #expect(fixture.refusal(of: bytes) != "") }
        // These have no checksum of their content.
        if kind == "pax" || kind == "zstd" { return }
        for seed: UInt64 in seeds(40) {
            var random = SeededRandom(seed: seed)
            let position = 10 + random.next(below: file.count - 10)
            #expect(fixture.refusal(of: Array(file[..<position])) != "", "seed \(seed)")
            var changed = file
            changed[position] ^= 1 << random.next(below: 8)
            let read = try? TableFixture.cells(fixture.write(changed))
            #expect(read == nil || read == rows, "seed \(seed)")
        }
    }

    @Test("counts towards a limit after unpacking", arguments: kinds)
    func limit(kind: String) {
        var options = FileOptions()
        options.maximumBytes = text.count
        #expect(fixture.refusal(of: pack(text, kind), options: options) == "")
        #expect(fixture.refusal(of: pack(text + [0x0A], kind), options: options).contains("larger than"))
    }

    @Test("from a pipe can be read again if it is copied", arguments: ["gzip", "zip"], [false, true])
    func pipe(kind: String, copies: Bool) throws {
        let pipe = Pipe()
        try pipe.fileHandleForWriting.write(contentsOf: pack(text, kind))
        try pipe.fileHandleForWriting.close()
        defer { try? pipe.fileHandleForReading.close() }
        var options = FileOptions()
        options.copiesPipes = copies
        let path = "/dev/fd/\(pipe.fileHandleForReading.fileDescriptor)"
        let reader = try TableReader(path: path, options: options) { _ throws(TableError) in }
        #expect(reader.header == ["a", "b"])
        #expect(try reader.reopened()?.header == (copies || kind == "zip" ? reader.header : nil))
    }
}
