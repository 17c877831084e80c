internal import Basics
internal import Raft

/// The last purge that this life of the node has finished, in its data directory.
///
/// The cluster's reports go by a node's number. An older copy of the directory, or a log that a new life has copied from
/// another node, has not been through the purges that were reported under it.
struct PurgeRecord {
    private let path: String
    private let life: UInt64

    init(in directory: DataDirectory, of node: NodeID) {
        path = directory.path + "/purged"
        life = node.life
    }

    /// Nil for a founder that has noted none: a data directory may lack the file, and only a founder's reports are certainly its own.
    func read() -> UInt64? {
        let words =
            (try? FileSystem.contents(of: path)).map { String(decoding: $0, as: UTF8.self).split(separator: " ") } ?? []
        guard words.count == 2, UInt64(words[0]) == life, let number = UInt64(words[1]) else {
            return life == 0 ? nil : 0
        }
        return number
    }

    func write(_ number: UInt64) throws { try FileSystem.replace(path, by: Array("\(life) \(number)".utf8)) }
}
