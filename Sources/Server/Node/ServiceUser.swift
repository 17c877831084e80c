import Basics
import Glibc

/// The user as whom a node runs. Root can read every file, so a check as root would miss what stops the node.
struct ServiceUser {
    let name: String
    private let id: uid_t
    private let group: gid_t
    private let home: String

    /// The owner of the first of these paths that exists. Nil if that is root, or if this process is not root's.
    init?(owning paths: [String]) {
        var status = stat()
        guard geteuid() == 0, paths.contains(where: { stat($0, &status) == 0 }), status.st_uid != 0 else { return nil }
        id = status.st_uid
        // A container's user may have no entry.
        let entry: passwd? = getpwuid(id)?.pointee
        name = entry.map { String(cString: $0.pw_name) } ?? "\(status.st_uid)"
        group = entry?.pw_gid ?? status.st_gid
        home = entry.map { String(cString: $0.pw_dir) } ?? "/"
    }

    /// For good, and for all threads.
    func become() throws {
        guard initgroups(name, group) == 0, setgid(group) == 0, setuid(id) == 0 else {
            throw FileError.lastSystemError("the user \(name)", "become")
        }
        // For the commands that print keys.
        setenv("HOME", home, 1)
    }
}
