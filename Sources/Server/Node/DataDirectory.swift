import Basics
import Foundation
import Ledger
import LedgerStore
package import Raft
import Replica

/// The files of a node and their paths.
package struct DataDirectory: Sendable {
    package let path: String
    var log: String { path + "/log" }
    var checkpoints: String { Self.checkpoints(in: path) }
    /// Snapshots that are being sent to or received from other nodes.
    var snapshots: String { path + "/snapshots" }
    var identity: String { path + "/identity" }
    /// The known lives of all nodes.
    var register: String { path + "/register" }
    var history: String { path + "/history.jsonl" }
    /// Audit records that were not committed when the node stopped.
    var audit: String { path + "/audit" }
    /// The newest committed members, which the node asks at the next start.
    private var members: MembersFile { MembersFile(path: path + "/members") }
    private var maintenance: String { path + "/maintenance" }
    /// This file exists until the node has held, for the first time in its life, all that the cluster held.
    private var incomplete: String { path + "/incomplete" }
    /// This file exists if the node must begin a new life at the next start. It contains the reason.
    private var givenUp: String { path + "/given-up" }
    /// This file brings the reason for a withdrawal across the restart of the process.
    private var withdrawn: String { path + "/withdrawn" }
    /// This file exists while the node's tables are known to be damaged. It says how.
    var damaged: String { path + "/damaged" }
    /// This file exists from the finding of damage in the state's store until a start has a sound state. It says how.
    private var stateDamaged: String { path + "/state-damaged" }
    /// This file exists from the first change of a restore to its end.
    private var restoring: String { path + "/restoring" }

    /// This file exists from `redoubt recover` until the node has begun its new timeline.
    var recovered: String { path + "/recovered" }

    /// What an unfinished conversion has computed.
    var conversion: String { path + "/conversion" }
    /// This file exists from a running node's finding that it must convert until its restart.
    var mustConvert: String { path + "/must-convert" }
    /// The stores that processes work with. Only their copies in checkpoints outlast a process.
    static func state(in path: String) -> String { path + "/state" }
    static func checkpoints(in path: String) -> String { path + "/checkpoints" }

    /// Creates missing directories, accessible only to the owner.
    package init(_ path: String) throws {
        self.path = path
        for directory in [path, log, Self.state(in: path), checkpoints, snapshots] {
            try Self.make(directory)
        }
    }

    private static func make(_ directory: String) throws {
        do {
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        } catch {
            throw NodeFault.dataDirectory(path: directory, reason: error.fileReason)
        }
    }

    /// Renames a damaged checkpoint. It is kept for investigation but not used.
    func setAside(checkpoint path: String) throws {
        try FileSystem.remove(LedgerCheckpoint.sparePath(of: path))
        guard rename(path, path + ".damaged") == 0 || errno == ENOENT else {
            throw FileError.lastSystemError(path, "rename")
        }
    }

    var stateDamage: String? {
        FileManager.default.contents(atPath: stateDamaged).map { String(decoding: $0, as: UTF8.self) }
    }

    func setStateDamage(_ damage: String?) throws {
        guard let damage else { return try FileSystem.removeDurably(stateDamaged) }
        try FileSystem.replace(stateDamaged, by: Array(damage.utf8))
    }

    // MARK: Lives

    /// Moves the log and the checkpoints of this life aside, under a name with the time. They are not read again, and
    /// only the last few are kept.
    func setLifeAside() throws {
        let aside = "\(path)/former-\(Int(Date().timeIntervalSince1970))"
        try Self.make(aside)
        for part in [
            "log", "checkpoints", "identity", "installing", "members", "state-damaged", "given-up", "conversion",
        ] {
            let from = "\(path)/\(part)"
            guard FileSystem.exists(from) else { continue }
            try FileManager.default.moveItem(atPath: from, toPath: "\(aside)/\(part)")
        }
        for directory in [log, checkpoints] { try Self.make(directory) }
        let former = try FileSystem.names(in: path).filter { $0.hasPrefix("former-") }.sorted()
        for old in former.dropLast(1) { try? FileManager.default.removeItem(atPath: "\(path)/\(old)") }
        try FileSystem.synchronizeDirectory(of: log)
    }

    var hasLog: Bool { !((try? FileManager.default.contentsOfDirectory(atPath: log)) ?? []).isEmpty }

    var hasCheckpoint: Bool { (try? LedgerCheckpoint.paths(in: checkpoints))?.isEmpty == false }

    /// The size of the newest checkpoint's records.
    var recordBytes: Int {
        guard let newest = try? LedgerCheckpoint.paths(in: checkpoints).first else { return 0 }
        return FileSystem.size(ofFilesIn: LedgerCheckpoint.recordFolder(of: newest))
    }

    /// Checkpoints share the state's files. As copies, each would need the room of the whole state.
    func checkHardLinks() throws {
        let link = checkpoints + "/link-test"
        let file = Self.state(in: path) + "/link-test"
        defer { for name in [link, file] { unlink(name) } }
        unlink(link)
        // A full disk is reported elsewhere.
        guard FileManager.default.createFile(atPath: file, contents: nil), Glibc.link(file, link) != 0,
            [EXDEV, EPERM, ENOTSUP].contains(errno)
        else { return }
        throw NodeFault.dataDirectory(
            path: path,
            reason: "no hard link can be made from its folder state to its folder checkpoints: put both on one file "
                + "system that has hard links, such as ext4 or XFS")
    }

    var hasLogOnStatesDisk: Bool { Self.device(of: log) == Self.device(of: Self.state(in: path)) }

    private static func device(of path: String) -> dev_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_dev : nil
    }

    /// Why the node must begin a new life; nil if it continues this one.
    var givenUpReason: String? {
        FileManager.default.contents(atPath: givenUp).map { String(decoding: $0, as: UTF8.self) }
    }
    func giveUp(because reason: String) throws { try FileSystem.replace(givenUp, by: Array(reason.utf8)) }

    func withdraw(because reason: String) throws { try FileSystem.replace(withdrawn, by: Array(reason.utf8)) }

    /// Why the node has withdrawn; nil if it has not. The next start looks again, because the cause may be corrected by then.
    func removeWithdrawal() throws -> String? {
        guard let reason = try FileSystem.contents(of: withdrawn) else { return nil }
        try FileSystem.removeDurably(withdrawn)
        return String(decoding: reason, as: UTF8.self)
    }

    var isIncomplete: Bool { FileSystem.exists(incomplete) }
    /// Durable when it returns.
    func setIncomplete(_ isIncomplete: Bool) throws {
        if isIncomplete { try FileSystem.replace(incomplete, by: []) } else { try FileSystem.removeDurably(incomplete) }
    }

    /// `Membership.none` if no members are known.
    var knownMembers: Membership { members.read()?.members ?? .none }

    /// Whether no other node has a vote, by the newest committed members.
    func isOnlyVoter(_ configuration: NodeConfiguration) -> Bool {
        let known = knownMembers
        guard known != .none || !configuration.joins else { return false }
        return (known == .none ? configuration.founding : known).voters.map(\.number) == [configuration.nodeID.number]
    }

    /// Replaces newer members too, because an operator has decided it.
    func setMembers(_ membership: Membership, index: LogIndex) throws { try members.write(membership, index: index) }

    /// To be called from one queue.
    func remember(_ membership: Membership, index: LogIndex) throws {
        try members.remember(membership, index: index)
        // A line for each member. The file `env` of `redoubt setup` reads it, and so knows members that join later.
        let known = knownMembers
        let urls = known.members.sorted { $0.number < $1.number }.compactMap { known.contact(of: $0)?.url }
        try FileSystem.replace(path + "/urls", by: Array(urls.filter { !$0.isEmpty }.map { $0 + "\n" }.joined().utf8))
    }

    // MARK: Restore

    /// Keeps other nodes and restores out until the returned descriptor is closed, or the process ends.
    func lock() throws -> Int32 {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileError.lastSystemError(path, "open") }
        // Some file systems can't lock a directory.
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            close(descriptor)
            throw NodeFault.dataDirectory(
                path: path, reason: "a node or a restore is at work there. Nothing was changed")
        }
        return descriptor
    }

    var isBeingRestored: Bool { FileSystem.exists(restoring) }

    /// Removes what an earlier attempt, or the remains of a node, would pass on to the new one.
    func beginRestore() throws {
        try FileSystem.replace(restoring, by: [])
        for directory in [log, checkpoints] { remove(in: directory) { $0 != "." && $0 != ".." } }
        for file in [identity, register, maintenance, givenUp, withdrawn, damaged, stateDamaged, path + "/installing"] {
            try FileSystem.remove(file)
        }
    }

    func endRestore() throws { try FileSystem.removeDurably(restoring) }

    // MARK: Maintenance

    var isInMaintenance: Bool { FileSystem.exists(maintenance) }
    func setMaintenance(_ isOn: Bool) throws {
        if isOn { try FileSystem.replace(maintenance, by: []) } else { try FileSystem.removeDurably(maintenance) }
    }

    // MARK: Snapshots

    /// Removes partial snapshots and those that were made for other nodes before this start, because nobody will
    /// request them again. Keeps the one that is being received.
    package func removeForgottenSnapshots() {
        remove(in: snapshots) { $0.hasPrefix("ledger-") }
        // No erasure reaches the rows that a test or an abandoned restore has left.
        for kind in ["test", "restored"] { PieceFolder(ofSnapshot: "\(snapshots)/ledger-\(kind).snapshot").remove() }
        // `redoubt cluster snapshot` of version 0.5 has left customers' data in this folder, and no erasure reaches it.
        remove(in: snapshots) { $0 == "kept" }
    }

    // MARK: Purges

    /// Removes the copies of old content that nothing reads again: damaged checkpoints, and the files of former lives.
    func purge() throws {
        for name in try FileSystem.names(in: checkpoints) where name.hasSuffix(".damaged") {
            try FileManager.default.removeItem(atPath: "\(checkpoints)/\(name)")
        }
        for name in try FileSystem.names(in: path) where name.hasPrefix("former-") {
            try FileManager.default.removeItem(atPath: "\(path)/\(name)")
        }
    }

    private func remove(in directory: String, where isOld: (String) -> Bool) {
        for name in (try? FileSystem.names(in: directory)) ?? [] where isOld(name) {
            try? FileManager.default.removeItem(atPath: "\(directory)/\(name)")
        }
    }
}

