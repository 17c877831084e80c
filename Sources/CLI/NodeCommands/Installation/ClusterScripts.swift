import Basics
import CEmbeddedFiles
import ClientCommands
import Foundation
import Node

/// The scripts of `cluster/` and the model that ships. They are inside the program, so that it needs no checkout.
package enum ClusterScripts {
    /// By path in the repository, such as `cluster/up`.
    package static var files: [String: [UInt8]] {
        var count = 0
        let model = redoubt_default_model(&count)
        var files = ["cluster/models/default.model": Array(UnsafeBufferPointer(start: model, count: count))]
        var paths: UnsafePointer<UnsafePointer<CChar>?> = redoubt_script_paths()
        var content: UnsafePointer<CChar> = redoubt_script_contents()
        while let path = paths.pointee {
            let length = strlen(content)
            files[String(String(cString: path).trimmingPrefix("../../../"))] = Array(
                UnsafeRawBufferPointer(start: content, count: length))
            paths += 1
            content += length + 1
        }
        return files
    }

    /// Writes the files that are missing or differ. A script that runs keeps the file that it has opened.
    package static func unpack(into folder: String) throws {
        for (name, bytes) in files {
            let path = "\(folder)/\(name)"
            if FileManager.default.contents(atPath: path) != Data(bytes) {
                try makeFolder(URL(filePath: path).deletingLastPathComponent().path(percentEncoded: false))
                try FileSystem.replace(path, by: bytes)
            }
            guard chmod(path, bytes.starts(with: "#!".utf8) ? 0o700 : 0o600) == 0 else {
                throw FileError.lastSystemError(path, "change the mode")
            }
        }
    }

    /// With its parents.
    static func makeFolder(_ path: String) throws {
        do {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure("\(path) cannot be created: \(error.fileReason)")
        }
    }

    /// Replaces this process by bash with these arguments. The scripts find this program in `REDOUBT_BINARY`.
    static func becomeBash(_ arguments: [String], environment: [String: String] = [:]) throws -> Never {
        setenv("REDOUBT_BINARY", try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"), 1)
        for (name, value) in environment { setenv(name, value, 1) }
        // Threads of the pool block signals, and bash would inherit that.
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        pthread_sigmask(SIG_SETMASK, &noSignals, nil)
        let words: [UnsafeMutablePointer<CChar>?] = (["bash"] + arguments).map { strdup($0) } + [nil]
        execvp("bash", words)
        throw CommandFailure("bash cannot be started: \(String(cString: strerror(errno)))")
    }
}
