import Basics
import Glibc
import Synchronization

/// The tables of a `TableStore`, and the room that they take. Its writer and its merges share it.
///
/// A table that a merge has replaced is *retired*. Its file takes room until the last view that reads it has ended, and
/// until the last saved folder that links it is removed.
final class TableSet: Sendable {
    private struct Content {
        var view: TableView
        var lastWrite: UInt64
        var lastWriteBytes = 0
        var retired: [(name: TableName, byteCount: Int)] = []
        var savedFolders: [String]
    }

    let folder: WorkingFolder
    /// For `KeyHash`.
    let keySeed: UInt64
    let disk = DiskReads()
    private let content: Mutex<Content>

    /// Opens the tables that are in the folder.
    ///
    /// - Parameter saved: the folder from which they were linked.
    init(in folder: WorkingFolder, saved: String?) throws(FileError) {
        var tables = TableView.Tables(repeating: [], count: StoreKey.partitionCount)
        let names = try FolderTree.children(of: folder.path).compactMap(TableName.init)
        for name in names.sorted(by: { $0.lastWrite < $1.lastWrite }) {
            tables[name.partition].append(try Table(name, in: folder))
        }
        let seeds = Set(tables.joined().map(\.directory.keySeed))
        guard seeds.count <= 1 else {
            throw .damaged(path: saved ?? folder.path, reason: "it has another store's table")
        }
        keySeed = seeds.first ?? .random(in: 0 ... .max)
        self.folder = folder
        content = Mutex(
            Content(
                view: TableView(tables, keySeed: keySeed, disk: disk), lastWrite: names.map(\.lastWrite).max() ?? 0,
                savedFolders: saved.map { [$0] } ?? []))
    }

    var view: TableView { content.withLock { $0.view } }
    var tables: TableView.Tables { view.tables.withLock { $0 } }
    var lastWrite: UInt64 { content.withLock { $0.lastWrite } }

    // MARK: Changes

    /// Makes a new view with the tables of the next write.
    func add(_ written: [Table]) {
        content.withLock { content in
            var tables = content.view.tables.withLock { $0 }
            for table in written { tables[table.name.partition].append(table) }
            content.view = TableView(tables, keySeed: keySeed, disk: disk)
            content.lastWrite += 1
            content.lastWriteBytes = written.byteCount
        }
    }

    /// Only one merge runs at a time, and writes only append. So the positions are still those of its inputs.
    func replace(_ positions: Range<Int>, by merged: Table) {
        content.withLock { content in
            content.retired += content.view.tables.withLock { tables in
                defer { tables[merged.name.partition].replaceSubrange(positions, with: [merged]) }
                return tables[merged.name.partition][positions].map { ($0.name, $0.byteCount) }
            }
        }
    }

    func addSavedFolder(_ path: String) {
        content.withLock { $0.savedFolders = $0.savedFolders.filter { $0 != path && FileSystem.exists($0) } + [path] }
    }

    // MARK: Room

    /// Looks at the disk.
    func room() -> StoreRoom {
        let (retired, savedFolders, lastWriteBytes) = content.withLock {
            ($0.retired, $0.savedFolders, $0.lastWriteBytes)
        }
        var room = StoreRoom(
            partitionBytes: tables.map(\.byteCount), writeBytes: lastWriteBytes,
            freeBytes: FileSystem.freeBytes(at: folder.path))
        var gone: [TableName] = []
        for (name, byteCount) in retired {
            if savedFolders.contains(where: { FileSystem.exists("\($0)/\(name)") }) {
                room.savedRetiredBytes += byteCount
            } else if FileSystem.exists("\(folder.path)/\(name)") {
                room.viewedRetiredBytes += byteCount
            } else {
                gone.append(name)
            }
        }
        content.withLock { $0.retired.removeAll { gone.contains($0.name) } }
        return room
    }

    /// The retired tables that are still in the working folder.
    func retiredInUse() -> [TableName] {
        content.withLock { $0.retired.map(\.name) }.filter { FileSystem.exists("\(folder.path)/\($0)") }
    }
}

extension Sequence<Table> {
    var byteCount: Int { reduce(0) { $0 + $1.byteCount } }
}
