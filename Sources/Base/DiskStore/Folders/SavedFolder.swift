import Basics
import CMappedFile
import CXXHash
import Glibc

/// The files of a store at one moment, with an inventory.
///
/// A store that lacks a table would silently have an earlier content. The inventory makes that an error. It has a line for
/// each file: with the size of a table, which has checksums of its own, and with the hash of any other file.
struct SavedFolder {
    /// It names the format of the tables.
    static let formatFile = "FORMAT"

    let path: String

    private var inventoryPath: String { "\(path)/INVENTORY" }

    /// Replaces the folder if it exists. After a crash it is whole or absent.
    ///
    /// - Parameter make: makes a folder at this path, with durable files.
    static func replace(_ folder: String, make: (String) throws -> Void) throws {
        let parent = FolderTree.parent(of: folder)
        WorkingFolder.removeLeftovers(in: parent)
        let staging = try WorkingFolder(in: parent)
        defer { withExtendedLifetime(staging) {} }

        let new = SavedFolder(path: "\(staging.path)/new")
        try make(new.path)
        try FileSystem.replace(new.inventoryPath, by: Array(new.inventory().joined(separator: "\n").utf8))
        if !file_exchange(new.path, folder) {
            guard rename(folder, "\(staging.path)/old") == 0 || errno == ENOENT, rename(new.path, folder) == 0 else {
                throw FileError.lastSystemError(folder, "rename")
            }
        }
        try FileSystem.synchronizeDirectory(of: folder)
    }

    /// Checks the files, and puts them into an empty folder. Tables are linked.
    func copy(to folder: String) throws(FileError) {
        try checkInventory()
        for name in try fileNames() {
            let source = "\(path)/\(name)"
            let target = "\(folder)/\(name)"
            try Self.isTable(name) ? FolderTree.link(source, to: target) : FolderTree.copy(source, to: target)
        }
    }

    private func checkInventory() throws(FileError) {
        guard let bytes = try FileSystem.contents(of: inventoryPath), !bytes.isEmpty else {
            throw .damaged(path: path, reason: "its inventory is missing")
        }
        let expected = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        if let line = try Set(inventory()).symmetricDifference(expected).min() {
            throw .damaged(path: path, reason: "\(line.prefix { $0 != " " }) is missing or differs from the inventory")
        }
    }

    private func inventory() throws(FileError) -> [String] {
        try fileNames().map { name throws(FileError) in
            let file = "\(path)/\(name)"
            if Self.isTable(name) { return "\(name) \(FileSystem.size(ofFile: file) ?? 0)" }
            let bytes = try FileSystem.contents(of: file) ?? []
            return "\(name) \(XXH64(bytes, bytes.count, 0))"
        }
    }

    /// The files that a store is opened from.
    private func fileNames() throws(FileError) -> [String] {
        try FolderTree.children(of: path)
            .filter { Self.isTable($0) || $0 == Self.formatFile }
            .sorted()
    }

    private static func isTable(_ name: String) -> Bool { name.hasSuffix(TableName.suffix) }
}
