import Foundation

/// The files of this repository, by their paths in it.
enum Repository {
    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// All files in a folder and below it; the folder itself if it is a file.
    static func files(in folder: String) -> [String] {
        let place = root.appending(path: folder)
        guard let names = FileManager.default.enumerator(atPath: place.path()) else { return [] }
        let files = names.compactMap { $0 as? String }.filter {
            var isFolder: ObjCBool = false
            return FileManager.default.fileExists(atPath: place.path() + "/" + $0, isDirectory: &isFolder)
                && !isFolder.boolValue
        }
        return files.isEmpty && exists(folder) ? [folder] : files.sorted().map { "\(folder)/\($0)" }
    }

    static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: root.appending(path: path).path())
    }

    /// True for a program or script, and for a folder.
    static func isExecutable(_ path: String) -> Bool {
        FileManager.default.isExecutableFile(atPath: root.appending(path: path).path())
    }
}
