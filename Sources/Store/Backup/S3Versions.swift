import API
import Basics
import Foundation

/// The files of a bucket with versions, as if none had been deleted or overwritten since a moment.
///
/// Files that were created later count too. A restore would otherwise bring erased customers back.
package struct S3Versions: Sendable {
    private struct History {
        /// The last change before the moment. Without an id it is a deletion.
        var before: (time: Int64, id: String?) = (.min, nil)
        /// The first version from the moment on.
        var after: (time: Int64, id: String?) = (.max, nil)

        var id: String? { before.id ?? after.id }
    }

    private let fileLimit: Int
    private let moment: Int64
    private var files: [String: History] = [:]
    /// The last key of the last page. The next page may have more of its versions.
    private var openKey: String?

    package init(sinceMicroseconds: Int64, fileLimit: Int = 2_000_000) {
        moment = sinceMicroseconds
        self.fileLimit = fileLimit
    }

    /// Takes a page of ListObjectVersions, which has the newest version of a key first.
    package mutating func add(page xml: S3Element) throws {
        var keys: Set<String> = openKey.map { [$0] } ?? []
        for kind in ["Version", "DeleteMarker"] {
            for item in xml.all(kind) {
                let parts = ["Key", "VersionId", "LastModified"].compactMap { item.texts(of: $0).first }
                guard parts.count == 3, let time = RFC3339.microseconds(from: parts[2]) else {
                    throw BackupError("the server lists a version without its key, id or time")
                }
                let id: String? = kind == "Version" ? parts[1] : nil
                var history = files[parts[0]] ?? History()
                if time < moment, time > history.before.time { history.before = (time, id) }
                if time >= moment, time <= history.after.time, id != nil { history.after = (time, id) }
                files[parts[0]] = history
                keys.insert(parts[0])
            }
        }
        // Files that were deleted long ago leave their markers, by the million.
        openKey = keys.max { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        for key in keys where key != openKey && files[key]?.id == nil { files[key] = nil }
        guard files.count <= fileLimit else {
            throw BackupError("--deleted-since takes a target of at most \(fileLimit) files at that time or since")
        }
    }

    /// Nil if there is no such file.
    package func id(of key: String) -> String? { files[key]?.id }

    /// The files and folders in a folder, in order.
    ///
    /// - Parameter folder: empty, or with "/" at its end.
    package func names(in folder: String) -> [String] {
        var found: Set<String> = []
        for (key, history) in files where key.hasPrefix(folder) && history.id != nil {
            let name = key.utf8.dropFirst(folder.utf8.count).prefix { $0 != UInt8(ascii: "/") }
            found.insert(String(decoding: name, as: UTF8.self))
        }
        return found.sorted()
    }
}
