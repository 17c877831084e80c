import Basics
import CXXHash
import Glibc

/// A checkpoint of RocksDB, with an inventory of its files.
///
/// RocksDB takes a manifest that is cut short for an interrupted write, and silently opens an earlier content. The
/// inventory makes that an error. It has a line for each file: with the size of a table, whose blocks have checksums of
/// their own, and with the hash of any other file.
struct SavedFolder {
    let path: String

    private var inventoryPath: String { "\(path)/INVENTORY" }

    func writeInventory() throws(FileError) {
        try FileSystem.replace(inventoryPath, by: Array(inventory().joined(separator: "\n").utf8))
    }

    /// Checks the files, and puts them into an empty folder. Tables are linked where that is possible.
    func copy(to folder: String) throws(FileError) {
        try checkInventory()
        for name in try fileNames() {
            let source = "\(path)/\(name)"
            let target = "\(folder)/\(name)"
            if Self.isTable(name), link(source, target) == 0 { continue }
            try Self.copyFile(source, to: target)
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
            if Self.isTable(name) { return "\(name) \(FolderTree.size(ofFile: file) ?? 0)" }
            let bytes = try FileSystem.contents(of: file) ?? []
            return "\(name) \(XXH64(bytes, bytes.count, 0))"
        }
    }

    /// The files that a store is opened from.
    private func fileNames() throws(FileError) -> [String] {
        try FolderTree.children(of: path)
            .filter { Self.isTable($0) || $0.hasPrefix("MANIFEST-") || $0 == "CURRENT" }
            .sorted()
    }

    private static func isTable(_ name: String) -> Bool { name.hasSuffix(".sst") }

    private static func copyFile(_ source: String, to target: String) throws(FileError) {
        let writer = try FileWriter(path: target)
        while true {
            guard let piece = try FileSystem.contents(of: source, from: writer.byteCount, count: FileSystem.pieceBytes)
            else { throw .damaged(path: source, reason: "it was removed while it was copied") }
            if piece.isEmpty { return try writer.finish() }
            try piece.withUnsafeBufferPointer { piece throws(FileError) in
                try writer.write(UnsafeRawBufferPointer(piece))
            }
        }
    }
}
