import Synchronization

/// A shell command that prints a key, written `command:…` in the place of the key's file.
///
/// A process runs each command once and keeps what it printed, so that no request waits for a key service.
package struct KeyCommand: Hashable, Sendable {
    package struct Failure: Error, CustomStringConvertible {
        /// Follows the command's name. It never has what the command printed on standard output.
        package let description: String
    }

    private struct Output {
        let bytes: [UInt8]
        let version: Int
    }

    private static let prefix = "command:"
    private static let maxByteCount = 16_384
    private static let outputs = Mutex<[String: Output]>([:])

    private let script: String

    /// Nil for the path of a file.
    package init?(_ path: String) {
        guard path.hasPrefix(Self.prefix) else { return nil }
        script = String(path.dropFirst(Self.prefix.count))
    }

    /// Counts the runs that succeeded.
    var version: Int { Self.outputs.withLock { $0[script]?.version } ?? 0 }

    /// Blocks if the command has not run yet.
    package func output() throws(Failure) -> [UInt8] {
        if let known = Self.outputs.withLock({ $0[script] }) { return known.bytes }
        return try run()
    }

    /// Blocks. The earlier output stays if it throws.
    @discardableResult
    package func run(seconds: Int = 30) throws(Failure) -> [UInt8] {
        let bytes: [UInt8]
        do throws(ShellCommand.Failure) {
            bytes = try ShellCommand.output(of: script, milliseconds: seconds * 1_000, maxByteCount: Self.maxByteCount)
        } catch {
            throw Failure(description: error.errors.isEmpty ? error.reason : "\(error.reason): \(error.errors)")
        }
        let next = Output(bytes: bytes, version: version + 1)
        Self.outputs.withLock { $0[script] = next }
        return bytes
    }
}
