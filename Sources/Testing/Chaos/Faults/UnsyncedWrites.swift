import Foundation
import Glibc

/// The writes of a node that are not synced. chaos/shims/disk.c keeps what is needed to take them back, and describes
/// the format.
struct UnsyncedWrites {
    private struct Record {
        let offset: Int
        let sizeBefore: Int
        let bytesBefore: Data
    }

    let data: String
    let control: String

    /// True if a loss of power would undo a write now.
    var isAny: Bool {
        undoFiles.contains { path in
            var status = stat()
            return stat(path, &status) == 0 && status.st_size > 0
        }
    }

    /// The number of these writes. It is certain while the node is stopped.
    var count: Int {
        get throws { try records().reduce(0) { $0 + $1.records.count } }
    }

    /// Takes the writes back, and returns their number. The node must not run.
    func undo() throws -> Int {
        let files = try records()
        for file in files {
            let descriptor = open(file.path, O_WRONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw ChaosError.system("opening \(file.path)", code: errno) }
            defer { close(descriptor) }
            for record in file.records.reversed() {
                let bytes = [UInt8](record.bytesBefore)
                guard pwrite(descriptor, bytes, bytes.count, off_t(record.offset)) == bytes.count,
                    ftruncate(descriptor, off_t(record.sizeBefore)) == 0
                else { throw ChaosError.system("taking back a write to \(file.path)", code: errno) }
            }
        }
        for path in undoFiles { try FileManager.default.removeItem(atPath: path) }
        return files.reduce(0) { $0 + $1.records.count }
    }

    /// One for each file that has unsynced writes, with the name `device-inode`.
    private var undoFiles: [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: control + "/undo")) ?? []).map {
            "\(control)/undo/\($0)"
        }
    }

    /// The records of each file. A deleted file has nothing to take back.
    private func records() throws -> [(path: String, records: [Record])] {
        var paths: [String: String] = [:]
        for case let name as String in FileManager.default.enumerator(atPath: data) ?? .init() {
            var status = stat()
            guard lstat("\(data)/\(name)", &status) == 0 else { continue }
            paths["\(control)/undo/\(status.st_dev)-\(status.st_ino)"] = "\(data)/\(name)"
        }
        return undoFiles.compactMap { undo in
            guard let path = paths[undo] else { return nil }
            let bytes = FileManager.default.contents(atPath: undo) ?? Data()
            var records: [Record] = []
            var at = 0
            while bytes.count - at >= 32 {
                let numbers = bytes.withUnsafeBytes { bytes in
                    (0..<3).map { bytes.loadUnaligned(fromByteOffset: at + $0 * 8, as: Int.self) }
                }
                // The last record may be cut off. Then its write was not made either.
                let begin = at + 32
                guard numbers[2] >= 0, bytes.count - begin >= numbers[2] else { break }
                at = begin + numbers[2]
                records.append(Record(offset: numbers[0], sizeBefore: numbers[1], bytesBefore: bytes[begin..<at]))
            }
            return (path, records)
        }
    }
}