/// The newest committed members on disk, which a node asks at startup before it reads its log.
///
/// Magic (8 bytes), index of the membership's entry (8 bytes, little-endian), `Membership.encode()`. An unreadable file
/// is ignored, because the configuration names members too.
package struct MembersFile: Sendable {
    private static let magic = Array("RDBTMEM2".utf8)

    package let path: String

    package init(path: String) { self.path = path }

    /// Nil if none are stored.
    package func read() -> (index: LogIndex, members: Membership)? {
        guard let bytes = try? FileSystem.contents(of: path) else { return nil }
        // Files of version 1 have no index.
        guard bytes.starts(with: Self.magic) else { return Membership(decoding: bytes).map { (.zero, $0) } }
        return bytes.dropFirst(Self.magic.count).withUnsafeBytes { rest in
            var reader = ByteReader(rest)
            guard let index = try? reader.read(UInt64.self), let bytes = try? reader.take(reader.remaining),
                let members = Membership(decoding: Array(bytes))
            else { return nil }
            return (LogIndex(index), members)
        }
    }

    /// Stores the members unless newer ones are stored. A node that starts again may learn of an old membership first.
    package func remember(_ members: Membership, index: LogIndex) throws {
        if let known = read(), known.index > index { return }
        try write(members, index: index)
    }

    /// Stores the members even if newer ones are stored.
    package func write(_ members: Membership, index: LogIndex) throws {
        var writer = ByteWriter(reservingCapacity: 256)
        writer.append(Self.magic)
        writer.write(index.rawValue)
        writer.append(members.encode())
        try FileSystem.replace(path, by: writer.bytes)
    }
}
