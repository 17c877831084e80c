package import Basics
import Glibc

/// Where backups are kept. A file is whole or not there, and never changes. All calls block.
///
/// Names have parts with `/` between them.
package protocol BackupTarget: Sendable, CustomStringConvertible {
    /// Throws if the name is taken. The file is durable when this returns.
    func create(_ name: String, _ bytes: [UInt8]) throws
    /// Nil if there is no such file.
    func read(_ name: String) throws -> [UInt8]?
    func exists(_ name: String) throws -> Bool
    /// What a folder holds, files and folders, in order and without the folder's name. "" is the target itself.
    ///
    /// - Parameters:
    ///   - after: only names that sort after this one.
    ///   - before: likewise; nil: to the end.
    func names(in folder: String, after: String, before: String?) throws -> [String]
    /// Does nothing if there is no such file.
    func remove(_ name: String) throws
    /// Those of a file that exists.
    func terms(of name: String) throws -> [FileTerm]
}

extension BackupTarget {
    package func names(in folder: String) throws -> [String] { try names(in: folder, after: "", before: nil) }
}

/// Why a backup can't be made, read or restored.
package struct BackupError: Error, Equatable, CustomStringConvertible {
    package let description: String
    /// A file is missing, or not as it was written. Another attempt changes nothing.
    package var isDamage = false
    /// The damage is that the target withholds the file, which its owner may be able to end.
    package var isWithheld = false

    package init(_ description: String) { self.description = description }

    package static func damage(_ description: String, isWithheld: Bool = false) -> BackupError {
        var error = BackupError(description)
        error.isDamage = true
        error.isWithheld = isWithheld
        return error
    }
}

/// A folder, usually on a file server.
package struct FolderTarget: BackupTarget {
    /// What a writer that was killed has left is deleted after so long.
    private static let abandonedSeconds = 3_600
    private static let pieceBytes = 64 << 10

    private let path: String
    private let pace: Pace

    /// - Parameter pace: of writing.
    package init(path: String, pace: Pace = .unlimited) {
        self.path = path
        self.pace = pace
    }

    package var description: String { path }

    package func create(_ name: String, _ bytes: [UInt8]) throws {
        try checkPresence()
        var folder = path
        for part in name.split(separator: "/").dropLast() {
            folder += "/\(part)"
            try Self.make(folder)
        }
        let unfinished = "\(path)/.unfinished"
        try Self.make(unfinished)
        try removeAbandoned(in: unfinished)
        let temporary = "\(unfinished)/\(UInt64.random(in: 0...(.max)))"
        let writer = try FileWriter(path: temporary, pace: pace)
        for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) {
            try bytes[start...].prefix(Self.pieceBytes).withUnsafeBytes { try writer.write($0) }
        }
        try writer.finish()
        defer { unlink(temporary) }
        // Unlike a rename, a link never replaces a file. Some file servers have no links.
        let file = "\(path)/\(name)"
        if link(temporary, file) != 0 {
            guard errno == EPERM || errno == EOPNOTSUPP, !FileSystem.exists(file), rename(temporary, file) == 0 else {
                throw FileError.lastSystemError(file, "create")
            }
        }
        try FileSystem.synchronizeDirectory(of: file)
    }

    package func read(_ name: String) throws -> [UInt8]? {
        guard try exists(name) else { return nil }
        do throws(FileError) {
            return try FileSystem.contents(of: "\(path)/\(name)", count: BackupFile.maximumBytes)
        } catch {
            guard case .system(_, _, let reason) = error, reason == String(cString: strerror(EIO)) else { throw error }
            throw BackupError.damage("\(name) is damaged: \(reason)")
        }
    }

    package func exists(_ name: String) throws -> Bool {
        if access("\(path)/\(name)", F_OK) == 0 { return true }
        guard errno == ENOENT || errno == ENOTDIR else { throw FileError.lastSystemError("\(path)/\(name)", "open") }
        try checkPresence()
        return false
    }

    package func names(in folder: String, after: String, before: String?) throws -> [String] {
        guard try exists(folder) else { return [] }
        return try FileSystem.names(in: "\(path)/\(folder)").filter { name in
            !name.hasPrefix(".") && name > after && before.map { name < $0 } != false
        }.sorted()
    }

    package func remove(_ name: String) throws { try FileSystem.remove("\(path)/\(name)") }

    package func terms(of name: String) -> [FileTerm] { [] }

    /// A folder that is gone may be a file server that is not mounted. It is not the same as an empty one.
    private func checkPresence() throws(FileError) {
        guard access(path + "/.", F_OK) == 0 else { throw .lastSystemError(path, "open") }
    }

    package static func make(_ folder: String) throws {
        if mkdir(folder, 0o700) == 0 { return try FileSystem.synchronizeDirectory(of: folder) }
        guard errno == EEXIST else { throw FileError.lastSystemError(folder, "create") }
    }

    private func removeAbandoned(in folder: String) throws {
        for name in try FileSystem.names(in: folder) where !name.hasPrefix(".") {
            var status = stat()
            if stat("\(folder)/\(name)", &status) == 0, time(nil) - status.st_mtim.tv_sec > Self.abandonedSeconds {
                unlink("\(folder)/\(name)")
            }
        }
    }
}
