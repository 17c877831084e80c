import Basics
import Foundation

/// Reads files that a command sends. The path "-" is standard input.
package enum InputFile {
    /// - Parameter maxBytes: a larger file is refused before anything is sent.
    package static func bytes(_ path: String, maxBytes: Int) throws -> [UInt8] {
        guard let file = path == "-" ? FileHandle.standardInput : FileHandle(forReadingAtPath: path) else {
            throw CommandFailure("\(path) cannot be read: \(String(cString: strerror(errno))).")
        }
        var bytes: [UInt8] = []
        do {
            while bytes.count <= maxBytes, let part = try file.read(upToCount: 1 << 20), !part.isEmpty {
                bytes.append(contentsOf: part)
            }
        } catch {
            throw CommandFailure("\(path) cannot be read: \(error.localizedDescription)")
        }
        guard bytes.count <= maxBytes else { throw CommandFailure("\(path) is larger than \(maxBytes) bytes.") }
        return bytes
    }

    /// Text in any usual encoding, in the form that `read` gives it.
    static func text<Text>(
        _ path: String, _ bytes: [UInt8], as read: ([UInt8]) throws(UnreadableText) -> Text
    ) throws -> Text {
        do throws(UnreadableText) { return try read(bytes) } catch { throw CommandFailure("\(path): \(error).") }
    }

    /// Gzip, a zip archive or a workbook.
    static func isPacked(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: "PK".utf8) || bytes.starts(with: [0x1F, 0x8B])
    }

    /// A path that can be read several times. Standard input goes into a temporary file, which has no name.
    static func rereadable(_ path: String, maxBytes: Int) throws -> String {
        guard path == "-" else { return path }
        let input = try bytes(path, maxBytes: maxBytes)
        var name = Array("/tmp/redoubt-input-XXXXXX".utf8CString)
        let descriptor = mkstemp(&name)
        guard descriptor >= 0 else { throw FileError.lastSystemError("/tmp", "create a file") }
        unlink(name)
        try input.withUnsafeBytes { try FileSystem.write($0, to: descriptor, "/tmp") }
        return "/proc/self/fd/\(descriptor)"
    }
}
