import Glibc

/// Notices when files are written, replaced or removed, also behind symbolic links, as Kubernetes swaps them.
///
/// It compares the files' metadata, because inotify misses changes of links and of network file systems.
public struct FileWatch: Sendable {
    /// How often a node looks at its keys and certificates.
    public static let interval = Duration.seconds(2)

    private let paths: [String]
    private var seen: [[Int]]

    /// Make it before the first reading of the files, so that no change is missed.
    public init(_ paths: [String]) {
        self.paths = paths
        seen = paths.map(Self.metadata)
    }

    /// Whether a file has changed since the last call, or since the beginning.
    public mutating func hasChanged() -> Bool {
        let now = paths.map(Self.metadata)
        defer { seen = now }
        return now != seen
    }

    private static func metadata(of path: String) -> [Int] {
        if let command = KeyCommand(path) { return [command.version] }
        var status = stat()
        guard stat(path, &status) == 0 else { return [] }
        return [
            Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec,
        ]
    }
}
