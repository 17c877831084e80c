import Basics
import Foundation
import Tables

/// Reads files that a command sends. The path "-" is standard input.
package enum InputFile {
    /// - Parameter maxBytes: a larger file is refused before anything is sent.
    package static func bytes(_ path: String, maxBytes: Int) throws -> [UInt8] {
        func failure() -> CommandFailure {
            let reason = String(cString: strerror(errno))
            return CommandFailure("\(path) cannot be read: \(reason).")
        }
        let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        var (bytes, piece) = ([UInt8](), [UInt8](repeating: 0, count: 1 << 16))
        while bytes.count <= maxBytes, case let count = read(descriptor, &piece, 1 << 16), count != 0 {
            guard count > 0 || errno == EINTR else { throw failure() }
            bytes += piece.prefix(max(count, 0))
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

    /// A path that can be read several times. A pipe goes into a temporary file, which stays open until the program ends.
    static func rereadable(_ path: String, maxBytes: Int) throws -> String {
        let type = (try? FileManager.default.attributesOfItem(atPath: path))?[.type] as? FileAttributeType
        guard path == "-" || type != .typeRegular else { return path }
        let copy = try TemporaryFile()
        try bytes(path, maxBytes: maxBytes).withUnsafeBytes { try copy.append($0) }
        return withExtendedLifetime(copy) { "/proc/self/fd/\(dup(copy.descriptor))" }
    }
}
